import type { EventBodyJson, EventJson } from '../../../base/core/api/event-json.ts';
import { dateOf } from '../database/columns.ts';
import { firstRow, numberOf, textOf, type Sql, type SqlRow } from '../database/sql.ts';

export interface EventFilter {
  readonly limit: number;
  /** Only events with a smaller number. */
  readonly before?: number;
  readonly cluster?: number;
  readonly types?: readonly string[];
  /** Only events that concern some of these clusters, and no others. */
  readonly clusters?: readonly number[];
}

export const parseEvent = (row: SqlRow): EventJson => ({
  // Not checked, because only `add` writes this column.
  ...(JSON.parse(textOf(row, 'event')) as EventBodyJson),
  sequence: numberOf(row, 'sequence'),
  at: dateOf(row, 'at').toISOString(),
});

/** Events of the whole installation (kluster_events). */
export class InstallationEvents {
  /** Number of the newest event; 0: none yet. */
  async newest(sql: Sql): Promise<number> {
    const newest = await firstRow(
      sql,
      'SELECT COALESCE(MAX(sequence), 0) AS newest FROM kluster_events',
      [],
      (row) => numberOf(row, 'newest'),
    );
    return newest ?? 0;
  }

  /** Can be repeated without creating duplicates. */
  async add(sql: Sql, events: readonly EventJson[]): Promise<void> {
    const rows = events.map(({ sequence, at, ...event }) => ({
      sequence,
      at: at.replace('T', ' ').replace('Z', ''),
      cluster: event.cluster_id,
      event: JSON.stringify(event),
    }));
    await sql.execute(
      `INSERT IGNORE INTO kluster_events (sequence, at, cluster_id, event)
       SELECT given.* FROM JSON_TABLE(?, '$[*]' COLUMNS (
         sequence BIGINT PATH '$.sequence', at DATETIME(3) PATH '$.at',
         cluster INT PATH '$.cluster' NULL ON EMPTY, event LONGTEXT PATH '$.event')) AS given`,
      [JSON.stringify(rows)],
    );
  }

  /** Oldest first. */
  async after(
    sql: Sql,
    { after, limit }: { readonly after: number; readonly limit: number },
  ): Promise<readonly EventJson[]> {
    return sql.rows(
      'SELECT sequence, at, event FROM kluster_events WHERE sequence > ? ORDER BY sequence LIMIT ?',
      [String(after), String(limit)],
      parseEvent,
    );
  }

  /** Newest first. */
  async list(
    sql: Sql,
    { limit, before, cluster, types, clusters }: EventFilter,
  ): Promise<readonly EventJson[]> {
    const wanted = [before, cluster].map((value) => (value === undefined ? null : String(value)));
    return sql.rows(
      `SELECT sequence, at, event FROM kluster_events
        WHERE (? IS NULL OR sequence < ?) AND (? IS NULL OR cluster_id = ?)
          AND (? IS NULL OR JSON_CONTAINS(?, JSON_EXTRACT(event, '$.type')))
          AND (? IS NULL OR JSON_CONTAINS(?, COALESCE(JSON_EXTRACT(event, '$.clusters'), CAST(cluster_id AS JSON))))
        ORDER BY sequence DESC LIMIT ?`,
      [
        ...wanted.flatMap((value) => [value, value]),
        ...(types === undefined ? [null, '[]'] : ['given', JSON.stringify(types)]),
        ...(clusters === undefined ? [null, '[]'] : ['given', JSON.stringify(clusters)]),
        String(limit),
      ],
      parseEvent,
    );
  }

  /**
   * Deletes old events, at most `limit`. The end of a cluster is kept: its jobs need the name.
   * @returns the number of deleted events
   */
  async forget(
    sql: Sql,
    { days, limit }: { readonly days: number; readonly limit: number },
  ): Promise<number> {
    const { affectedRows } = await sql.execute(
      `DELETE FROM kluster_events
        WHERE at < UTC_TIMESTAMP(3) - INTERVAL ROUND(? * 864e2) SECOND AND NOT JSON_VALUE(event, '$.change') <=> 'gone'
          AND sequence < ? ORDER BY sequence LIMIT ?`,
      // The next leader continues with the number of the newest event.
      [String(days), await this.newest(sql), String(limit)],
    );
    return affectedRows;
  }
}
