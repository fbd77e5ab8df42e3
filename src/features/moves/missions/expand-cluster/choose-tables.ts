import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId, type ClusterId } from '../../../../base/core/ids.ts';
import { isInUse } from '../../../../base/core/model.ts';
import { hasMultiValuedIndex, exists, readFileFormat } from '../../../../base/engines/mysql/table-copies.ts';
import { readTableUse, type TableUse } from '../../../../base/engines/mysql/table-use.ts';
import { readShardedTables, type ShardedTable } from '../../../../base/engines/postgres/sharded-tables.ts';
import type { ExpandPrepared, MovingTable } from '../../../../control/catalog/moves/move-plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { isPaired } from '../../../../control/missions/clusters/await-standby.ts';
import { answeringCompute } from '../../../../control/queries/answering-compute.ts';
import { separationNotes } from '../../../../control/queries/tables/moving-units.ts';
import { namesOf, tableCode } from '../../../../control/queries/tables/table-list.ts';
import { candidatesOf, type Taken } from '../../../../control/queries/tables/tables-to-move.ts';
import { takenTables } from '../../../../control/queries/tables/taken-tables.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { settledDiagnosis } from '../../../../control/missions/nodes/settled-diagnosis.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { defaultReverseSeconds, type ExpandParas } from './parameters.ts';
import { movingTables, namedTables, violation } from './named-tables.ts';
import { requireMovable } from './require-movable.ts';
import { requireNoOtherMove } from './unfinished-moves.ts';
import { bytesOf, wayOf } from './way.ts';

/** Required free disk space on every node of the new shard, relative to the size of the tables. */
export const roomFactor = 1.2;
export const mebibyte = 1024 * 1024;

/**
 * Checks all rules before anything is changed.
 * @throws KlusterError invalid_parameters
 */
export async function chooseTables(
  services: Services,
  paras: ExpandParas,
  signal: AbortSignal,
): Promise<Omit<ExpandPrepared, 'token'> & { readonly notes: readonly string[] }> {
  const { source, target } = await requireShards(services, paras, signal);
  const compute = await answeringCompute(services, source.cluster.id, signal);
  const [known, uses, taken] = await Promise.all([
    readShardedTables(compute, signal),
    source.access.mysql(source.primary, signal, readTableUse),
    takenTables(services, source, signal),
  ]);
  await requireSameFormat({ source, target }, signal);
  const chosen = chosenTables(paras, known, { uses, taken });
  const tables = await movingTables(source, { chosen, uses }, signal);
  await requireNoOtherMove(services, { clusterId: source.cluster.id, tables });
  await requireMovable({ source, target }, tables, signal);
  await requireRoom(services, { target, tables }, signal);
  return {
    clusterId: source.cluster.id,
    clusterName: source.cluster.name,
    source: source.shard.id,
    target: target.shard.id,
    tables,
    way: wayOf(source, tables, {
      hasStandby: await isPaired({ services, signal }, source.cluster.id),
      hasGinIndex: await source.access.mysql(source.primary, signal, (session) =>
        hasMultiValuedIndex(session, tables),
      ),
    }),
    dropOld: paras.drop_old_table ?? false,
    reverseSeconds: paras.reverse_window ?? defaultReverseSeconds,
    cutover: paras.cutover ?? 'automatic',
    backOf: null,
    backup: await backupFor(services, source.cluster.id, target.shard.name),
    bytesPerSecond: paras.pv_limit === undefined ? null : paras.pv_limit * mebibyte,
    notes: separationNotes(chosen, known),
  };
}

/** Where the new image of a shard is stored; null if the cluster has no backup. */
export async function backupFor(
  { catalog }: Services,
  cluster: ClusterId,
  shardName: string,
): Promise<ExpandPrepared['backup']> {
  const [newest] = await catalog.database.read((sql) => catalog.backups.list(sql, cluster));
  if (newest === undefined) return null;
  const { storage, series, isEncrypted } = newest;
  return { storage, shardName, series, isEncrypted };
}

interface Shards {
  readonly source: ShardNow;
  readonly target: ShardNow;
}

async function requireShards(services: Services, paras: ExpandParas, signal: AbortSignal): Promise<Shards> {
  const { catalog } = services;
  const cluster = await catalog.database.read(
    (sql) => requireCluster(catalog, sql, paras.cluster_id),
    signal,
  );
  const shards = await catalog.database.read((sql) => catalog.shards.listFull(sql, cluster.id), signal);
  const { src_shard_id: from, dst_shard_id: to } = paras;
  const unknown = (['src_shard_id', 'dst_shard_id'] as const)
    .filter((field) => !shards.some(({ id }) => id === paras[field]))
    .map((field) => violation(field, paras[field], `must be the id of a shard of ${cluster.name}`));
  const [first, ...rest] = unknown;
  if (first !== undefined) throw violationsError([first, ...rest]);
  if (from === to)
    throw violationsError([violation('dst_shard_id', to, 'must be another shard than src_shard_id')]);
  for (const [field, id] of [
    ['src_shard_id', from],
    ['dst_shard_id', to],
  ] as const)
    await requireHealthy(services, { field, id }, signal);
  return {
    source: await readShard(services, shardId(from), signal),
    target: await readShard(services, shardId(to), signal),
  };
}

/** @throws KlusterError invalid_parameters */
export async function requireHealthy(
  services: Services,
  { field, id }: { readonly field: string; readonly id: number },
  signal: AbortSignal,
): Promise<void> {
  const diagnosis = await settledDiagnosis(services, shardId(id), signal);
  if (diagnosis === null || diagnosis.state === 'healthy') return;
  const rule = `must be healthy, but is ${diagnosis.state}: ${diagnosis.reason}`;
  throw violationsError([violation(field, id, rule)]);
}

/** A server can import table files only from the same series and with the same page size. */
async function requireSameFormat({ source, target }: Shards, signal: AbortSignal): Promise<void> {
  const [there, here] = await Promise.all(
    [source, target].map(({ access, primary }) => access.mysql(primary, signal, readFileFormat)),
  );
  if (there === here) return;
  const rule = `must run what the other shard runs: ${String(there)}, not ${String(here)} (\`kluster update-cluster\` gives all shards the same version)`;
  throw violationsError([violation('dst_shard_id', target.shard.id, rule)]);
}

/** The requested tables, or the best candidate if none are named. */
function chosenTables(
  { table_list: list = [], src_shard_id: shard, policy = 'top_size', with_linked: withLinked }: ExpandParas,
  known: readonly ShardedTable[],
  { uses, taken }: { readonly uses: readonly TableUse[]; readonly taken: Taken },
): readonly ShardedTable[] {
  const names = namesOf(list);
  if (names.length > 0) return namedTables({ names, shard, withLinked: withLinked === true }, known);
  const [best] = candidatesOf(known, uses, { shard, policy, taken }).candidates;
  if (best !== undefined) return best.tables;
  throw violationsError([
    violation('table_list', list, 'is required: no table of the shard can be moved', tableCode),
  ]);
}

async function requireRoom(
  services: Services,
  { target, tables }: Pick<Shards, 'target'> & { readonly tables: readonly MovingTable[] },
  signal: AbortSignal,
): Promise<void> {
  const bytes = bytesOf(tables);
  await target.access.mysql(target.primary, signal, async (session) => {
    for (const { database, table } of tables) {
      if (await exists(session, { database, table }))
        throw violationsError([
          violation(
            'table_list',
            `${database}.${table}`,
            `must not exist at ${target.shard.name} already`,
            tableCode,
          ),
        ]);
    }
  });
  for (const node of target.nodes.filter(isInUse)) {
    const view = await services.agents.of(node).instance(node.instanceId, { signal });
    const free = view.disk?.availableMb ?? null;
    if (free !== null && free * mebibyte < bytes * roomFactor)
      throw violationsError([
        violation(
          'dst_shard_id',
          target.shard.id,
          `has no room on ${node.hostaddr}: ${String(Math.ceil(bytes / mebibyte))} MiB and a fifth more are needed`,
        ),
      ]);
  }
}
