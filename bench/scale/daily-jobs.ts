import { ManagerClient } from '../../src/base/client/manager.ts';
import type { JsonObject } from '../../src/base/core/json.ts';
import { pause, until } from '../../src/base/core/timing.ts';
import { seal } from '../../src/base/core/trust/seal.ts';
import { type SqlSession, numberOf } from '../../src/base/engines/sql.ts';
import type { VaultAddress } from '../../src/base/vault/address.ts';

const storage = 'bench';
/** The jobs of earlier days have lower ids. */
const firstJob = 1_000_000;

async function runJob(client: ManagerClient, jobType: string, paras: JsonObject): Promise<void> {
  const answer = await client.submit({ job_type: jobType, paras, user_name: 'bench' });
  if (!('job_id' in answer)) throw new TypeError(`${jobType} is not a job`);
  await until(new AbortController().signal, 600_000, jobType, async () => {
    await pause(500);
    const { status, error } = await client.job(answer.job_id);
    if (error !== null) throw new Error(`${jobType} has failed: ${error.message}`);
    return status === 'done' || status;
  });
}

/** Without the job, for which each machine would have to test the storage. */
export async function addStorage(session: SqlSession, catalogKey: string, path: string): Promise<void> {
  const address: VaultAddress = { kind: 'directory', path };
  await session.query(`ALTER TABLE cluster_general_job_log AUTO_INCREMENT = ${String(firstJob)}`);
  const { insertId } = await session.execute("INSERT INTO backup_storage (name, stype) VALUES (?, 'LOCAL')", [
    storage,
  ]);
  await session.execute('INSERT INTO kluster_backup_storage VALUES (?, ?)', [
    insertId,
    seal(catalogKey, 'vault-address', JSON.stringify(address)),
  ]);
}

/** Backs one cluster up, with the real metadata server. The others get the records of 7 backups and of 89 days of jobs. */
export async function addHistory(session: SqlSession, url: string): Promise<void> {
  await runJob(new ManagerClient({ url }), 'manual_backup_cluster', { cluster_id: '1', urgent: '1' });
  const days = 'WITH RECURSIVE days (ago) AS (SELECT 0 UNION ALL SELECT ago + 1 FROM days WHERE ago < 88)';
  const [job, at] = ['(89 - ago) * 10000 + cluster.id', 'NOW() - INTERVAL ago DAY - INTERVAL 2 HOUR'];
  const statements = [
    `INSERT INTO kluster_jobs (job_id, job_type, phase, user_name, locks, sealed_paras, paras, notes, submitted_at, ended_at)
     ${days} SELECT ${job}, 'manual_backup_cluster', 'ended', 'bench', JSON_ARRAY(CONCAT('backup:', id)), '', '{}', '[]', ${at}, ${at}
       FROM days, db_clusters AS cluster`,
    `INSERT INTO kluster_backups (job_id, cluster_id, cluster_name, storage, taken_at, images)
     ${days} SELECT ${job}, cluster.id, cluster.name, storage, ${at},
            JSON_SET(images, '$[0].shardId', 2 * cluster.id - 1, '$[1].shardId', 2 * cluster.id)
       FROM days, db_clusters AS cluster, kluster_backups WHERE ago < 7 AND cluster.id > 1`,
  ];
  for (const statement of statements) await session.query(statement, { timeoutMs: 120_000 });
}

/** As many backups become due as in this part of a window of one hour. */
export async function makeBackupsDue(session: SqlSession, clusters: number, seconds: number): Promise<void> {
  await session.execute(
    "UPDATE kluster_backups SET images = JSON_SET(images, '$[0].takenAt', ?) WHERE cluster_id BETWEEN 2 AND ?",
    [new Date(Date.now() - 2 * 86_400_000).toISOString(), 1 + Math.ceil((clusters * seconds) / 3600)],
  );
}

export async function countBackups(session: SqlSession): Promise<number> {
  const [row = {}] = await session.rows('SELECT COUNT(*) AS count FROM kluster_backups WHERE job_id > ?', [
    firstJob,
  ]);
  return numberOf(row, 'count');
}
