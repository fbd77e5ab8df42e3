import { jobId } from '../../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import {
  dropTables,
  expectRenaming,
  renamable,
  renameTables,
  unlinkTables,
  type Renaming,
} from '../../../../base/engines/mysql/table-copies.ts';
import {
  copiesDatabase,
  isOldTableOf,
  oldTablesDatabase,
  readOldTables,
} from '../../../../base/engines/mysql/user-tables.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import type { PastMove } from '../../../../control/catalog/moves/move-plan.ts';
import type { Leftovers } from '../../../../control/jobs/leftovers.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { endAllWaysBack } from './end-ways-back.ts';
import { moveOf } from './move.ts';

/** In ms; large copies are dropped. */
const deadlineMs = 3_600_000;

/**
 * Each table gets its name on the shard that the definitions name, also in the middle of a switch, and the copies are dropped.
 * Ways back end: their old tables are dropped if the move has asked for this.
 */
export const moveLeftovers: Leftovers<Services> = {
  async onShards({ services, signal }, data) {
    const settled = await Promise.allSettled(
      data.shards.map(async ({ id, formerId }) => {
        const { access, primary } = await readShard(services, id, signal);
        await access.mysql(primary, signal, (session) => settleShard(session, formerId, data));
      }),
    );
    for (const result of settled) if (result.status === 'rejected') throw result.reason;
  },
  stopWriting: endAllWaysBack,
};

/**
 * Can be repeated.
 * @param shard its number in the moves
 * @param drops ended moves whose old tables are not kept
 */
async function settleShard(
  session: SqlSession,
  shard: number,
  { moves, drops }: { readonly moves: readonly PastMove[]; readonly drops: readonly number[] },
): Promise<void> {
  const renamings = moves.flatMap((move) => renamingsOn(shard, move));
  await settle(session, renamings);
  const dropping = moves.filter((move) => move.prepared.dropOld).map(({ job }) => job);
  await endWaysBack(session, [...drops, ...dropping]);
}

/** What a shard of the backup may have to rename, so that the move is complete or has not begun. */
export function renamingsOn(shard: number, { job, prepared, isFinal }: PastMove): readonly Renaming[] {
  const { source, target, tables } = moveOf({ jobId: jobId(job) }, prepared);
  if (shard !== source && shard !== target) return [];
  const hasTables = shard === (isFinal ? target : source);
  return tables.map(({ database, table, copy, old }) => {
    const aside = shard === source ? old : copy;
    return hasTables ? { from: aside, to: { database, table } } : { from: { database, table }, to: aside };
  });
}

async function settle(session: SqlSession, renamings: readonly Renaming[]): Promise<void> {
  const copies = quoteIdentifier(copiesDatabase);
  const needed = await renamable(session, renamings);
  if (needed.length > 0) {
    await session.query(`CREATE DATABASE IF NOT EXISTS ${copies}`);
    await expectRenaming(session);
    await renameTables(session, needed);
  }
  // MySQL logs even a DROP that finds nothing, and a shard without leftovers must stay equal to that of its peer.
  const found = await session.rows('SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?', [
    copiesDatabase,
  ]);
  if (found.length > 0) await session.query(`DROP DATABASE IF EXISTS ${copies}`, { timeoutMs: deadlineMs });
}

/** @param dropping the moves whose old tables are not kept */
async function endWaysBack(session: SqlSession, dropping: readonly number[]): Promise<void> {
  const old = (await readOldTables(session)).map((table) => ({ database: oldTablesDatabase, table }));
  await unlinkTables(session, old);
  await dropTables(
    session,
    old.filter(({ table }) => isOldTableOf(dropping, table)),
  );
}
