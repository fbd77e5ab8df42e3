import type { ShardRecord } from '../../../../control/catalog/shard-records.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId, ShardId } from '../../../../base/core/ids.ts';
import { isClosed, type Closure, type StorageNode } from '../../../../base/core/model.ts';
import { readNodeState } from '../../../../base/engines/mysql/replication/node-state.ts';
import {
  isSuperReadOnly,
  makeClientsWritable,
} from '../../../../base/engines/mysql/replication/read-only.ts';
import { closeForClients } from '../../../../control/ha/act/close-for-clients.ts';
import { primaryInUse } from '../../../../control/ha/watch/branches.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Scope } from '../pair/sides.ts';
import { tellComputeNodes } from './compute-nodes.ts';

const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };

async function shardIds(
  { services: { catalog }, signal }: Scope,
  cluster: ClusterId,
): Promise<readonly ShardId[]> {
  return (await catalog.database.read((sql) => catalog.shards.list(sql, cluster), signal)).map(
    ({ id }) => id,
  );
}

export async function shardsOf(scope: Scope, cluster: ClusterId): Promise<readonly ShardRecord[]> {
  const ids = await shardIds(scope, cluster);
  return Promise.all(ids.map((id) => scope.services.catalog.shardRecords.get(id, scope.signal)));
}

/** @throws KlusterError engine_sql */
export function primaryOf({ shard, nodes }: ShardRecord): StorageNode {
  const primary = primaryInUse(nodes);
  if (primary === undefined)
    throw new KlusterError('engine_sql', `${shard.name} has no primary that is in use`);
  return primary;
}

/** A health check that has read the closure earlier would undo `work`. */
export async function withoutChecks<T>(scope: Scope, cluster: ClusterId, work: () => Promise<T>): Promise<T> {
  const alone = ([first, ...others]: readonly ShardId[]): Promise<T> =>
    first === undefined ? work() : scope.services.shards.alone(first, () => alone(others));
  return alone(await shardIds(scope, cluster));
}

/** Waits for all, so that nothing goes on after an error. */
export async function allOf<T>(all: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(all);
  return Promise.all(all);
}

/**
 * Puts a recorded closure into force. Shards without a primary in use are left to the health checks.
 * @param isThorough whether to disconnect the clients of shards that are read-only already
 */
export async function enforceClosure(scope: Scope, cluster: ClusterId, isThorough = true): Promise<void> {
  // First, so that running commits end with an answer, and later ones with a clear error.
  await tellComputeNodes(scope, cluster);
  const close = async (record: ShardRecord): Promise<void> => {
    const primary = primaryInUse(record.nodes);
    if (primary === undefined || !isClosed(record.cluster)) return;
    if (!isThorough && (await record.access.mysql(primary, scope.signal, readNodeState, limits)).readOnly)
      return;
    await closeForClients(record, primary, scope.signal);
  };
  await allOf((await shardsOf(scope, cluster)).map(close));
}

/**
 * Makes a cluster refuse writes, or changes what it refuses and why. Compute nodes that do not answer learn it later.
 * @throws EngineSqlError if the primary of a shard does not answer; the health checks close it when it does
 */
export function closeCluster(
  services: Services,
  cluster: ClusterId,
  closure: Closure,
  signal: AbortSignal,
): Promise<void> {
  const { database, closures } = services.catalog;
  const scope = { services, signal };
  return withoutChecks(scope, cluster, async () => {
    await database.write((sql) => closures.set(sql, cluster, closure), signal);
    await enforceClosure(scope, cluster, false);
  });
}

/** A primary with `super_read_only` is left to the health checks: it has restarted, or waits for its replicas. */
async function openShard({ signal }: Scope, { cluster, nodes, access }: ShardRecord): Promise<boolean> {
  const primary = primaryInUse(nodes);
  if (primary === undefined || isClosed(cluster)) return false;
  return access.mysql(
    primary,
    signal,
    async (session) => {
      if (await isSuperReadOnly(session)) return false;
      await makeClientsWritable(session, cluster);
      return true;
    },
    limits,
  );
}

/** Puts a recorded opening into force as fast as possible. The health checks do what fails here. */
export async function enforceOpening(scope: Scope, cluster: ClusterId): Promise<void> {
  const shards = await shardsOf(scope, cluster);
  // A compute node repeats a first write that a shard still refuses.
  await Promise.allSettled([
    tellComputeNodes(scope, cluster),
    ...shards.map((shard) => openShard(scope, shard)),
  ]);
}

/** Ends the work of the health checks for an opened cluster, if all its shards accept writes. */
function confirmOpening(scope: Scope, cluster: ClusterId): Promise<void> {
  const { database, closures } = scope.services.catalog;
  return withoutChecks(scope, cluster, async () => {
    const opened = await Promise.allSettled(
      (await shardsOf(scope, cluster)).map((shard) => openShard(scope, shard)),
    );
    if (opened.every((outcome) => outcome.status === 'fulfilled' && outcome.value))
      await database.write((sql) => closures.forget(sql, cluster), scope.signal);
  });
}

/** Lets a cluster accept writes. Servers that do not answer learn it later. */
export async function openCluster(
  services: Services,
  cluster: ClusterId,
  signal: AbortSignal,
): Promise<void> {
  const { database, closures } = services.catalog;
  await database.write((sql) => closures.open(sql, cluster), signal);
  await enforceOpening({ services, signal }, cluster);
  await confirmOpening({ services, signal }, cluster);
}
