import Value from 'typebox/value';
import type { LoggedDefinition } from '../../../../base/core/definition-rows.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { numberOf, textOf, type SqlRow, type SqlSession } from '../../../../base/engines/sql.ts';
import type { PastMove } from '../../../../control/catalog/moves/move-plan.ts';
import { expandPrepared } from '../../../../control/catalog/moves/move-plan.ts';

export interface PastShard {
  readonly id: number;
  readonly name: string;
  /** The shard was being added or deleted: it had no tables of its own, and maybe only a part of the mirrored rows. */
  readonly isPartial: boolean;
}

/**
 * @param session on the metadata of the restored time
 * @param log the definitions of the cluster at this time
 */
export async function readPastMoves(
  session: Pick<SqlSession, 'rows'>,
  cluster: number,
  log: readonly Pick<LoggedDefinition, 'txn_id'>[],
): Promise<PastMove[]> {
  const rows = await session.rows(
    `SELECT job.job_id, move.dest_shard,
            CAST(COALESCE(JSON_EXTRACT(job.prepared, '$.move'), job.prepared) AS CHAR) AS prepared
       FROM kluster_jobs AS job JOIN table_move_jobs AS move ON move.id = job.job_id
      WHERE job.phase <> 'ended' AND job.job_type IN ('expand_cluster', 'move_back', 'split_shard')
        AND JSON_VALUE(job.prepared, '$.clusterId' RETURNING UNSIGNED) = ?
      ORDER BY job.job_id`,
    [cluster],
  );
  return [...rows, ...(await readFollowedMoves(session, cluster))].map((row) => {
    const planned = Value.Parse(expandPrepared, JSON.parse(textOf(row, 'prepared')));
    return {
      job: numberOf(row, 'job_id'),
      // A split plans its move before the new shard has an id.
      prepared: { ...planned, target: numberOf(row, 'dest_shard') },
      isFinal: log.some((entry) => entry.txn_id === planned.token),
    };
  });
}

/** The metadata may be those of an earlier version. */
async function hasTable(session: Pick<SqlSession, 'rows'>, name: string): Promise<boolean> {
  const tables = await session.rows(
    'SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = ?',
    [name],
  );
  return tables.length > 0;
}

/** @param session on the metadata of the restored time */
export async function readWasStandby(session: SqlSession, cluster: number): Promise<boolean> {
  if (!(await hasTable(session, 'kluster_sides'))) return false;
  const sides = await session.rows("SELECT 1 FROM kluster_sides WHERE cluster_id = ? AND role = 'standby'", [
    cluster,
  ]);
  return sides.length > 0;
}

/** Those of the primary, if the cluster was a standby. Their shards get the ids of the standby; 0: one without a copy. */
async function readFollowedMoves(
  session: Pick<SqlSession, 'rows'>,
  cluster: number,
): Promise<readonly SqlRow[]> {
  if (!(await hasTable(session, 'kluster_all_followed_moves'))) return [];
  return session.rows(
    `WITH pairs AS (
       SELECT own, pair.peer FROM kluster_sides,
              JSON_TABLE(shards, '$[*]' COLUMNS (own INT PATH '$.own', peer INT PATH '$.peer')) AS pair
        WHERE cluster_id = ?)
     SELECT job_id, COALESCE(target.own, 0) AS dest_shard,
            CAST(JSON_SET(plan, '$.source', COALESCE(source.own, 0)) AS CHAR) AS prepared
       FROM kluster_all_followed_moves
       LEFT JOIN pairs AS source ON source.peer = JSON_VALUE(plan, '$.source' RETURNING SIGNED)
       LEFT JOIN pairs AS target ON target.peer = JSON_VALUE(plan, '$.target' RETURNING SIGNED)
      WHERE cluster_id = ? AND NOT has_ended ORDER BY job_id`,
    [cluster, cluster],
  );
}

/**
 * The moves whose old tables were still to be dropped at the end of their ways back.
 * @param session on the metadata of the restored time
 */
export async function readPastDrops(session: SqlSession, cluster: number): Promise<number[]> {
  const rows = await session.rows(
    `SELECT job_id FROM cluster_scheduler_jobs
      WHERE job_type = 'end_way_back' AND status <> 'done' AND cluster_id = ?
        AND JSON_VALUE(job_info, '$.move.dropOld') = 'true'`,
    [cluster],
  );
  return rows.map((row) => numberOf(row, 'job_id'));
}

/** @param session on the metadata of the restored time */
export async function readPastShards(session: SqlSession, cluster: number): Promise<readonly PastShard[]> {
  const rows = await session.rows(
    `SELECT id, name, id IN (SELECT shard_id FROM kluster_mirrors_only) AS is_partial
       FROM shards WHERE db_cluster_id = ? ORDER BY id`,
    [cluster],
  );
  return rows.map((row) => ({
    id: numberOf(row, 'id'),
    name: textOf(row, 'name'),
    isPartial: numberOf(row, 'is_partial') === 1,
  }));
}

/**
 * The images of the shards that applications used at the restored time, in the order of these shards. A backup may
 * have more: of shards that were deleted since, and of the new shard of a split that was cancelled or not switched yet.
 * @throws KlusterError restore_time_unreachable when a shard has no image
 */
export function imagesInUse<Image extends { readonly shard: number }>(
  images: readonly Image[],
  shards: readonly PastShard[],
  moves: readonly PastMove[],
): readonly Image[] {
  const switchedTo = new Set(moves.flatMap(({ isFinal, prepared }) => (isFinal ? [prepared.target] : [])));
  const used = shards.filter(({ id, isPartial }) => !isPartial || switchedTo.has(id));
  if (used.length === 0)
    throw new KlusterError(
      'restore_time_unreachable',
      'the cluster was deleted before this time: choose an earlier one',
    );
  const added = used.filter(({ id }) => images.every(({ shard }) => shard !== id));
  if (added.length === 0) return used.flatMap(({ id }) => images.filter(({ shard }) => shard === id));
  const names = added.map(({ name }) => name).join(', ');
  const why = `the last backup before this time lacks ${names}, which was added after it: choose a time before that, or after the next backup`;
  throw new KlusterError('restore_time_unreachable', why);
}
