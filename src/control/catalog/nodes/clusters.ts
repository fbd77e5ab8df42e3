import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, type ClusterId } from '../../../base/core/ids.ts';
import { haModes, type Cluster, type HaMode } from '../../../base/core/model.ts';
import { closureColumns, closureJoin, closureOf } from '../closures.ts';
import type { ClusterLogs } from '../logs/cluster-logs.ts';
import type { ComputeAccess } from '../compute-access.ts';
import { memoText, parseMemo, type ClusterMemo } from './cluster-memo.ts';
import { dateOf, oneOf } from '../database/columns.ts';
import { clusterScope, passwordChangeScope } from '../trust/credentials.ts';
import type { MetadataDatabase } from '../database/database.ts';
import type { Ports } from './ports.ts';
import { nextNumber } from '../database/sequences.ts';
import { firstRow, givenIds, numberOf, textOf, textOrNull, type Sql, type SqlRow } from '../database/sql.ts';

export interface NewCluster {
  /** Result of `nextName`. */
  readonly name: string;
  readonly nickName: string;
  readonly haMode: HaMode;
}

const parseCluster = (row: SqlRow): Cluster => ({
  id: clusterId(numberOf(row, 'id')),
  name: textOf(row, 'name'),
  nickName: textOrNull(row, 'nick_name') ?? textOf(row, 'name'),
  haMode: oneOf(row, 'ha_mode', haModes),
  whenCreated: dateOf(row, 'when_created'),
  ...closureOf(row),
});

const selectClusters = `SELECT id, name, nick_name, ha_mode, when_created, ${closureColumns}
  FROM db_clusters ${closureJoin('db_clusters')}`;

/** Fixed values for columns that consoles show; Kluster does not use them. */
const owner = 'abc';
const business = 'kunlun';

/**
 * Deletes all rows of a cluster, in an order that foreign keys allow. Instances are deleted with their nodes.
 * Every statement has the cluster's id as its only parameter.
 */
const removals = [
  'DELETE FROM cluster_shard_topology WHERE cluster_id = ?',
  'DELETE FROM cluster_coldbackups WHERE cluster_id = ?',
  'DELETE FROM cluster_shard_backup_restore_log WHERE cluster_id = ?',
  'DELETE FROM cluster_logicalbackup_record WHERE cluster_id = ?',
  'DELETE FROM cluster_scheduler_jobs WHERE cluster_id = ?',
  "DELETE FROM kluster_imports WHERE cluster_id = ? AND ended_at IS NOT NULL AND workers = '[]'",
  "UPDATE cluster_rcr_infos SET status = 'deleted', update_ts = NOW() WHERE id IN (SELECT rcr_id FROM kluster_sides WHERE cluster_id = ?)",
  `UPDATE cluster_rcr_meta_sync SET meta_sync_state = 'deleted', update_ts = NOW()
    WHERE rcr_infos_id IN (SELECT rcr_id FROM kluster_sides WHERE cluster_id = ?)`,
  'UPDATE kluster_followers SET is_retired = 1 WHERE cluster_id = ?',
  'DELETE FROM kluster_sides WHERE cluster_id = ?',
  'DELETE FROM kluster_pair_invitations WHERE cluster_id = ?',
  'DELETE FROM cluster_alarm_info WHERE cluster_id = ?',
  'DELETE FROM rbr_consfailover WHERE cluster_id = ?',
  'DELETE FROM node_map_master WHERE cluster_id = ?',
  'DELETE FROM kluster_all_ddl_intents WHERE cluster_id = ?',
  'DELETE FROM kluster_all_ddl_progress WHERE cluster_id = ?',
  'DELETE FROM kluster_all_ddl_snapshots WHERE cluster_id = ?',
  'DELETE FROM kluster_all_members WHERE cluster_id = ?',
  'DELETE FROM kluster_all_lockers WHERE cluster_id = ?',
  'DELETE FROM kluster_all_lock_answers WHERE cluster_id = ?',
  'DELETE FROM kluster_all_shared_sequences WHERE cluster_id = ?',
  'DELETE FROM kluster_all_table_changes WHERE cluster_id = ?',
  'DELETE FROM kluster_all_move_requests WHERE cluster_id = ?',
  "DELETE FROM kluster_sequences WHERE name = (SELECT CONCAT('forgotten:', name) FROM db_clusters WHERE id = ?)",
  'DELETE FROM kluster_all_followed_moves WHERE cluster_id = ?',
  'DELETE FROM kluster_all_leases WHERE cluster_id = ?',
  'DELETE FROM kluster_all_turns WHERE cluster_id = ?',
  'DELETE FROM kluster_all_advisory_locks WHERE cluster_id = ?',
  'DELETE FROM kluster_all_notifications WHERE cluster_id = ?',
  'DELETE FROM kluster_all_waits WHERE cluster_id = ?',
  'DELETE FROM kluster_all_questions WHERE cluster_id = ?',
  'DELETE FROM kluster_all_statistics WHERE cluster_id = ?',
  'DELETE FROM kluster_all_table_counts WHERE cluster_id = ?',
  'DELETE FROM kluster_all_statement_slices WHERE cluster_id = ?',
  'DELETE FROM kluster_all_statement_texts WHERE cluster_id = ?',
  'DELETE FROM kluster_all_statement_examples WHERE cluster_id = ?',
  'DELETE FROM proxysql_nodes WHERE db_cluster_id = ?',
  'DELETE FROM shard_nodes WHERE db_cluster_id = ?',
  'DELETE FROM shards WHERE db_cluster_id = ?',
  'DELETE FROM comp_nodes WHERE db_cluster_id = ?',
  'DELETE FROM db_clusters WHERE id = ?',
] as const;

/** Database clusters with their rows and their two log tables. */
export class Clusters {
  private readonly database: MetadataDatabase;
  private readonly logs: ClusterLogs;
  private readonly access: ComputeAccess;
  private readonly ports: Ports;

  constructor(
    database: MetadataDatabase,
    parts: { readonly logs: ClusterLogs; readonly access: ComputeAccess; readonly ports: Ports },
  ) {
    this.database = database;
    this.logs = parts.logs;
    this.access = parts.access;
    this.ports = parts.ports;
  }

  /** A unique name: `cluster_<unix seconds>_<six digits>`. */
  async nextName(sql: Sql, now: Date = new Date()): Promise<string> {
    const number = await nextNumber(sql, 'cluster_name');
    const seconds = Math.floor(now.getTime() / 1000);
    return `cluster_${String(seconds)}_${String(number % 1_000_000).padStart(6, '0')}`;
  }

  /**
   * Creates the row and the log tables. A repeated call with the same name completes an interrupted one.
   * Consoles show the cluster as abnormal until `setMemo`.
   */
  async insert(cluster: NewCluster, signal?: AbortSignal): Promise<ClusterId> {
    const id = await this.database.write((sql) => this.insertRow(sql, cluster), signal);
    await this.logs.create(cluster.name, signal);
    return id;
  }

  /** Has no effect if there is no such cluster. Its engines must be removed before: see `removeRows`. */
  async removeByName(name: string, signal?: AbortSignal): Promise<void> {
    const known = await this.database.read((sql) => this.findByName(sql, name), signal);
    if (known !== undefined) await this.access.drop(known.id, signal);
    await this.logs.drop(name, signal);
    await this.database.write(async (sql) => {
      const cluster = await this.findByName(sql, name);
      if (cluster !== undefined) await this.removeRows(sql, cluster.id);
    }, signal);
  }

  find(sql: Sql, id: ClusterId): Promise<Cluster | undefined> {
    return firstRow(sql, `${selectClusters} WHERE id = ?`, [id], parseCluster);
  }

  listByIds(sql: Sql, ids: readonly ClusterId[]): Promise<readonly Cluster[]> {
    return sql.rows(`${selectClusters} WHERE id IN ${givenIds}`, [JSON.stringify(ids)], parseCluster);
  }

  findByName(sql: Sql, name: string): Promise<Cluster | undefined> {
    return firstRow(sql, `${selectClusters} WHERE name = ?`, [name], parseCluster);
  }

  /** Nick names need not be unique. */
  findByNickName(sql: Sql, nickName: string): Promise<readonly Cluster[]> {
    return sql.rows(`${selectClusters} WHERE nick_name = ? ORDER BY id`, [nickName], parseCluster);
  }

  /** By name or nick name, never by id; several if they have the same nick name. */
  async findCalled(sql: Sql, name: string): Promise<readonly Cluster[]> {
    const byName = await this.findByName(sql, name);
    return byName === undefined ? this.findByNickName(sql, name) : [byName];
  }

  list(sql: Sql): Promise<readonly Cluster[]> {
    return sql.rows(`${selectClusters} ORDER BY id`, [], parseCluster);
  }

  /** @throws KlusterError cluster_not_found */
  async rename(sql: Sql, id: ClusterId, nickName: string): Promise<void> {
    const { affectedRows } = await sql.execute('UPDATE db_clusters SET nick_name = ? WHERE id = ?', [
      nickName,
      id,
    ]);
    if (affectedRows === 0) throw notFound(id);
  }

  /**
   * Stores the memo without passwords.
   * @throws KlusterError cluster_not_found
   */
  async setMemo(sql: Sql, id: ClusterId, memo: ClusterMemo): Promise<void> {
    const { affectedRows } = await sql.execute('UPDATE db_clusters SET memo = ? WHERE id = ?', [
      memoText(memo),
      id,
    ]);
    if (affectedRows === 0) throw notFound(id);
  }

  /**
   * Replaces some keys, e.g. after nodes were added.
   * @throws KlusterError cluster_not_found, also if the cluster has no memo
   */
  async changeMemo(sql: Sql, id: ClusterId, changes: Readonly<Record<string, string>>): Promise<void> {
    const memo = await firstRow(sql, 'SELECT memo FROM db_clusters WHERE id = ? FOR UPDATE', [id], memoOf);
    if (memo === undefined) throw notFound(id);
    await sql.execute('UPDATE db_clusters SET memo = ? WHERE id = ?', [
      memoText({ ...memo, ...changes }),
      id,
    ]);
  }

  /** Undefined if the cluster is incomplete or does not exist. */
  memo(sql: Sql, id: ClusterId): Promise<Readonly<Record<string, string>> | undefined> {
    return firstRow(sql, 'SELECT memo FROM db_clusters WHERE id = ?', [id], memoOf);
  }

  private async insertRow(sql: Sql, cluster: NewCluster): Promise<ClusterId> {
    const { name, nickName, haMode } = cluster;
    const existing = await this.findByName(sql, name);
    if (existing !== undefined) return existing.id;
    const { insertId } = await sql.execute(
      `INSERT INTO db_clusters (name, nick_name, owner, ddl_log_tblname, business, ha_mode)
       VALUES (?, ?, ?, ?, ?, ?)`,
      [name, nickName, owner, `ddl_ops_log_${name}`, business, haMode],
    );
    return clusterId(insertId);
  }

  /** The ports of instances on unreachable machines stay reserved until the instances are removed. */
  private async removeRows(sql: Sql, id: ClusterId): Promise<void> {
    const owners = await sql.rows(
      `SELECT ports.owner FROM kluster_ports AS ports
         JOIN kluster_instances AS instance ON instance.instance_id = ports.owner
         LEFT JOIN shard_nodes AS storage ON storage.id = instance.shard_node_id
         LEFT JOIN comp_nodes AS compute ON compute.id = instance.comp_node_id
        WHERE COALESCE(storage.db_cluster_id, compute.db_cluster_id) = ?
          AND ports.owner NOT IN (SELECT instance_id FROM kluster_pending_removals)`,
      [id],
      (row) => textOf(row, 'owner'),
    );
    for (const owner of owners) await this.ports.release(sql, owner);
    await sql.execute('DELETE FROM kluster_credentials WHERE scope IN (?, ?)', [
      clusterScope(id),
      passwordChangeScope(id),
    ]);
    for (const statement of removals) await sql.execute(statement, [id]);
  }
}

function memoOf(row: SqlRow): Readonly<Record<string, string>> | undefined {
  const text = textOrNull(row, 'memo');
  return text === null || text === '' ? undefined : parseMemo(text);
}

function notFound(id: ClusterId): KlusterError {
  return new KlusterError('cluster_not_found', `there is no cluster with id ${String(id)}`);
}
