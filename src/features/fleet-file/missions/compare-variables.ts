import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { MachineType } from '../../../base/core/model.ts';
import { shownValue } from '../../../base/core/parameters/parse.ts';
import { engineOfMachine, serverSettings } from '../../../base/engines/server-settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Change } from '../../../control/missions/shapes/change.ts';
import {
  commonTo,
  type ClusterVariables,
  type NodeVariables,
} from '../../../control/missions/shapes/read-variables.ts';
import type { Reach, WantedShape } from '../../../control/missions/shapes/shape.ts';
import {
  reachText,
  variableChange,
  variableChanges,
} from '../../../control/missions/shapes/variable-changes.ts';
import type { Problems } from '../core/problems.ts';
import type { FileCluster } from './read-file.ts';

/** Opens a new session with a server that knows the variables of a cluster. */
export type Adviser = (work: (session: SqlSession) => Promise<string>) => Promise<string>;
export type Advisers = Readonly<Record<MachineType, Adviser | undefined>>;

/** See `ServerSettings.meaning`. */
export type Meaning = (type: MachineType, name: string, value: string) => string;

const nodesOf = ({ shards, comps }: ClusterVariables, type: MachineType): readonly NodeVariables[] =>
  type === 'storage' ? shards.flat() : comps;

/**
 * Asks the servers about the values that differ in their spelling, and reports those of the file that they would refuse.
 * @param have undefined for a new cluster
 */
export async function askMeanings(
  { variables }: FileCluster,
  have: ClusterVariables | undefined,
  advisers: Advisers,
  problems: Problems,
): Promise<Meaning> {
  const known = new Map<string, string>();
  const ask = async (type: MachineType, name: string, value: string): Promise<string | undefined> => {
    try {
      const meaning = await advisers[type]?.((session) =>
        serverSettings[engineOfMachine[type]].meaning(session, name, value),
      );
      if (meaning !== undefined) known.set(`${type} ${name} ${value}`, meaning);
      return undefined;
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'variable_write') throw error;
      return errorText(error);
    }
  };
  const groups = [
    ['computer', variables.computer] as const,
    ...[variables.storage, ...variables.shards.map(({ own }) => own)].map(
      (group) => ['storage', group] as const,
    ),
  ];
  for (const [type, group] of groups)
    for (const [name, { value, place }] of group) {
      const stored = new Set(
        have === undefined ? [undefined] : nodesOf(have, type).map(({ all }) => all.get(name)),
      );
      stored.delete(value);
      // Only members of a group know these.
      if (stored.size === 0 || (have === undefined && name.startsWith('group_replication_'))) continue;
      const refusal = await ask(type, name, value);
      if (refusal !== undefined) problems.add(place, shownValue(value), refusal);
      for (const other of stored) if (other !== undefined) await ask(type, name, other);
    }
  return (type, name, value) => known.get(`${type} ${name} ${value}`) ?? value;
}

const groupOf = (
  { shards, comps }: ClusterVariables,
  { type, shard = 0 }: Reach,
): readonly NodeVariables[] | undefined => (type === 'storage' ? shards[shard] : comps);

/** A resize and a new compute node may change them. */
const followers: ReadonlySet<string> = new Set([
  'innodb_redo_log_capacity',
  'max_connections',
  'max_prepared_stmt_count',
]);

/** @param earlier the changes of the cluster before these */
export function compareVariables(
  wanted: WantedShape,
  have: ClusterVariables,
  { meaning, earlier }: { readonly meaning: Meaning; readonly earlier: readonly Change[] },
): readonly Change[] {
  const getsComps = earlier.some(({ jobType }) => jobType === 'add_comps');
  const isResized = earlier.some(
    ({ jobType, subject }) => jobType === 'resize_cluster' && !subject.endsWith('cpu_cores'),
  );
  const differing = (reach: Reach, name: string, value: string): NodeVariables | undefined =>
    groupOf(have, reach)?.find(({ all }) => {
      const stored = all.get(name);
      return stored === undefined || meaning(reach.type, name, stored) !== meaning(reach.type, name, value);
    });
  const isLost = (reach: Reach, name: string): boolean => {
    if (reach.type === 'computer') return false;
    // New shards get only what all others have, and only from nodes that answer.
    if (groupOf(have, reach) === undefined) return true;
    if (name !== 'collation_server') return followers.has(name) && (getsComps || isResized);
    const characterSet = wanted.shards[reach.shard ?? 0]?.variables.get('character_set_server');
    return characterSet !== undefined && differing(reach, 'character_set_server', characterSet) !== undefined;
  };
  const settings = variableChanges(wanted, (reach, name, value) => {
    const node = differing(reach, name, value);
    const from = node?.own.get(name);
    return { isNeeded: node !== undefined || isLost(reach, name), ...(from !== undefined && { from }) };
  });
  return [...resets(wanted, have), ...settings];
}

/** Like an export, they leave out what differs between the nodes. */
function resets(wanted: WantedShape, have: ClusterVariables): readonly Change[] {
  const surplus = (
    nodes: readonly NodeVariables[],
    { variables }: Pick<WantedShape, 'variables'>,
  ): readonly string[] =>
    [...commonTo(nodes.map(({ own }) => own)).keys()].filter((name) => !variables.has(name)).toSorted();
  const reset = (reach: Reach, name: string): Change => ({
    ...variableChange(reach, name),
    title: `reset ${name} of ${reachText(reach)}`,
    jobType: 'reset_cluster_variable',
    removes: true,
  });
  // A new shard gets the variables that all others have.
  const ofShards = wanted.shards.map((shard, place) =>
    surplus(have.shards[place] ?? have.shards.flat(), shard),
  );
  return [
    ...[...new Set(ofShards.flat())].flatMap((name) =>
      ofShards.every((names) => names.includes(name))
        ? [reset({ type: 'storage' }, name)]
        : ofShards.flatMap((names, shard) =>
            names.includes(name) ? [reset({ type: 'storage', shard }, name)] : [],
          ),
    ),
    ...surplus(have.comps, wanted).map((name) => reset({ type: 'computer' }, name)),
  ];
}
