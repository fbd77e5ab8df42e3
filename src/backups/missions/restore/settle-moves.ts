import Type from 'typebox';
import { jobId, shardId } from '../../../core/ids.ts';
import { quoteIdentifier } from '../../../engines/mysql/session/quote.ts';
import {
  dropTables,
  expectRenaming,
  renamable,
  renameTables,
  unlinkTables,
  type Renaming,
} from '../../../engines/mysql/table-copies.ts';
import {
  copiesDatabase,
  isOldTableOf,
  oldTablesDatabase,
  readOldTables,
} from '../../../engines/mysql/user-tables.ts';
import type { SqlSession } from '../../../engines/sql.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { moveOf } from '../../../moves/missions/expand-cluster/move.ts';
import { reopenUnfinished } from '../../../moves/missions/repartition/reopen.ts';
import { restartRetry } from '../../../missions/nodes/instances.ts';
import { readShard } from '../../../missions/nodes/shard-now.ts';
import { PastMove } from './past-shards.ts';
import { placementOf } from './placement.ts';
import { stepPaths, type RestorePrepared } from './prepared.ts';

/** Part of the output of the step `cut`. Absent in jobs of earlier versions. */
const PastMoves = Type.Object({
  moves: Type.Optional(Type.Array(PastMove)),
  drops: Type.Optional(Type.Array(Type.Integer())),
});

/** In ms; large copies are dropped. */
const deadlineMs = 3_600_000;

/**
 * No job of the restored cluster continues the moves of the restored time. So each table gets its name on the shard
 * that the definitions of this time name, also in the middle of a switch, and the copies are dropped.
 * Ways back end: their old tables are dropped if the move has asked for this.
 */
export function settleMoves(prepared: RestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'moves',
    title: 'end the moves of tables that were under way',
    deadlineMs,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const { moves = [], drops = [] } = context.outputOf(stepPaths.cut, PastMoves);
      const { shards } = placementOf(context, prepared);
      await reopenUnfinished(
        context,
        shards.map(({ id }) => shardId(id)),
      );
      for (const { id, image } of shards) {
        const now = await readShard(services, shardId(id), signal);
        await now.access.mysql(now.primary, signal, (session) =>
          settleShard(session, image.shardId, { moves, drops }),
        );
      }
      return null;
    },
  };
}

/**
 * Can be repeated.
 * @param shard its number in the moves
 * @param drops ended moves whose old tables are not kept
 */
export async function settleShard(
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
  await session.query(`DROP DATABASE IF EXISTS ${copies}`, { timeoutMs: deadlineMs });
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
