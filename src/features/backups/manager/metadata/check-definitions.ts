import type { Static } from 'typebox';
import Value from 'typebox/value';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../base/engines/mysql/session/quote.ts';
import { copiesDatabase, oldTablesDatabase } from '../../../../base/engines/mysql/user-tables.ts';
import { numberOf, textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { ClusterDefinitions } from '../../../../control/catalog/logs/definitions.ts';
import { expandPrepared, movePrefix, positionTable } from '../../../../control/catalog/moves/move-plan.ts';
import { bracketsOf, misfitAt, type Bracket, type LoggedSwitch } from '../../core/definitions-cut.ts';
import type { Cut, RestoredLogs } from '../../missions/restore/past-of-cluster.ts';
import { marginUs, tailUs, type PlannedCut } from './find-cut.ts';
import { LoggedDefinitions } from './logged-definitions.ts';
import { LoggedWork } from './logged-work.ts';
import { readAround } from './read-around.ts';

interface Restored {
  readonly metadata: RestoredLogs;
  readonly cluster: { readonly id: number; readonly name: string };
  readonly definitions: ClusterDefinitions;
  readonly planned: PlannedCut;
  readonly ends: Static<typeof Cut>['ends'];
}

/**
 * Checks that each shard is restored with the DDL and the moves that the definitions expect of it.
 * @param session on the metadata of a little later than the restored time, if they exist
 * @returns why this could not be checked. A server can replay logs that Kluster cannot read, so they must not prevent the restore
 * @throws KlusterError restore_time_unreachable
 */
export async function requireFittingDefinitions(
  session: SqlSession,
  restored: Restored,
  signal: AbortSignal,
): Promise<readonly string[]> {
  try {
    await compare(session, restored, signal);
    return [];
  } catch (error) {
    signal.throwIfAborted();
    // The library that unpacks events has errors of its own.
    if (error instanceof KlusterError && error.kind !== 'binary_log_unreadable') throw error;
    return [`it was not checked whether the shards fit the definitions: ${errorText(error)}`];
  }
}

async function compare(
  session: SqlSession,
  { metadata, cluster, definitions, planned, ends }: Restored,
  signal: AbortSignal,
): Promise<void> {
  const { wish } = planned;
  const shards = planned.shards.map((shard) => ({
    ...shard,
    from: shard.isComplete === true ? planned.from : shard.reaches - tailUs,
  }));
  if (shards.length === 0) return;
  const logged = new LoggedDefinitions(cluster);
  const from = Math.min(...shards.map((shard) => shard.from)) - tailUs;
  const imageAt = await readAround({ ...metadata, from }, wish, logged, signal);
  const history = {
    intents: logged.intents,
    switches: await readSwitches(session, cluster.id, logged.commits),
    end: Math.max(imageAt, logged.end),
    tokens: new Set([
      ...definitions.log.map(({ txn_id: token }) => token),
      ...definitions.intents.map(({ token }) => token),
    ]),
  };
  const positions = history.switches.map(({ position }) => position);
  const brackets: (readonly Bracket[])[] = [];
  for (const shard of shards) {
    if (history.intents.length + positions.length === 0 && shard.reaches <= history.end) continue;
    const read = new LoggedWork(ends.find((one) => one.shard === shard.shard)?.before, positions);
    await readAround(shard, wish, read, signal);
    const begin = Math.max(shard.from, shard.imageAt);
    // Logs without a gap that go on after the restored time have everything before it.
    const isComplete = shard.isComplete === true || shard.plan.reaches > wish.until + marginUs;
    const known = {
      from: begin,
      end: read.end,
      knownFrom: isComplete ? Infinity : begin + marginUs,
    };
    brackets.push(bracketsOf(history, { shard: shard.shard, work: read.work, ...known }));
  }
  const misfit = misfitAt(brackets.flat(), wish.until);
  if (misfit === null) return;
  const { shard, subject } = misfit.bracket;
  const folder = shards.find((one) => one.shard === shard)?.place.folder ?? '';
  throw new KlusterError(
    'restore_time_unreachable',
    `at ${restoreTimeText(wish.until)}, the binary logs in ${folder} and those of the metadata disagree about ${subject}, because their clocks differed or their last commits are not stored: choose ${restoreTimeText(misfit.fitsAt)}`,
  );
}

/** @param commits the times of entries of the DDL log, by their tokens */
async function readSwitches(
  session: SqlSession,
  cluster: number,
  commits: ReadonlyMap<string, number>,
): Promise<readonly LoggedSwitch[]> {
  if (commits.size === 0) return [];
  const rows = await session.rows(
    `SELECT job.job_id, move.dest_shard,
            CAST(COALESCE(JSON_EXTRACT(job.prepared, '$.move'), job.prepared) AS CHAR) AS prepared
       FROM kluster_jobs AS job JOIN table_move_jobs AS move ON move.id = job.job_id
      WHERE job.job_type IN ('expand_cluster', 'move_back', 'split_shard')
        AND JSON_VALUE(job.prepared, '$.clusterId' RETURNING UNSIGNED) = ?`,
    [cluster],
  );
  const drop = (database: string): string => `DROP TABLE IF EXISTS ${quoteIdentifier(database)}.`;
  return rows.flatMap((row) => {
    const prepared: unknown = JSON.parse(textOf(row, 'prepared'));
    if (!Value.Check(expandPrepared, prepared)) return [];
    const { token, source, backOf, tables } = prepared;
    const [committed, first] = [commits.get(token), tables[0]];
    if (committed === undefined || first === undefined) return [];
    const job = numberOf(row, 'job_id');
    const position = backOf === null ? positionTable(job, '') : positionTable(backOf, 'back_');
    const texts = {
      naming: ` TO ${quoteIdentifier(first.database)}.${quoteIdentifier(first.table)}`,
      ending: drop(copiesDatabase) + quoteIdentifier(position),
      dropping: `${drop(oldTablesDatabase)}\`${movePrefix(job)}`,
    };
    return [{ job, source, target: numberOf(row, 'dest_shard'), committed, position, texts }];
  });
}
