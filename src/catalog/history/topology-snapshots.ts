import type { EventJson } from '../../core/api/event-json.ts';
import type { Topology } from '../../core/api/replay-topology.ts';
import { dateOf } from '../database/columns.ts';
import { parseEvent } from './installation-events.ts';
import { firstRow, textOf, type Sql } from '../database/sql.ts';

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
                                        WHERE at < UTC_TIMESTAMP(3) - INTERVAL ? DAY) AS kept)`,
      [String(days)],
    );
  }
}
