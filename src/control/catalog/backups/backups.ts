import Type, { type Static } from 'typebox';
import { Compile } from 'typebox/compile';
import Value from 'typebox/value';
import { BackupImage, shardImages } from '../../../base/core/backups/description.ts';
import type { BackupSeries } from '../../../base/core/backups/folders.ts';
import { shownBackupJobs } from '../../../base/core/backups/shown-jobs.ts';
import { clusterId, jobId, type ClusterId, type JobId } from '../../../base/core/ids.ts';
import { dateOf } from '../database/columns.ts';
import { unfinishedRequests } from '../jobs.ts';
import { firstRow, numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

/** Result of a test restore. */
const Trial = Type.Object({
  /** Why the backup cannot be restored; empty if it can. */
  error: Type.String(),
  /** Duration of the test restore. */
  seconds: Type.Number(),
});
export type Trial = Static<typeof Trial>;

export interface Backup extends BackupSeries {
  /** The job that made or imported the backup. */
  readonly job: JobId;
  readonly clusterId: ClusterId;
  readonly nickName: string;
  readonly isEncrypted: boolean;
  /** Id of the cluster in the installation that made an imported backup; null for own backups. */
  readonly importedId: number | null;
  /** Name of the backup storage. */
  readonly storage: string;
  readonly takenAt: Date;
  readonly images: readonly BackupImage[];
  /** Null if there was no test restore yet. */
  readonly trial: (Trial & { readonly at: Date }) | null;
}

const parseTrial = (row: SqlRow): Backup['trial'] => {
  const text = textOrNull(row, 'trial');
  return text === null ? null : { ...Value.Parse(Trial, JSON.parse(text)), at: dateOf(row, 'tried_at') };
};

const parseBackup = (row: SqlRow): Backup => ({
  job: jobId(numberOf(row, 'job_id')),
  clusterId: clusterId(numberOf(row, 'cluster_id')),
  clusterName: textOf(row, 'cluster_name'),
  nickName: textOf(row, 'nick_name'),
  series: textOf(row, 'series'),
  isEncrypted: numberOf(row, 'is_encrypted') === 1,
  importedId: textOrNull(row, 'imported_id') === null ? null : numberOf(row, 'imported_id'),
  storage: textOf(row, 'storage'),
  takenAt: dateOf(row, 'taken_at'),
  images: imagesOf(row),
  trial: parseTrial(row),
});

const imageList = Compile(Type.Array(BackupImage));

function imagesOf(row: SqlRow): readonly BackupImage[] {
  return imageList.Parse(JSON.parse(textOf(row, 'images')));
}

/** The last backup job of each cluster. Jobs from before the newest backups of all clusters are not read: there are many. */
const attempts = `
  SELECT CAST(SUBSTRING_INDEX(locks ->> '$[0]', ':', -1) AS SIGNED) AS cluster_id,
         MAX(IF(phase = 'ended', submitted_at, UTC_TIMESTAMP(3))) AS attempted_at
    FROM kluster_jobs
   WHERE job_type = 'manual_backup_cluster' AND job_id >= (SELECT MIN(job_id) FROM (
           SELECT MAX(job_id) AS job_id FROM kluster_backups JOIN db_clusters ON id = cluster_id GROUP BY cluster_id
           UNION ALL SELECT MIN(job_id) FROM kluster_jobs WHERE phase <> 'ended') AS firsts)
   GROUP BY 1`;

/** The oldest image counts, because a table move stores a single shard again. That of the metadata may be shared. */
const oldestOf = (images: readonly BackupImage[]): Date =>
  new Date(Math.min(...shardImages({ images }).map(({ takenAt }) => Date.parse(takenAt))));

const select = `SELECT job_id, cluster_id, cluster_name, nick_name, storage, taken_at, series, is_encrypted, imported_id, images,
                       tried_at, trial
                  FROM kluster_backups`;

/** A cluster with a daily backup. */
export interface ScheduledCluster extends BackupSeries {
  readonly id: ClusterId;
  readonly isEncrypted: boolean;
  /** Storage of its newest backup. */
  readonly storage: string;
  /** Time of the backup: `HH:MM:SS-HH:MM:SS`. */
  readonly period: string;
  /** Time of the oldest image of a shard in the newest backup. */
  readonly backedUpAt: Date;
  /** Whether applications use a shard that was added after the newest backup. */
  readonly lacksShard: boolean;
  /** Test restore of the newest backup. */
  readonly trial: Backup['trial'];
  /** How many of its backups have failed their test since one has passed it. */
  readonly failedTrials: number;
  /** When a test restore succeeded last, also of an older backup; null if none did. */
  readonly verifiedAt: Date | null;
  /** Time of the last request for a backup; null if it was long ago. */
  readonly attemptedAt: Date | null;
}

/** Why the present state of a cluster cannot be restored, as far as the catalog knows; empty without a known reason. */
export function whyNotRestorable({
  trial,
  lacksShard,
}: Pick<ScheduledCluster, 'trial' | 'lacksShard'>): string {
  if (trial !== null && trial.error !== '') return trial.error;
  return lacksShard
    ? 'the times since a shard was added cannot be restored, because the backup lacks this shard'
    : '';
}

/** Complete backups of clusters, including deleted clusters. */
export class Backups {
  /** Adds a backup, also to the table from which consoles list backups. Can be repeated for the same job. */
  async insert(sql: Sql, backup: Backup): Promise<void> {
    const { job, clusterId: cluster, clusterName, nickName, storage, takenAt, series, images } = backup;
    const { affectedRows } = await sql.execute(
      `INSERT IGNORE INTO kluster_backups
         (job_id, cluster_id, cluster_name, nick_name, storage, taken_at, series, is_encrypted, imported_id, images)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
      [
        job,
        cluster,
        clusterName,
        nickName,
        storage,
        takenAt,
        series,
        backup.isEncrypted ? 1 : 0,
        backup.importedId,
        JSON.stringify(images),
      ],
    );
    if (affectedRows === 0 || backup.importedId !== null) return;
    for (const image of images) await showImage(sql, backup, image);
  }

  /** Backups of one cluster or of all, newest first. */
  list(sql: Sql, cluster?: number): Promise<readonly Backup[]> {
    return sql.rows(
      `${select} WHERE ? IS NULL OR cluster_id = ? ORDER BY taken_at DESC`,
      [cluster ?? null, cluster ?? null],
      parseBackup,
    );
  }

  /** Backups of the clusters with this name, also imported ones, newest first. */
  named(sql: Sql, clusterName: string): Promise<readonly Backup[]> {
    return sql.rows(`${select} WHERE cluster_name = ? ORDER BY taken_at DESC`, [clusterName], parseBackup);
  }

  /** The times of the test restores that have failed. */
  failedTrials(sql: Sql): Promise<readonly Date[]> {
    return sql.rows("SELECT tried_at FROM kluster_backups WHERE trial ->> '$.error' <> ''", [], (row) =>
      dateOf(row, 'tried_at'),
    );
  }

  /** Names of the clusters with a backup in this storage. */
  clustersIn(sql: Sql, storage: string): Promise<readonly string[]> {
    return sql.rows(
      'SELECT DISTINCT cluster_name FROM kluster_backups WHERE storage = ? ORDER BY cluster_name',
      [storage],
      (row) => textOf(row, 'cluster_name'),
    );
  }

  /** Consoles read the time from each shard and compute node; it is the same for the whole cluster. */
  async setPeriod(sql: Sql, cluster: ClusterId, period: string): Promise<void> {
    await sql.execute('UPDATE shards SET coldbackup_period = ? WHERE db_cluster_id = ?', [period, cluster]);
    await sql.execute('UPDATE comp_nodes SET coldbackup_period = ? WHERE db_cluster_id = ?', [
      period,
      cluster,
    ]);
  }

  /** The times that the shards of a cluster have. Its backups begin in the first one. */
  periods(sql: Sql, cluster: ClusterId): Promise<readonly string[]> {
    return sql.rows(
      'SELECT DISTINCT coldbackup_period FROM shards WHERE db_cluster_id = ? ORDER BY 1',
      [cluster],
      (row) => textOf(row, 'coldbackup_period'),
    );
  }

  /** Existing clusters with at least one backup. One that has not ended counts as attempted now, so no second one is due. */
  scheduled(sql: Sql): Promise<readonly ScheduledCluster[]> {
    return sql.rows(
      `SELECT newest.cluster_id, newest.cluster_name, newest.series, newest.is_encrypted, newest.storage,
              newest.trial, newest.tried_at, newest.images,
              (SELECT MAX(good.tried_at) FROM kluster_backups AS good
                WHERE good.cluster_id = newest.cluster_id AND JSON_VALUE(good.trial, '$.error') = '') AS verified_at,
              (SELECT COUNT(*) FROM kluster_backups AS bad
                WHERE bad.cluster_id = newest.cluster_id AND JSON_VALUE(bad.trial, '$.error') <> ''
                  AND (verified_at IS NULL OR bad.tried_at > verified_at)) AS failed_trials,
              (SELECT MIN(coldbackup_period) FROM shards WHERE db_cluster_id = newest.cluster_id) AS period,
              attempt.attempted_at,
              EXISTS (SELECT 1 FROM shards WHERE shards.db_cluster_id = newest.cluster_id
                         AND shards.id NOT IN (SELECT shard_id FROM kluster_mirrors_only)
                         AND NOT JSON_CONTAINS(newest.images, JSON_OBJECT('shardId', shards.id))) AS lacks_shard
         FROM kluster_backups AS newest JOIN db_clusters ON db_clusters.id = newest.cluster_id
              LEFT JOIN (${attempts}) AS attempt ON attempt.cluster_id = newest.cluster_id
        WHERE newest.job_id = (SELECT other.job_id FROM kluster_backups AS other
                                WHERE other.cluster_id = newest.cluster_id ORDER BY other.taken_at DESC LIMIT 1)`,
      [],
      (row) => ({
        id: clusterId(numberOf(row, 'cluster_id')),
        clusterName: textOf(row, 'cluster_name'),
        series: textOf(row, 'series'),
        isEncrypted: numberOf(row, 'is_encrypted') === 1,
        storage: textOf(row, 'storage'),
        period: textOf(row, 'period'),
        backedUpAt: oldestOf(imagesOf(row)),
        lacksShard: numberOf(row, 'lacks_shard') === 1,
        trial: parseTrial(row),
        failedTrials: numberOf(row, 'failed_trials'),
        verifiedAt: textOrNull(row, 'verified_at') === null ? null : dateOf(row, 'verified_at'),
        attemptedAt: textOrNull(row, 'attempted_at') === null ? null : dateOf(row, 'attempted_at'),
      }),
    );
  }

  /** An id for a cluster of another installation. No cluster of this installation will get the same id. */
  async importedCluster(sql: Sql, clusterName: string): Promise<ClusterId> {
    const known = await firstRow(
      sql,
      'SELECT cluster_id FROM kluster_backups WHERE cluster_name = ? AND imported_id IS NOT NULL LIMIT 1',
      [clusterName],
      (row) => clusterId(numberOf(row, 'cluster_id')),
    );
    if (known !== undefined) return known;
    const { insertId } = await sql.execute(
      "INSERT INTO db_clusters (name, owner, ddl_log_tblname, business, ha_mode) VALUES (?, '', '', '', 'no_rep')",
      [`imported ${clusterName}`],
    );
    await sql.execute('DELETE FROM db_clusters WHERE id = ?', [insertId]);
    return clusterId(insertId);
  }

  /** Metadata images that any backup needs, also one that still stores its shards. */
  async metadataImages(sql: Sql): Promise<readonly string[]> {
    const chosen = await sql.rows(
      `SELECT JSON_VALUE(step.output, '$.id') AS id FROM kluster_jobs AS job JOIN kluster_job_steps AS step USING (job_id)
        WHERE job.phase = 'forward' AND step.path = 'manual_backup_cluster/store/metadata' AND step.state = 'done'`,
      [],
      (row) => textOf(row, 'id'),
    );
    const recorded = await sql.rows(
      `SELECT DISTINCT one.image FROM kluster_backups, JSON_TABLE(images, '$[*]' COLUMNS (
         shard BIGINT PATH '$.shardId', image VARCHAR(255) PATH '$.image')) AS one WHERE one.shard = 0`,
      [],
      (row) => textOf(row, 'image'),
    );
    return [...new Set([...chosen, ...recorded])];
  }

  /** Ids of the clusters whose backups a job is restoring or will restore. */
  async beingRestored(sql: Sql): Promise<ReadonlySet<number>> {
    const jobs = [
      ...(await unfinishedRequests(sql, 'cluster_restore')),
      ...(await unfinishedRequests(sql, 'logical_restore')),
    ];
    return new Set(jobs.map(({ paras }) => Number(paras['src_cluster_id'])));
  }

  async remove(sql: Sql, { job, clusterId: cluster, takenAt }: Backup): Promise<void> {
    await sql.execute('DELETE FROM kluster_backups WHERE job_id = ? AND cluster_id = ? AND taken_at = ?', [
      job,
      cluster,
      takenAt,
    ]);
  }

  /** Ids of clusters with a test restore that is running, or was requested in the last `hours` and since their newest backup. */
  async trialsSince(sql: Sql, hours: number): Promise<ReadonlySet<number>> {
    const ids = await sql.rows(
      `SELECT id FROM (SELECT CAST(JSON_VALUE(paras, '$.cluster_id') AS UNSIGNED) AS id, phase, submitted_at
                         FROM kluster_jobs WHERE job_type = 'verify_backup') AS trial
        WHERE phase <> 'ended' OR submitted_at > UTC_TIMESTAMP(3) - INTERVAL ? HOUR
          AND NOT EXISTS (SELECT 1 FROM kluster_backups AS backup JOIN kluster_jobs AS maker USING (job_id)
                           WHERE backup.cluster_id = trial.id AND maker.ended_at > trial.submitted_at)`,
      [hours],
      (row) => numberOf(row, 'id'),
    );
    return new Set(ids);
  }

  async setTrial(sql: Sql, { job, clusterId: cluster, takenAt }: Backup, trial: Trial): Promise<void> {
    await sql.execute(
      `UPDATE kluster_backups SET tried_at = UTC_TIMESTAMP(6), trial = ?
        WHERE job_id = ? AND cluster_id = ? AND taken_at = ?`,
      [JSON.stringify(trial), job, cluster, takenAt],
    );
  }
}

/** Writes the memo in the format that consoles read: `response_array[0].info.info`. */
async function showImage(sql: Sql, backup: Backup, image: BackupImage): Promise<void> {
  const address = `${image.folder}/images/${image.image}`;
  const memo = { error_code: '0', response_array: [{ info: { status: 'success', info: address } }] };
  // The metadata image has the data of the compute nodes: definitions and sequences.
  const type = image.shardId === 0 ? 'compute' : 'storage';
  await sql.execute(
    `INSERT INTO cluster_coldbackups
       (storage_id, cluster_id, shard_id, backup_type, status, start_ts, end_ts, memo, backup_addr)
     SELECT COALESCE((SELECT id FROM backup_storage WHERE name = ?), 0), ?, ?, ?, 'done', log.when_started,
            UTC_TIMESTAMP(6), ?, ?
       FROM (SELECT 1) AS one_row LEFT JOIN cluster_general_job_log AS log ON log.id = ?`,
    [backup.storage, backup.clusterId, image.shardId, type, JSON.stringify(memo), address, backup.job],
  );
  const paras = { cluster_id: String(backup.clusterId), shard_id: String(image.shardId) };
  const request = { job_type: shownBackupJobs[type], paras };
  await sql.execute(
    `INSERT INTO cluster_general_job_log
       (related_id, job_type, status, memo, when_started, when_ended, job_info, user_name)
     SELECT id, ?, 'done', ?, when_started, UTC_TIMESTAMP(6), ?, 'internal_user'
       FROM cluster_general_job_log WHERE id = ?`,
    [request.job_type, JSON.stringify(memo), JSON.stringify(request), backup.job],
  );
}
