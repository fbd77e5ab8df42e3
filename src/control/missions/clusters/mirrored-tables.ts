import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId, ShardId } from '../../../base/core/ids.ts';
import { doubledDelayMs, sleep, until } from '../../../base/core/timing.ts';
import { contentions } from '../../../base/engines/faults.ts';
import {
  countTransactions,
  define,
  forgetMirror,
  readDefinitions,
  readMirrors,
  recordMirrors,
} from '../../../base/engines/mysql/mirrors.ts';
import { withPostgres } from '../../../base/engines/postgres/connection.ts';
import {
  copyMirroredRows,
  holdingDefinitions,
  readClosedDatabases,
  readMirroredTables,
  type MirroredTable,
} from '../../../base/engines/postgres/mirrored-tables.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { answeringCompute } from '../../queries/answering-compute.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import type { Context } from './orders.ts';
import { readShard } from '../nodes/shard-now.ts';
import { reportProgress } from '../../../base/core/progress.ts';

/**
 * Copies the mirrored tables to a shard while applications use them. The compute nodes already know the
 * shard, but use it for mirrored tables only.
 *
 * 1. `beginMirroring`: while schema changes are locked, the shard gets the empty tables, and the other shards
 *    record that it has them. From then on every change of mirrored rows and every schema change includes the
 *    new shard (`compute/src/table/mirrors.h`).
 * 2. `fillMirrors`: copies the existing rows in small batches.
 *
 * `endMirroring` removes a shard from the mirrored tables, also at one moment.
 */

const mostRows = 1000;
const pauses = { firstDelayMs: 50, maximumDelayMs: 1000 };
const lastTransactionsMs = 60_000;

/**
 * The mirrored tables, as known by the first compute node that answers.
 * @throws KlusterError engine_sql when none answers
 */
export async function mirroredTables(
  context: Context,
  cluster: ClusterId,
): Promise<readonly MirroredTable[]> {
  return readMirroredTables(
    await answeringCompute(context.services, cluster, context.signal),
    context.signal,
  );
}

/** Runs work on the current primary of a shard. */
async function onShard<T>(
  { services, signal }: Context,
  shard: ShardId,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const now = await readShard(services, shard, signal);
  return now.access.mysql(now.primary, signal, work);
}

/** The shards with all tables, in the order that compute nodes use. */
async function fullShards({ services, signal }: Context, cluster: ClusterId): Promise<readonly ShardId[]> {
  const { database, shards } = services.catalog;
  const full = await database.read((sql) => shards.listFull(sql, cluster), signal);
  return full.map(({ id }) => id);
}

/** @throws KlusterError database_closed */
export async function requireVisibleMirrors(context: Context, cluster: ClusterId): Promise<void> {
  const compute = await answeringCompute(context.services, cluster, context.signal);
  const closed = await withPostgres(compute, context.signal, readClosedDatabases);
  if (closed.length > 0)
    throw new KlusterError(
      'database_closed',
      `These databases allow no connections, and may have mirrored tables: ${closed.join(', ')}`,
    );
}

/**
 * Adds the shards to the mirrored tables; writes include them when the call ends. Can be repeated.
 * @param clear deletes the shard's data before it gets the tables
 */
export async function beginMirroring(
  context: Context,
  cluster: ClusterId,
  added: readonly ShardId[],
  clear: (session: SqlSession) => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  const [first, ...others] = await fullShards(context, cluster);
  if (first === undefined) throw new KlusterError('metadata', 'the cluster has no shard with all tables');
  const compute = await answeringCompute(context.services, cluster, context.signal);
  await holdingDefinitions(compute, context.signal, async () => {
    const recorded = await onShard(context, first, readMirrors);
    const fresh = added.filter((id) => !recorded.includes(id));
    if (fresh.length === 0) return;
    const tables = await readMirroredTables(compute, context.signal);
    const definitions = await onShard(context, first, (session) => readDefinitions(session, tables));
    const all = [...new Set([...recorded, ...added])];
    for (const id of fresh) {
      await onShard(context, id, async (session) => {
        await clear(session);
        await define(session, definitions);
      });
    }
    for (const id of [...added, ...others])
      await onShard(context, id, (session) => recordMirrors(session, all));
    context.faultPoint('mirrors_defined');
    // Compute nodes read the list of mirrors from this shard.
    await onShard(context, first, (session) => recordMirrors(session, all));
  });
}

/** Copies the rows of the mirrored tables to the shards. Can be repeated. */
export async function fillMirrors(
  context: Context,
  cluster: ClusterId,
  added: readonly ShardId[],
): Promise<void> {
  const compute = await answeringCompute(context.services, cluster, context.signal);
  // The lock makes this compute node catch up: it may have been down when a table was created.
  const tables = await holdingDefinitions(compute, context.signal, () =>
    readMirroredTables(compute, context.signal),
  );
  for (const database of new Set(tables.map(({ homeDatabase }) => homeDatabase))) {
    await withPostgres({ ...compute, database }, context.signal, async (session) => {
      for (const table of tables.filter(({ homeDatabase }) => homeDatabase === database)) {
        for (const shard of added) await fillTable(context, session, { table, shard });
      }
    });
  }
}

/**
 * Uses smaller batches while other transactions lock some of the rows, so that in the end it waits only for
 * the locked row.
 */
async function fillTable(
  { signal, faultPoint }: Context,
  session: SqlSession,
  { table, shard }: { readonly table: MirroredTable; readonly shard: ShardId },
): Promise<void> {
  let after: string | null = null;
  let rows = mostRows;
  let failures = 0;
  do {
    try {
      after = await copyMirroredRows(session, { relation: table.relation, shard, after, rows });
      faultPoint('rows_copied');
      reportProgress(signal);
      rows = Math.min(rows * 2, mostRows);
      failures = 0;
    } catch (error) {
      if (!(error instanceof EngineSqlError) || !contentions.has(error.sqlState)) throw error;
      rows = Math.max(1, Math.floor(rows / 10));
      failures += 1;
      await sleep(doubledDelayMs(pauses, failures), signal);
      continue;
    }
    if (after === null) return;
  } while (!signal.aborted);
  signal.throwIfAborted();
}

/**
 * Records on the other shards that this shard has the mirrored tables. Changes nothing else; can be repeated.
 */
export async function recordMirroring(context: Context, cluster: ClusterId, shard: ShardId): Promise<void> {
  for (const id of await fullShards(context, cluster)) {
    if (id !== shard) await onShard(context, id, (session) => recordMirrors(session, [shard]));
  }
}

/** Removes a shard from the lists of the other shards. Changes nothing else; can be repeated. */
export async function forgetMirroring(context: Context, cluster: ClusterId, shard: ShardId): Promise<void> {
  for (const id of await fullShards(context, cluster)) {
    if (id !== shard) await onShard(context, id, (session) => forgetMirror(session, shard));
  }
}

/**
 * Removes a shard from the mirrored tables; nothing is written to them there when the call ends. Can be
 * repeated.
 */
export async function endMirroring(context: Context, cluster: ClusterId, removed: ShardId): Promise<void> {
  await forgetMirroring(context, cluster, removed);
  const { compute } = await readClusterAccounts(context.services, cluster, context.signal);
  await until(
    context.signal,
    lastTransactionsMs,
    `transactions that have written to shard ${String(removed)}`,
    async () => {
      const open = await onShard(context, removed, (session) => countTransactions(session, compute.user));
      return open === 0 ? true : `${String(open)} are open`;
    },
  );
}
