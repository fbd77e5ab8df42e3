import { copyLine } from '../../core/copy-text.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';

const mostRows = 2000;
/** Per request. */
const wantedCharacters = 4_000_000;

/** How many rows to read next, so that rows with long values do not fill the memory. */
export function nextCount(count: number, characters: number): number {
  const fitting = Math.floor((count * wantedCharacters) / Math.max(characters, 1));
  return Math.max(1, Math.min(fitting, 10 * count, mostRows));
}

/** The rows of a table as a `COPY` statement for psql, in parts. Needs an open transaction. */
export async function* readRows(
  session: SqlSession,
  { schema, table }: SelectedTable,
): AsyncGenerator<string> {
  const name = `${quoteIdentifier(schema)}.${quoteIdentifier(table)}`;
  const columns = (
    await session.rows(
      `SELECT attname::text AS name FROM pg_attribute
        WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum`,
      [name],
    )
  ).map((row) => quoteIdentifier(textOf(row, 'name')));
  // Numbered names: a row with two equal ones would lose a value.
  const cells = columns.map((column, index) => `${column} AS c${String(index)}`);
  yield `\nCOPY ${name} (${columns.join(', ')}) FROM stdin;\n`;
  await session.query(
    `DECLARE kluster_rows NO SCROLL CURSOR FOR SELECT ${cells.join(', ')} FROM ONLY ${name}`,
  );
  for (let count = 1; ;) {
    const rows = await session.query(`FETCH ${String(count)} FROM kluster_rows`);
    if (rows.length === 0) break;
    const lines = rows
      .map((row) => copyLine(columns.map((_, index) => row[`c${String(index)}`] ?? null)))
      .join('');
    yield lines;
    count = nextCount(rows.length, lines.length);
  }
  await session.query('CLOSE kluster_rows');
  yield '\\.\n';
}
