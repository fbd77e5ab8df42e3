import { dateOf } from '../database/columns.ts';
import { firstRow, numberOf, textOf, type Sql } from '../database/sql.ts';
import { commitLogTable, definitionLogTable } from '../logs/cluster-logs.ts';
import type { EventJson } from '../../../base/core/api/event-json.ts';
import type { Topology } from '../../../base/core/api/replay-topology.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { quoteIdentifier } from '../../../base/engines/mysql/session/quote.ts';
import { parseEvent } from './installation-events.ts';

/** History of the shards of each cluster. A restore to a time before a shard was added needs it. */
export class TopologyLog {
  /**
   * Records the current shards of a cluster with the last entries of its logs. Call it after every change of
   * the set of shards. Has no effect if nothing has changed.
   * @throws KlusterError cluster_not_found
   */
  async record(sql: Sql, cluster: ClusterId): Promise<void> {
    const name = await firstRow(sql, 'SELECT name FROM db_clusters WHERE id = ?', [cluster], (row) =>
      textOf(row, 'name'),
    );
    if (name === undefined) {
      throw new KlusterError('cluster_not_found', `there is no cluster with id ${String(cluster)}`);
    }
    const ids = await sql.rows(
      'SELECT id FROM shards WHERE db_cluster_id = ? ORDER BY id',
      [cluster],
      (row) => String(numberOf(row, 'id')),
    );
    const last = await firstRow(
      sql,
      'SELECT shard_id FROM cluster_shard_topology WHERE cluster_id = ? ORDER BY id DESC LIMIT 1',
      [cluster],
      (row) => textOf(row, 'shard_id'),
    );
    if (last === ids.join(',')) return;
    await sql.execute(
      `INSERT INTO cluster_shard_topology (cluster_id, shard_id, max_commit_log_id, max_ddl_log_id)
       SELECT ?, ?, (SELECT COALESCE(MAX(id), 0) FROM ${quoteIdentifier(commitLogTable(name))}),
              (SELECT COALESCE(MAX(id), 0) FROM ${quoteIdentifier(definitionLogTable(name))})`,
      [cluster, ids.join(',')],
    );
  }
}

export interface TopologySnapshot {
  readonly at: Date;
  readonly topology: Topology;
}

/** Earlier states of the installation (kluster_topology_snapshots). */
export class TopologySnapshots {
  async add(sql: Sql, { at, topology }: TopologySnapshot): Promise<void> {
    await sql.execute(
      'INSERT IGNORE INTO kluster_topology_snapshots (at, topology) VALUES (?, COMPRESS(?))',
      [at, JSON.stringify(topology)],
    );
  }

  /** The newest one that is not newer than this moment. */
  latest(sql: Sql, moment: Date): Promise<TopologySnapshot | undefined> {
    return firstRow(
      sql,
      `SELECT at, CONVERT(UNCOMPRESS(topology) USING utf8mb4) AS topology FROM kluster_topology_snapshots
        WHERE at <= ? ORDER BY at DESC LIMIT 1`,
      [moment],
      (row) => ({
        at: dateOf(row, 'at'),
        // Not checked, because only `add` writes this column.
        topology: JSON.parse(textOf(row, 'topology')) as Topology,
      }),
    );
  }

  /** The moment from which on states are known; undefined: there is none yet. */
  begin(sql: Sql): Promise<Date | undefined> {
    return firstRow(sql, 'SELECT at FROM kluster_topology_snapshots ORDER BY at LIMIT 1', [], (row) =>
      dateOf(row, 'at'),
    );
  }

  /** What has changed the state between two moments, oldest first. */
  changes(sql: Sql, [from, to]: readonly [Date, Date]): Promise<readonly EventJson[]> {
    return sql.rows(
      `SELECT sequence, at, event FROM kluster_events
        WHERE at BETWEEN ? AND ? AND JSON_VALUE(event, '$.type') NOT IN ('job', 'step') ORDER BY sequence`,
      [from, to],
      parseEvent,
    );
  }

  /** Keeps the last one before that time, because the states after it begin with it. */
  async forget(sql: Sql, days: number): Promise<void> {
    await sql.execute(
      `DELETE FROM kluster_topology_snapshots
        WHERE at < (SELECT begin FROM (SELECT MAX(at) AS begin FROM kluster_topology_snapshots
                                        WHERE at < UTC_TIMESTAMP(3) - INTERVAL ROUND(? * 864e2) SECOND) AS kept)`,
      [String(days)],
    );
  }
}
