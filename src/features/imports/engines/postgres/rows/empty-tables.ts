import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { RowWriter, type TargetLink } from './row-writer.ts';
import type { TargetTable } from './target-tables.ts';

/** In ms. TRUNCATE waits for readers, and takes as long as DELETE while a table moves. */
const timeoutMs = 3_600_000;

/** Throws if the caller may no longer write. It runs before each commit. */
type Fence = () => Promise<void>;

async function fenced(to: TargetLink, fence: Fence, work: () => Promise<unknown>): Promise<void> {
  await to.session.query('BEGIN');
  await work();
  await fence();
  await to.session.query('COMMIT');
}

/** False if another table refers to one of them. */
async function truncate(to: TargetLink, tables: readonly TargetTable[], fence: Fence): Promise<boolean> {
  const names = tables.map(({ rows }) => rows).join(', ');
  try {
    await fenced(to, fence, () => to.session.query(`TRUNCATE ${names}`, { timeoutMs }));
    return true;
  } catch (error) {
    if (!(error instanceof EngineSqlError) || error.sqlState !== '0A000') throw error;
    await to.session.query('ROLLBACK');
    return false;
  }
}

async function deleteAll(to: TargetLink, table: TargetTable, fence: Fence): Promise<void> {
  if (table.key === null) {
    await fenced(to, fence, () => to.session.query(`DELETE FROM ${table.rows}`, { timeoutMs }));
    return;
  }
  const writer = new RowWriter(to, table);
  for (;;) {
    const keys = await writer.someKeys();
    if (keys.length === 0) return;
    await fenced(to, fence, () => writer.deleteKeys(keys));
  }
}

/** Removes all rows of these tables and of no others, in transactions of its own. Can be repeated. */
export async function emptyTables(
  to: TargetLink,
  tables: readonly TargetTable[],
  fence: Fence,
): Promise<void> {
  if (tables.length === 0 || (await truncate(to, tables, fence))) return;
  for (const table of tables)
    if (tables.length === 1 || !(await truncate(to, [table], fence))) await deleteAll(to, table, fence);
}
