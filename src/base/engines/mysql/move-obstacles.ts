import { textOf, type SqlSession, overAllTables } from '../sql.ts';
import { atTable } from './at-table.ts';
import { measureRange, nextKey, readColumns, within } from './key-ranges.ts';
import { digestOf } from './table-digest.ts';
import type { TableName } from './user-tables.ts';

/** What would let a move fail after its copy. Nothing here changes a server. */

/** The changes of moving tables are read from binary logs, which must have this form. */
const logSettings: ReadonlyMap<string, string> = new Map([
  ['binlog_format', 'ROW'],
  ['binlog_row_image', 'FULL'],
  ['binlog_transaction_compression', 'OFF'],
]);

/** @returns the rules that the server violates */
export async function logObstacles(session: SqlSession): Promise<readonly string[]> {
  const rows = await session.query("SHOW GLOBAL VARIABLES LIKE 'binlog%'");
  return violatedLogRules(new Map(rows.map((row) => [textOf(row, 'Variable_name'), textOf(row, 'Value')])));
}

/** @param variables of a server, by name */
export function violatedLogRules(variables: ReadonlyMap<string, string>): readonly string[] {
  return [...variables].flatMap(([name, value]) => {
    const wanted = logSettings.get(name) ?? value;
    return wanted === value ? [] : `${name} must be ${wanted}, but is ${value}`;
  });
}

interface Obstacle {
  readonly table: TableName;
  readonly reason: string;
}

const isSame = (one: TableName, other: TableName): boolean =>
  one.database === other.database && one.table === other.table;

/** Objects that somebody has made directly in MySQL, so that compute nodes do not know them. */
export async function tableObstacles(
  session: SqlSession,
  tables: readonly TableName[],
): Promise<readonly Obstacle[]> {
  const found: Obstacle[] = [];
  const moving = (name: TableName): TableName | undefined => tables.find((table) => isSame(table, name));
  const triggers = await session.query(
    'SELECT EVENT_OBJECT_SCHEMA AS db, EVENT_OBJECT_TABLE AS name, TRIGGER_NAME AS own FROM information_schema.TRIGGERS',
    overAllTables,
  );
  for (const row of triggers) {
    const table = moving({ database: textOf(row, 'db'), table: textOf(row, 'name') });
    // MySQL cannot rename such a table into another database.
    if (table !== undefined)
      found.push({ table, reason: `it has the trigger ${textOf(row, 'own')} in MySQL` });
  }
  const keys = await session.query(
    `SELECT CONSTRAINT_SCHEMA AS db, TABLE_NAME AS name, UNIQUE_CONSTRAINT_SCHEMA AS other_db, REFERENCED_TABLE_NAME AS other
       FROM information_schema.REFERENTIAL_CONSTRAINTS`,
    overAllTables,
  );
  for (const row of keys) {
    const ends = [
      { database: textOf(row, 'db'), table: textOf(row, 'name') },
      { database: textOf(row, 'other_db'), table: textOf(row, 'other') },
    ];
    const [table, staying] = [ends.find(moving), ends.find((end) => moving(end) === undefined)];
    if (table !== undefined && staying !== undefined)
      found.push({
        table,
        reason: `a foreign key in MySQL links it to ${staying.database}.${staying.table}, which does not move`,
      });
  }
  return found;
}

/** Runs the statements that divide and compare a table, for its first row. */
export async function tryComparison(session: SqlSession, table: TableName): Promise<void> {
  await atTable(table, async () => {
    const columns = await readColumns(session, table);
    const where = within(columns, {
      after: null,
      upTo: await nextKey(session, table, { columns, after: null, count: 1 }),
    });
    await measureRange(session, table, { columns, where });
    await digestOf(session, table, where);
  });
}
