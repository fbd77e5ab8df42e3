import { jobId, type JobId } from '../../base/core/ids.ts';
import type { Fleet } from '../../base/core/metadata-size.ts';
import type { MachineType } from '../../base/core/model.ts';
import { listOf, oneOf, dateOf } from './database/columns.ts';
import { machineTypes } from './nodes/machines.ts';
import { firstRow, numberOf, textOf, textOrNull, type Sql } from './database/sql.ts';

/** Queries for the consistency check of the catalog: they read rows that could contradict each other. */

/** The epoch of the current term. */
export function newestEpoch(sql: Sql): Promise<number | undefined> {
  return firstRow(sql, 'SELECT epoch FROM kluster_leadership', [], (row) => numberOf(row, 'epoch'));
}

export interface PublicPorts {
  readonly hostaddr: string;
  readonly machineType: MachineType;
  readonly used: readonly string[];
  readonly installing: readonly string[];
}

/** The public port columns of each machine, which must match the reservations. */
export function publicPorts(sql: Sql): Promise<readonly PublicPorts[]> {
  return sql.rows(
    `SELECT hostaddr, machine_type, used_port, installing_port FROM server_nodes
      WHERE machine_type IS NOT NULL`,
    [],
    (row) => ({
      hostaddr: textOf(row, 'hostaddr'),
      machineType: oneOf(row, 'machine_type', machineTypes),
      used: listOf(row, 'used_port'),
      installing: listOf(row, 'installing_port'),
    }),
  );
}

/** A row of node_map_master, with both nodes as `ip_port`. Rows of the metadata cluster are left out. */
export interface NodeMapRow {
  readonly clusterId: number;
  readonly node: string;
  readonly master: string;
}

export function nodeMapRows(sql: Sql): Promise<readonly NodeMapRow[]> {
  return sql.rows('SELECT cluster_id, node_host, master_host FROM node_map_master', [], (row) => ({
    clusterId: numberOf(row, 'cluster_id'),
    node: textOf(row, 'node_host'),
    master: textOf(row, 'master_host'),
  }));
}

export interface ShardColumns {
  readonly id: number;
  readonly recordedNodes: number;
  readonly degraded: boolean;
}

export function shardColumns(sql: Sql): Promise<readonly ShardColumns[]> {
  return sql.rows('SELECT id, num_nodes, degrade_run_state FROM shards', [], (row) => ({
    id: numberOf(row, 'id'),
    recordedNodes: numberOf(row, 'num_nodes'),
    degraded: textOf(row, 'degrade_run_state') === 'ON',
  }));
}

/** Clusters whose create_cluster job is complete. */
export function completeClusters(sql: Sql): Promise<readonly number[]> {
  return sql.rows("SELECT id FROM db_clusters WHERE COALESCE(memo, '') <> ''", [], (row) =>
    numberOf(row, 'id'),
  );
}

export interface ClusterRow {
  readonly table: string;
  readonly clusterId: number;
}

/** The cluster ids in tables without a foreign key to db_clusters. */
export function clusterRows(sql: Sql): Promise<readonly ClusterRow[]> {
  return sql.rows(
    `SELECT DISTINCT 'cluster_shard_topology' AS table_name, cluster_id FROM cluster_shard_topology
      UNION SELECT DISTINCT 'node_map_master', cluster_id FROM node_map_master WHERE cluster_id > 0
      UNION SELECT DISTINCT 'rbr_consfailover', cluster_id FROM rbr_consfailover WHERE cluster_id > 0
      UNION SELECT DISTINCT 'kluster_credentials', CAST(SUBSTRING_INDEX(scope, ':', -1) AS UNSIGNED)
       FROM kluster_credentials WHERE scope LIKE 'cluster:%'`,
    [],
    (row) => ({ table: textOf(row, 'table_name'), clusterId: numberOf(row, 'cluster_id') }),
  );
}

export interface LogTable {
  readonly name: string;
  readonly partitions: readonly string[];
}

/** The log tables of all clusters, with their partitions. */
export async function logTables(sql: Sql): Promise<readonly LogTable[]> {
  const rows = await sql.rows(
    String.raw`SELECT t.TABLE_NAME AS name, p.PARTITION_NAME AS part
       FROM information_schema.TABLES AS t
       LEFT JOIN information_schema.PARTITIONS AS p
         ON p.TABLE_SCHEMA = t.TABLE_SCHEMA AND p.TABLE_NAME = t.TABLE_NAME
      WHERE t.TABLE_SCHEMA = DATABASE()
        AND (t.TABLE_NAME LIKE 'commit\_log\_cluster\_%' OR t.TABLE_NAME LIKE 'ddl\_ops\_log\_cluster\_%')`,
    [],
    (row) => ({ name: textOf(row, 'name'), part: textOrNull(row, 'part') }),
  );
  const tables = new Map<string, string[]>();
  for (const { name, part } of rows) {
    const parts = tables.get(name) ?? [];
    tables.set(name, part === null ? parts : [...parts, part]);
  }
  return [...tables].map(([name, partitions]) => ({ name, partitions }));
}

export interface UnfinishedJob {
  readonly id: JobId;
  readonly jobType: string;
  readonly phase: string;
  readonly locks: readonly string[];
  /** Those that its parameters name. */
  readonly clusters: readonly number[];
  /** Seconds since the last activity. */
  readonly quietSeconds: number;
}

const numbersIn = (text: string, pattern: RegExp): readonly number[] =>
  Array.from(text.matchAll(pattern), ([digits]) => Number(digits));

export function unfinishedJobs(sql: Sql): Promise<readonly UnfinishedJob[]> {
  return sql.rows(
    `SELECT job.job_id, job.job_type, job.phase, job.locks, COALESCE(job.clusters, '[]') AS clusters,
            TIMESTAMPDIFF(SECOND, COALESCE((SELECT MAX(event.at) FROM kluster_job_events AS event
               WHERE event.job_id = job.job_id), job.submitted_at), UTC_TIMESTAMP(3)) AS quiet
       FROM kluster_jobs AS job WHERE job.phase <> 'ended' ORDER BY job.job_id`,
    [],
    (row) => ({
      id: jobId(numberOf(row, 'job_id')),
      jobType: textOf(row, 'job_type'),
      phase: textOf(row, 'phase'),
      locks: (JSON.parse(textOf(row, 'locks')) as readonly unknown[]).map(String),
      clusters: numbersIn(textOf(row, 'clusters'), /-?\d+/g),
      quietSeconds: numberOf(row, 'quiet'),
    }),
  );
}

/** The unfinished jobs that have started, with the clusters that their parameters or locks name. */
export function begunJobs(sql: Sql) {
  return sql.rows(
    `SELECT job_id, job_type, started_at, locks, COALESCE(clusters, '[]') AS clusters FROM kluster_jobs
      WHERE phase IN ('forward', 'undoing') AND started_at IS NOT NULL`,
    [],
    (row) => ({
      id: jobId(numberOf(row, 'job_id')),
      jobType: textOf(row, 'job_type'),
      startedAt: dateOf(row, 'started_at'),
      clusters: [
        ...numbersIn(textOf(row, 'clusters'), /-?\d+/g),
        ...numbersIn(textOf(row, 'locks'), /(?<="cluster:)-?\d+/g),
      ],
    }),
  );
}

export interface JobDifference {
  readonly id: JobId;
  readonly status: string;
  readonly phase: string;
}

/** Jobs whose public status differs from the engine's status. */
export function jobDifferences(sql: Sql): Promise<readonly JobDifference[]> {
  return sql.rows(
    `SELECT job.job_id, public.status, job.phase
       FROM kluster_jobs AS job JOIN cluster_general_job_log AS public ON public.id = job.job_id
      WHERE (job.phase = 'ended') <> (public.status IN ('done', 'failed'))`,
    [],
    (row) => ({
      id: jobId(numberOf(row, 'job_id')),
      status: textOf(row, 'status'),
      phase: textOf(row, 'phase'),
    }),
  );
}

export interface DeadLock {
  readonly lock: string;
  readonly id: JobId;
}

/** Locks of jobs that have ended or do not exist. */
export function deadLocks(sql: Sql): Promise<readonly DeadLock[]> {
  return sql.rows(
    `SELECT held.lock_name, held.job_id
       FROM kluster_job_locks AS held LEFT JOIN kluster_jobs AS job ON job.job_id = held.job_id
      WHERE job.job_id IS NULL OR job.phase = 'ended'`,
    [],
    (row) => ({ lock: textOf(row, 'lock_name'), id: jobId(numberOf(row, 'job_id')) }),
  );
}

export async function fleetSize(sql: Sql): Promise<Fleet> {
  const [row = {}] = await sql.rows(
    `SELECT (SELECT COUNT(*) FROM db_clusters) AS clusters,
            COALESCE(SUM(clustered_index_size + sum_of_other_index_sizes), 0) * @@innodb_page_size DIV 1048576 AS data_mb
       FROM mysql.innodb_table_stats WHERE database_name = DATABASE()`,
    [],
    (found) => found,
  );
  return { clusters: numberOf(row, 'clusters'), dataMb: numberOf(row, 'data_mb') };
}
