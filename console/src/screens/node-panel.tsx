import type {
  ClusterMapJson,
  ComputeNodeMapJson,
  KnownNodeJson,
  ProxyMapJson,
  ShardMapJson,
  StorageNodeMapJson,
} from '../../../src/base/client/index.ts';
import { serverHealth } from '../../../src/base/core/health.ts';
import { useApplicationUser } from '../data/application-user.ts';
import { conditionText, serverText, storageTone, toneOf } from '../data/health.ts';
import { clusterWord } from '../data/cluster-word.ts';
import { useWords } from '../data/settings.tsx';
import { ActionButton, type Action } from '../parts/action-button.tsx';
import { CopyLine } from '../parts/copy.tsx';
import { Mark } from '../parts/mark.tsx';
import { Time } from '../parts/time.tsx';
import type { Words } from '../words/en.ts';

const megabytes = 1024;

function spaceText(mb: number): string {
  return mb < 10 * megabytes ? `${String(mb)} MB` : `${String(Math.round(mb / megabytes))} GB`;
}

function controlActions({ hostaddr, port, status }: KnownNodeJson, { actions }: Words): readonly Action[] {
  const type = 'control_instance';
  const order = (control: string): Action['paras'] => ({ hostaddr, port: String(port), control });
  return status === 'manual_stop'
    ? [{ type, title: actions.start, paras: order('start') }]
    : [
        { type, title: actions.restart, paras: order('restart') },
        { type, title: actions.stop, paras: order('stop') },
      ];
}

function storageActions(
  cluster: ClusterMapJson,
  shard: ShardMapJson,
  node: StorageNodeMapJson,
  words: Words,
): readonly Action[] {
  const { actions } = words;
  const place = { cluster_id: String(cluster.cluster_id), shard_id: String(shard.shard_id) };
  const { hostaddr, port } = node;
  const primary = shard.nodes.find(({ role }) => role === 'source');
  const underscored = ({ hostaddr: host, port: number }: KnownNodeJson): string =>
    `${host}_${String(number)}`;
  const roles: readonly Action[] =
    primary === undefined || cluster.ha_mode === 'no_rep'
      ? []
      : [
          {
            type: 'manual_switch',
            title: node === primary ? actions.switchAway : actions.manual_switch,
            paras: {
              ...place,
              master_hostaddr: underscored(primary),
              ...(node !== primary && { assign_hostaddr: underscored(node) }),
            },
          },
        ];
  const copies: readonly Action[] =
    node === primary
      ? []
      : [
          {
            type: 'rebuild_node',
            title: actions.rebuild_node,
            paras: { ...place, rb_nodes: JSON.stringify([{ hostaddr, port: String(port) }]) },
          },
          {
            type: 'delete_node',
            title: actions.delete_node,
            paras: { ...place, hostaddr, port: String(port) },
            destroys: true,
          },
        ];
  return [...roles, ...controlActions(node, words), ...copies];
}

/** The node selected on the map, with its actions. */
export function NodePanel({
  cluster,
  chosen,
}: {
  readonly cluster: ClusterMapJson;
  readonly chosen: string | undefined;
}) {
  const words = useWords();
  for (const shard of cluster.shards) {
    const node = shard.nodes.find(({ node_id: id }) => `s${String(id)}` === chosen);
    if (node !== undefined) return <StoragePanel cluster={cluster} shard={shard} node={node} />;
  }
  const comp = cluster.comps.find(({ comp_id: id }) => `c${String(id)}` === chosen);
  if (comp !== undefined) return <ComputePanel cluster={cluster} comp={comp} />;
  return (
    <aside className="card panel">
      <p className="quiet">{words.map.choose}</p>
    </aside>
  );
}

function StoragePanel(props: {
  readonly cluster: ClusterMapJson;
  readonly shard: ShardMapJson;
  readonly node: StorageNodeMapJson;
}) {
  const words = useWords();
  const { cluster, shard, node } = props;
  const name = clusterWord(cluster);
  return (
    <aside className="card panel">
      <h2>
        <Mark tone={storageTone(node)} />
        {shard.shard_name}, {node.role === 'source' ? words.map.primary : words.map.replica}
      </h2>
      <Facts node={node} state={conditionText(node, words)} />
      <h3>{words.node.connect}</h3>
      <CopyLine
        text={`kluster connect --cluster ${name} --shard ${shard.shard_name} --node ${String(node.node_id)}`}
      />
      <h3>{words.node.actions}</h3>
      <Actions actions={storageActions(cluster, shard, node, words)} />
    </aside>
  );
}

function ComputePanel({
  cluster,
  comp,
}: {
  readonly cluster: ClusterMapJson;
  readonly comp: ComputeNodeMapJson;
}) {
  const words = useWords();
  const user = useApplicationUser(cluster.cluster_id);
  const proxies = cluster.proxies.filter(({ comp_id: id }) => id === comp.comp_id);
  const remove: Action = {
    type: 'delete_comp',
    title: words.actions.delete_comp,
    paras: { cluster_id: String(cluster.cluster_id), comp_id: String(comp.comp_id) },
    destroys: true,
  };
  return (
    <aside className="card panel">
      <h2>
        <Mark tone={toneOf(serverHealth(comp))} />
        {words.map.computeNode} {comp.comp_name}
      </h2>
      <Facts node={comp} state={serverText(comp, words)} />
      <h3>{words.node.connect}</h3>
      <CopyLine text={`psql -h ${comp.hostaddr} -p ${String(comp.port)} -U ${user} postgres`} />
      <h3>{words.node.actions}</h3>
      <Actions actions={[...controlActions(comp, words), remove]} />
      {proxies.map((proxy) => (
        <Proxy key={proxy.port} proxy={proxy} user={user} />
      ))}
    </aside>
  );
}

function Proxy({ proxy, user }: { readonly proxy: ProxyMapJson; readonly user: string }) {
  const words = useWords();
  const { hostaddr, port, kind = 'proxy', protocol = 'mysql' } = proxy;
  const clients = {
    mysql: { title: 'MySQL', command: `mysql -h ${hostaddr} -P ${String(port)} -u ${user} -p` },
    postgres: { title: 'PostgreSQL', command: `psql -h ${hostaddr} -p ${String(port)} -U ${user} postgres` },
  };
  const { title, command } = clients[protocol];
  return (
    <>
      <h3 className="marked">
        <Mark tone={toneOf(serverHealth(proxy))} />
        {words.map.proxy(kind, title)}
      </h3>
      <Facts node={proxy} state={serverText(proxy, words)} />
      <CopyLine text={command} />
      <Actions actions={controlActions(proxy, words)} />
    </>
  );
}

function Actions({ actions }: { readonly actions: readonly Action[] }) {
  return (
    <div className="action-list">
      {actions.map((action) => (
        <ActionButton key={action.title} action={action} />
      ))}
    </div>
  );
}

function Facts({ node, state }: { readonly node: KnownNodeJson; readonly state: string }) {
  const words = useWords();
  const { disk, last_exit: lastExit } = node;
  return (
    <dl className="fact-list">
      <dt>{words.job.state}</dt>
      <dd>{state}</dd>
      <dt>{words.node.address}</dt>
      <dd>
        <code>
          {node.hostaddr}:{node.port}
        </code>
      </dd>
      <dt>{words.node.process}</dt>
      <dd>{node.pid ?? words.node.none}</dd>
      <dt>{words.node.version}</dt>
      <dd>{node.engine_version ?? words.common.unknown}</dd>
      {disk !== null && (
        <>
          <dt>{words.node.disk}</dt>
          <dd>
            {(words.disk as Readonly<Record<string, string>>)[disk.state] ?? disk.state}
            {disk.available_mb !== null && `, ${words.node.free(spaceText(disk.available_mb))}`}
          </dd>
        </>
      )}
      <dt>{words.node.restarts}</dt>
      <dd>{node.restarts}</dd>
      {lastExit !== null && (
        <>
          <dt>{words.node.lastExit}</dt>
          <dd>
            <Time at={lastExit.at} /> {lastExit.reason}
          </dd>
        </>
      )}
      {node.datadir !== null && (
        <>
          <dt>{words.node.directory}</dt>
          <dd>
            <code className="path">{node.datadir}</code>
          </dd>
        </>
      )}
    </dl>
  );
}
