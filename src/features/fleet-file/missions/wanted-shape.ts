import { shownValue } from '../../../base/core/parameters/parse.ts';
import type { HaMode } from '../../../base/core/model.ts';
import { pooler } from '../../../base/engines/pgbouncer/proxy-kind.ts';
import { proxyKinds } from '../../../base/engines/proxy-kinds.ts';
import { connectionsPerShard } from '../../../control/missions/create-cluster/rules.ts';
import { degradeTimeViolation } from '../../../control/missions/degrade-time.ts';
import { largestGroup } from '../../../control/missions/add-nodes/prepare.ts';
import { fewestCores } from '../../../control/missions/resize-cluster/parameters.ts';
import { counted } from '../../../control/missions/shapes/shape-changes.ts';
import {
  settingOf,
  type Shape,
  type Variables,
  type WantedShape,
} from '../../../control/missions/shapes/shape.ts';
import type { Problems } from '../core/problems.ts';
import type { FileCluster, FileVariables, PerShard } from './read-file.ts';

const valuesOf = (variables: FileVariables | undefined): Variables =>
  new Map([...(variables ?? [])].map(([name, { value }]) => [name, value]));

const isList = <Value>(value: PerShard<Value>): value is readonly (Value | undefined)[] =>
  Array.isArray(value);

/**
 * The shape that a file asks for, as far as it is right.
 * @param have undefined for a new cluster
 */
export function wantedShape(cluster: FileCluster, have: Shape | undefined, problems: Problems): WantedShape {
  const { section, settings, variables } = cluster;
  const count = cluster.shards ?? have?.shards.length ?? 1;
  // Otherwise one wrong number would look like several mistakes.
  const isCounted =
    cluster.shards !== undefined || (have !== undefined && section.value('shards') === undefined);
  const spread = <Value>(key: string, value: PerShard<Value>): readonly (Value | undefined)[] => {
    if (!isList(value)) return Array.from({ length: count }, () => value);
    if (isCounted && value.length !== count)
      section.report(
        key,
        `a list of ${String(value.length)}`,
        `must be one value, or a list for ${counted(count, 'shard')}`,
      );
    return value;
  };
  const nodes = spread('nodes', cluster.nodes);
  const states = spread('conf_degrade_state', cluster.degradeState);
  const times = spread('conf_degrade_time', cluster.degradeTime);
  for (const { place } of variables.shards.filter(({ number }) => isCounted && number > count))
    problems.add(place, 'no shard', `must be a number from 1 to ${String(count)}`);
  const shards = Array.from({ length: count }, (_, place) => {
    const own = variables.shards.find(({ number }) => number === place + 1)?.own;
    return {
      ...(nodes[place] !== undefined && { nodes: nodes[place] }),
      ...(states[place] !== undefined && { conf_degrade_state: states[place] }),
      ...(times[place] !== undefined && { conf_degrade_time: times[place] }),
      variables: new Map([...valuesOf(variables.storage), ...valuesOf(own)]),
    };
  });
  const wanted = { settings, shards, variables: valuesOf(variables.computer) };
  if (have !== undefined) checkFixed(cluster, have);
  checkRules(cluster, wanted, have);
  checkCores(cluster);
  return wanted;
}

/** Only create_cluster sets them. */
const fixed = [
  'ha_mode',
  'fullsync_level',
  'dbcfg',
  'computer_user',
  'data_storage_MB',
  'log_storage_MB',
  'max_storage_size',
  ...proxyKinds.map(({ parameter }) => parameter).filter((name) => name !== pooler.parameter),
];

function checkFixed({ section, settings }: FileCluster, have: Shape): void {
  for (const key of fixed) {
    const [from, to] = [settingOf(have.settings, key), settingOf(settings, key)];
    if (to === undefined || to === from || (key === 'fullsync_level' && have.settings.ha_mode === 'no_rep'))
      continue;
    const advice = key === 'ha_mode' ? '. clone_cluster makes a copy with another mode' : '';
    section.report(
      key,
      shownValue(to),
      `no job can change it, and the cluster has ${from === undefined ? 'none' : shownValue(from)}${advice}`,
    );
  }
}

function nodesRule(mode: HaMode, level: number, nodes: number): string | undefined {
  if (mode === 'no_rep') return nodes === 1 ? undefined : 'must be 1 when ha_mode is no_rep';
  if (nodes <= level)
    return `must be at least ${String(level + 1)}: a commit waits for ${counted(level, 'replica')}`;
  return mode === 'mgr' && nodes > largestGroup
    ? `must be at most ${String(largestGroup)} when ha_mode is mgr`
    : undefined;
}

/** The rules for the end of all changes. A job can check only the state before it. */
function checkRules(
  { section }: FileCluster,
  { settings, shards }: WantedShape,
  have: Shape | undefined,
): void {
  const {
    ha_mode: mode,
    fullsync_level: level = 1,
    comps = 1,
    ...others
  } = { ...have?.settings, ...settings };
  if (mode === undefined) return;
  for (const [place, shard] of shards.entries()) {
    const rule = shard.nodes === undefined ? undefined : nodesRule(mode, level, shard.nodes);
    if (rule !== undefined) section.report('nodes', String(shard.nodes), rule);
    const state = shard.conf_degrade_state ?? have?.shards[place]?.conf_degrade_state ?? 'OFF';
    if (state === 'ON' && mode !== 'rbr') section.report('conf_degrade_state', state, 'needs ha_mode rbr');
    const broken = degradeTimeViolation({ ...shard, conf_degrade_state: state });
    if (broken !== undefined) section.reportAll([broken]);
  }
  const tooMany = connectionsPerShard({ ...others, comps });
  if (tooMany !== undefined) section.reportAll([tooMany]);
}

function checkCores({ section, settings }: FileCluster): void {
  for (const key of ['cpu_cores', 'comp_cpu_cores'] as const) {
    const cores = settings[key] ?? 0;
    if (cores > 0 && cores < fewestCores)
      section.report(key, String(cores), `must be 0, or at least ${String(fewestCores)}`);
  }
}
