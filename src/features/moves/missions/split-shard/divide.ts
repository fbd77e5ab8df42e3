import { readCloneProgress } from '../../../../base/engines/mysql/replication/clone.ts';
import {
  dropForeignChannels,
  readChannel,
  startChannel,
  stopApplier,
} from '../../../../base/engines/mysql/replication/channel.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import {
  receiveAgain,
  stoppedAtInterruptedBranch,
} from '../../../../base/engines/mysql/replication/interrupted-branch.ts';
import { dropUserDatabases } from '../../../../base/engines/mysql/mirrors.ts';
import { makeReadOnly, makeWritable } from '../../../../base/engines/mysql/replication/read-only.ts';
import { storePosition } from '../../engines/mysql/row-applier.ts';
import { replaceIdentity } from '../../../../base/engines/mysql/shard-identity.ts';
import {
  copyDatabase,
  dropTables,
  renamable,
  renameTables,
} from '../../../../base/engines/mysql/table-copies.ts';
import { withReadLocks } from '../../../../base/engines/mysql/table-digest.ts';
import {
  copiesDatabase,
  readUserTables,
  type TableName,
} from '../../../../base/engines/mysql/user-tables.ts';
import { endBranch, preparedBranches } from '../../../../base/engines/mysql/replication/xa.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { until } from '../../../../base/core/timing.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { placeOf, type Context, type ShardOrder } from '../../../../control/missions/clusters/orders.ts';
import { plannedMove, type PlannedMove } from '../expand-cluster/move.ts';
import { copied, stepPaths } from '../expand-cluster/prepared.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { failoverRetry, restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { readShard, type ShardNow } from '../../../../control/missions/nodes/shard-now.ts';
import { clonedFrom, splitPaths, type SplitPrepared } from './prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

const settleMs = 600_000;
const namesShown = 20;
/** ER_LOCK_WAIT_TIMEOUT. */
const lockWaitTimeout = 1205;

/**
 * Ends the replication from the old shard. Later changes of the tables that stay here are copied by
 * `followChanges`, as in every move.
 */
export function detachStep(prepared: SplitPrepared, order: ShardOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'copy',
    title: `end the replication from ${prepared.sourceName}`,
    deadlineMs: stalledMs,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const move = plannedMove(context, prepared.move);
      const { access } = await readShard(services, move.source, signal);
      const { source } = context.outputOf(splitPaths.clone, clonedFrom);
      return access.mysql(placeOf(context, order, 1), signal, async (session) => {
        await stopBetweenBranches(context, session, move.tables);
        await dropForeignChannels(session);
        const { transferred: bytes } = await readCloneProgress(session);
        return { bytes, gtids: await executedGtids(session), from: source.replace(/:(\d+)$/, '_$1') };
      });
    },
  };
}

/**
 * Stops applying at a moment when no undecided transaction has changed the tables. Otherwise its changes would
 * be lost: the log contains them before this position, and its commit after it.
 */
async function stopBetweenBranches(
  { signal }: Context,
  session: SqlSession,
  tables: readonly TableName[],
): Promise<void> {
  // An earlier attempt has ended the replication already.
  if ((await readChannel(session)) === null) return;
  await until(signal, settleMs, 'a moment without undecided transactions on the tables', async () => {
    if (stoppedAtInterruptedBranch(await readChannel(session))) await receiveAgain(session);
    await stopApplier(session);
    if (await areDecided(session, tables)) return true;
    await startChannel(session);
    return 'there was always one';
  });
}

/** A prepared branch of a transaction over several shards keeps its tables locked until it is decided. */
async function areDecided(session: SqlSession, tables: readonly TableName[]): Promise<boolean> {
  if ((await preparedBranches(session)).length === 0) return true;
  const patienceSeconds = 1;
  try {
    await withReadLocks(session, tables, () => Promise.resolve(), patienceSeconds);
    return true;
  } catch (error) {
    if (error instanceof EngineSqlError && error.errno === lockWaitTimeout) return false;
    throw error;
  }
}

/** The dry run shows it. */
function listOf({ move: { tables } }: SplitPrepared): string {
  const names = tables.slice(0, namesShown).map(tableText).join(', ');
  const more = tables.length - namesShown;
  return more > 0 ? `${names} and ${String(more)} more tables` : names;
}

/** Keeps only the tables of the new shard, as copies that nobody uses yet. */
export function divideStep(prepared: SplitPrepared, order: ShardOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'divide',
    title: `keep only ${listOf(prepared)}`,
    deadlineMs: stalledMs,
    retry: failoverRetry,
    async run(context) {
      const { services, signal, faultPoint } = context;
      const move = plannedMove(context, prepared.move);
      const { gtids } = context.outputOf(stepPaths.copy, copied);
      const source = await readShard(services, move.source, signal);
      await source.access.mysql(placeOf(context, order, 1), signal, async (session) => {
        await makeWritable(session);
        // They belong to tables that are dropped here.
        for (const branch of await preparedBranches(session)) await endBranch(session, branch, 'abort');
        await storePosition(session, move.forward.position, gtids);
        faultPoint('position_stored');
        const copies = move.tables.map(({ database, table, copy }) => ({
          from: { database, table },
          to: copy,
        }));
        await renameTables(session, await renamable(session, copies));
        faultPoint('tables_kept');
        await dropOthers(context, { source, move }, session);
        await replaceIdentity(session, { clusterName: prepared.clusterName, shardName: order.name });
        await makeReadOnly(session);
      });
      return null;
    },
  };
}

/** Drops all tables except the copies of the move. The databases of the moving tables stay, empty. */
export async function dropOthers(
  { signal }: Context,
  { source, move }: { readonly source: ShardNow; readonly move: PlannedMove },
  there: SqlSession,
): Promise<void> {
  const kept = new Set([move.forward.position, ...move.tables.map(({ copy }) => copy)].map(nameOf));
  const others = (await readUserTables(there)).filter((table) => !kept.has(nameOf(table)));
  // One by one, because large tables take long.
  await dropTables(there, others);
  await dropUserDatabases(there, [copiesDatabase]);
  await source.access.mysql(source.primary, signal, async (session) => {
    for (const database of new Set(move.tables.map((table) => table.database)))
      await copyDatabase(session, there, database);
  });
}

const nameOf = ({ database, table }: TableName): string => `${database}.${table}`;
