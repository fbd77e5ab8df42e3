import Type, { type Static } from 'typebox';
import { Value } from 'typebox/value';
import { DefinitionSnapshot, SnapshotItem } from '../../../base/core/definition-snapshot.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import { numberOf, textOf, type SqlSession } from '../../../base/engines/sql.ts';
import type { Sql } from '../database/sql.ts';

/** `entry`: the last one of the DDL log that the snapshot replaces. */
export const StoredSnapshot = Type.Object({ entry: Type.Integer(), ...DefinitionSnapshot.properties });
export type StoredSnapshot = Static<typeof StoredSnapshot>;

interface Writing {
  execute(text: string, parameters: readonly (string | number)[]): Promise<unknown>;
}

const former = (which: 'MIN' | 'MAX'): string => `(SELECT kept FROM (
  SELECT COALESCE(${which}(entry_id), 0) AS kept FROM kluster_all_ddl_snapshots WHERE cluster_id = ? AND entry_id < ?) AS former)`;

/**
 * In a transaction. Keeps the snapshot before it, which a compute node may be loading, and the oldest, which waits to replace
 * the beginning of the log.
 * @param beginsAfter the last entry that a node may have applied before the snapshot
 */
export async function storeSnapshot(
  sql: Writing,
  cluster: ClusterId,
  snapshot: StoredSnapshot,
  beginsAfter = 0,
): Promise<void> {
  const { entry, postgresMajor, extensionMinor, parts } = snapshot;
  await sql.execute(
    `DELETE FROM kluster_all_ddl_snapshots WHERE cluster_id = ? AND entry_id <> ${former('MAX')} AND entry_id <> ${former('MIN')}`,
    [cluster, cluster, entry, cluster, entry],
  );
  let last = 0;
  for (const { database, items } of parts) {
    last += items.length;
    await sql.execute(
      `INSERT INTO kluster_all_ddl_snapshots (cluster_id, entry_id, last_item, db_name, begins_after, postgres_major, extension_minor, items)
       VALUES (?, ?, ?, ?, ?, ?, ?, COMPRESS(?))`,
      [cluster, entry, last, database, beginsAfter, postgresMajor, extensionMinor, JSON.stringify(items)],
    );
  }
}

/** The entry of the newest snapshot; 0: there is none. */
export async function newestSnapshot(sql: Sql, cluster: ClusterId): Promise<number> {
  const [entry = 0] = await sql.rows(
    'SELECT entry_id FROM kluster_all_ddl_snapshots WHERE cluster_id = ? ORDER BY entry_id DESC LIMIT 1',
    [cluster],
    (row) => numberOf(row, 'entry_id'),
  );
  return entry;
}

/** Also in a restored metadata database, which may be of an earlier version. Without `entry`: the newest one. */
export async function readSnapshot(
  session: SqlSession,
  cluster: ClusterId,
  entry: number | null = null,
): Promise<StoredSnapshot | undefined> {
  if ((await session.query("SHOW TABLES LIKE 'kluster_all_ddl_snapshots'")).length === 0) return undefined;
  const rows = await session.rows(
    `SELECT entry_id, db_name, postgres_major, extension_minor, CONVERT(UNCOMPRESS(items) USING utf8mb4) AS items
       FROM kluster_all_ddl_snapshots
      WHERE cluster_id = ? AND entry_id = (SELECT COALESCE(?, MAX(entry_id)) FROM kluster_all_ddl_snapshots WHERE cluster_id = ?) ORDER BY last_item`,
    [cluster, entry, cluster],
  );
  const [first] = rows;
  if (first === undefined) return undefined;
  return {
    entry: numberOf(first, 'entry_id'),
    postgresMajor: numberOf(first, 'postgres_major'),
    extensionMinor: numberOf(first, 'extension_minor'),
    parts: rows.map((row) => ({
      database: textOf(row, 'db_name'),
      items: Value.Parse(Type.Array(SnapshotItem), JSON.parse(textOf(row, 'items'))),
    })),
  };
}
