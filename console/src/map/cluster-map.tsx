import type { Tone } from '../data/tone.ts';
import { useLayoutEffect, useRef, useState, type KeyboardEvent } from 'react';
import type {
  ClusterMapJson,
  ComputeNodeMapJson,
  KnownNodeJson,
  ShardMapJson,
  StorageNodeMapJson,
} from '../../../src/base/client/index.ts';
import { serverHealth, storageHealth } from '../../../src/base/core/health.ts';
import { conditionText, serverText, stateText, storageTone, toneOf } from '../data/health.ts';
import { addressOf, type LiveFigures } from '../data/live-figures.ts';
import { useWords } from '../data/settings.tsx';
import { MarkAt } from '../parts/mark.tsx';
import type { Words } from '../words/en.ts';
import { layOut, type Box, type MapPlan, type ShardPlace } from './layout.ts';

interface MapProps {
  readonly cluster: ClusterMapJson;
  /** For example `s4` or `c1`. */
  readonly chosen: string | undefined;
  readonly onChoose: (node: string | undefined) => void;
  /** Missing for the past. */
  readonly live?: LiveFigures | undefined;
}

const noFigures: LiveFigures = new Map();
/** A map that is too wide shrinks, but only while it can be read. Then it is scrolled. */
const smallestScale = 0.75;

/** The map of a cluster: compute nodes, shards, storage nodes, and the connections between them. */
export function ClusterMap({ cluster, chosen, onChoose, live = noFigures }: MapProps) {
  const words = useWords();
  const frame = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(900);
  useLayoutEffect(() => {
    const { current } = frame;
    if (current === null) return undefined;
    const observer = new ResizeObserver(() => setWidth(current.clientWidth));
    observer.observe(current);
    return () => observer.disconnect();
  }, []);
  const plan = layOut(cluster, width);
  const scale = Math.max(smallestScale, Math.min(1, width / plan.width));
  return (
    <div className="map" ref={frame}>
      <svg
        width={Math.floor(plan.width * scale)}
        height={Math.floor(plan.height * scale)}
        viewBox={`0 0 ${String(plan.width)} ${String(plan.height)}`}
        role="group"
        aria-label={`${words.map.title}: ${cluster.nick_name}`}
      >
        <Routes plan={plan} cluster={cluster} />
        {cluster.comps.map((comp) => {
          const box = plan.comps.get(comp.comp_id);
          return box === undefined ? null : (
            <NodeBox
              key={comp.comp_id}
              box={box}
              kind="comp"
              {...computeLook(comp, cluster, words)}
              title={comp.comp_name}
              address={`${comp.hostaddr}:${String(comp.port)}`}
              now={serverHealth(comp) === 'down' ? undefined : rateText(comp, live, words)}
              isChosen={chosen === `c${String(comp.comp_id)}`}
              onChoose={() => onChoose(`c${String(comp.comp_id)}`)}
            />
          );
        })}
        {plan.shards.map((place) => (
          <ShardBox
            key={place.shard.shard_id}
            place={place}
            mode={cluster.ha_mode}
            chosen={chosen}
            onChoose={onChoose}
            live={live}
          />
        ))}
      </svg>
      <p className="quiet">{cluster.comps.length === 0 ? words.map.noCompute : words.map.legend}</p>
    </div>
  );
}

/** Lines from the compute nodes to the primaries of all shards. */
function Routes({ plan, cluster }: { readonly plan: MapPlan; readonly cluster: ClusterMapJson }) {
  const [first, ...further] = plan.buses;
  if (first === undefined || cluster.comps.length === 0) return null;
  const tops = [...plan.comps.values()].map((box) => ({ x: box.x + box.width / 2, y: box.y + box.height }));
  const from = Math.min(first.from, ...tops.map(({ x }) => x));
  const to = Math.max(first.to, ...tops.map(({ x }) => x));
  const last = further.at(-1);
  const lines = [
    `M${String(last === undefined ? from : plan.trunkX)} ${String(first.y)}H${String(to)}`,
    ...tops.map(({ x, y }) => `M${String(x)} ${String(y)}V${String(first.y)}`),
    ...(last === undefined ? [] : [`M${String(plan.trunkX)} ${String(first.y)}V${String(last.y)}`]),
    ...further.map(({ y, to: end }) => `M${String(plan.trunkX)} ${String(y)}H${String(end)}`),
    ...plan.shards.map((place) => {
      const bus = plan.buses.findLast(({ y }) => y < place.y) ?? first;
      return `M${String(place.x + place.width / 2)} ${String(bus.y)}V${String(place.y)}`;
    }),
  ];
  return <path className="route" d={lines.join('')} />;
}

/** Proxies and poolers have no boxes, so their compute node shows their faults. */
function computeLook(
  comp: ComputeNodeMapJson,
  { proxies }: ClusterMapJson,
  words: Words,
): Pick<NodeBoxProps, 'tone' | 'detail'> {
  const health = serverHealth(comp);
  const failed = proxies.find((proxy) => proxy.comp_id === comp.comp_id && serverHealth(proxy) === 'down');
  if (health !== 'healthy' || failed === undefined)
    return { tone: toneOf(health), detail: serverText(comp, words) };
  return { tone: 'warn', detail: words.map.proxyFails(failed.kind ?? 'proxy') };
}

/** During an update, each node shows how far it is. */
const versionIfMixed = (
  { engine_version: own }: KnownNodeJson,
  all: readonly KnownNodeJson[],
): readonly string[] =>
  own !== null && all.some(({ engine_version: other }) => other !== null && other !== own) ? [own] : [];

/** Whether replication to a replica runs. Without its agent that is not known. */
function lineOf({ condition, status, answers }: StorageNodeMapJson): 'runs' | 'broken' | 'unknown' {
  if (condition === 'in_step' || condition === 'replicates') return 'runs';
  return condition === 'checking' || status === 'creating' || answers === true ? 'unknown' : 'broken';
}

/** Counts the replicas themselves: a primary still counts a frozen one, whose connection stays open. */
function copiesText(
  { nodes, acknowledgements }: ShardMapJson,
  mode: string,
  words: Words,
): readonly string[] {
  if (nodes.length < 2) return [words.map.noAcknowledgement];
  const replicas = nodes.filter(({ role }) => role === 'replica');
  if (replicas.some((replica) => lineOf(replica) === 'unknown' || replica.condition === 'no_primary'))
    return [];
  // The history does not keep who acknowledged.
  if (replicas.some(({ condition, standing }) => condition === 'replicates' && standing === null)) return [];
  const inStep = replicas.filter(({ condition }) => condition === 'in_step').length;
  if (mode === 'mgr') return [words.map.group(inStep + 1, nodes.length)];
  return [acknowledgements === 0 ? words.map.notWaiting : words.map.acknowledged(inStep, replicas.length)];
}

/** Transactions in the last second. */
function rateText(node: KnownNodeJson, live: LiveFigures, words: Words): string | undefined {
  const rate = live.get(addressOf(node))?.['transactions'];
  return typeof rate === 'number' ? words.map.rate(Math.round(rate)) : undefined;
}

function lagText(node: KnownNodeJson, live: LiveFigures, words: Words): string | undefined {
  const lag = live.get(addressOf(node))?.['lag'];
  return typeof lag === 'number' ? words.common.seconds(lag.toFixed(lag < 10 ? 1 : 0)) : undefined;
}

const figureOf = (node: StorageNodeMapJson, live: LiveFigures, words: Words): string | undefined =>
  (node.role === 'source' ? rateText : lagText)(node, live, words);

interface ShardBoxProps extends Pick<MapProps, 'chosen' | 'onChoose'> {
  readonly live: LiveFigures;
  readonly place: ShardPlace;
  readonly mode: string;
}

function ShardBox({ place, mode, chosen, onChoose, live }: ShardBoxProps) {
  const words = useWords();
  const { shard, nodes, x, y, width, height, head } = place;
  const tone = toneOf(shard.health);
  const primary = shard.nodes.find(({ role }) => role === 'source');
  const source = primary === undefined ? undefined : nodes.get(primary.node_id);
  const known = shard.state === 'healthy' && tone === 'bad' ? 'too_few_replicas' : shard.state;
  const state = known === null ? words.health[shard.health] : stateText(known, words);
  const isTold = tone === 'good' || (tone === 'warn' && shard.nodes.length > 2);
  const told = [state, ...(isTold ? copiesText(shard, mode, words) : [])].join(' · ');
  return (
    <g>
      <rect x={x} y={y} width={width} height={height} rx="10" className={`shard ${tone}`} />
      <MarkAt tone={tone} x={x + 12} y={y + 9} />
      <foreignObject x={x + 12} y={y + 7} width={width - 24} height={head - 9}>
        <div className="shard-name">{shard.shard_name}</div>
        <div className="shard-state" title={told}>
          {told}
        </div>
      </foreignObject>
      {source !== undefined &&
        shard.nodes
          .filter(({ role }) => role === 'replica')
          .map((replica) => {
            const target = nodes.get(replica.node_id);
            return target === undefined ? null : (
              <Replication key={replica.node_id} from={source} to={target} line={lineOf(replica)} />
            );
          })}
      {shard.nodes.map((node) => {
        const box = nodes.get(node.node_id);
        const key = `s${String(node.node_id)}`;
        return box === undefined ? null : (
          <NodeBox
            key={key}
            box={box}
            kind={node.role}
            tone={storageTone(node)}
            title={node.role === 'source' ? words.map.primary : words.map.replica}
            address={`${node.hostaddr}:${String(node.port)}`}
            detail={[
              conditionText(node, words),
              ...(storageTone(node) === 'good' ? versionIfMixed(node, shard.nodes) : []),
            ].join(' · ')}
            now={storageHealth(node) === 'healthy' ? figureOf(node, live, words) : undefined}
            isChosen={chosen === key}
            onChoose={() => onChoose(key)}
          />
        );
      })}
    </g>
  );
}

function Replication({ from, to, line }: { readonly from: Box; readonly to: Box; readonly line: string }) {
  const [x1, y1] = [from.x + from.width / 2, from.y + from.height];
  const [x2, y2] = [to.x + to.width / 2, to.y];
  const middle = (y1 + y2) / 2;
  return (
    <path
      className={`replication ${line}`}
      d={`M${String(x1)} ${String(y1)}C${String(x1)} ${String(middle)} ${String(x2)} ${String(middle)} ${String(x2)} ${String(y2)}`}
    />
  );
}

interface NodeBoxProps {
  readonly box: Box;
  readonly kind: 'comp' | 'source' | 'replica';
  readonly tone: Tone;
  readonly title: string;
  readonly address: string;
  readonly detail: string;
  /** A figure of the last second. */
  readonly now: string | undefined;
  readonly isChosen: boolean;
  readonly onChoose: () => void;
}

function NodeBox({ box, kind, tone, title, address, detail, now, isChosen, onChoose }: NodeBoxProps) {
  const press = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    onChoose();
  };
  return (
    <>
      <g
        className={`node ${kind} ${tone}${isChosen ? ' chosen' : ''}`}
        transform={`translate(${String(box.x)} ${String(box.y)})`}
        role="button"
        tabIndex={0}
        aria-pressed={isChosen}
        aria-label={`${title} ${address} ${detail}`}
        onClick={onChoose}
        onKeyDown={press}
      >
        <rect width={box.width} height={box.height} rx="8" />
        <MarkAt tone={tone} x={box.width - 26} y={9} />
        <foreignObject x="12" y="6" width={box.width - 22} height={box.height - 10}>
          <div className="node-title">{`${title} `}</div>
          <div className="node-address" title={address}>{`${address} `}</div>
          <div className="node-detail">{`${detail} `}</div>
        </foreignObject>
      </g>
      {/* Not a part of the button, whose name must not change every second. */}
      {now !== undefined && (
        <text x={box.x + box.width - 32} y={box.y + 21} className="node-now" aria-hidden="true">
          {now}
        </text>
      )}
    </>
  );
}
