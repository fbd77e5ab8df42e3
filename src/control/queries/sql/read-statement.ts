import type { Client, QueryResult } from 'pg';
import Cursor from 'pg-cursor';
import type { StatementResultJson } from '../../../base/core/api/sql-json.ts';

const rowsAtOnce = 100;
/** In characters; longer values are cut. */
const longestValue = 10_000;
/** In characters; no more rows are read after these. */
const mostCharacters = 4_000_000;

type Row = readonly (string | null)[];
type Found = Pick<StatementResultJson, 'columns' | 'rows' | 'complete' | 'command' | 'row_count'>;

/** Type oids from pg_type.dat: int8, int2, int4, oid, float4, float8, money, numeric. */
const numericTypes: ReadonlySet<number> = new Set([20, 21, 23, 26, 700, 701, 790, 1700]);

const shown = (value: string | null): string | null =>
  value === null || value.length <= longestValue
    ? value
    : `${value.slice(0, longestValue)}… (${String(value.length)} characters)`;

/** Runs one statement, and reads at most `limit` rows as the texts that the server sends. */
export async function readStatement(client: Client, text: string, limit: number): Promise<Found> {
  const types = { getTypeParser: () => (value: string) => value };
  const cursor = client.query(new Cursor<Row>(text, [], { rowMode: 'array', types }));
  const rows: Row[] = [];
  let characters = 0;
  try {
    for (;;) {
      // One more than wanted shows whether there are more.
      const wanted = Math.min(rowsAtOnce, limit + 1 - rows.length);
      const { found, result } = await read(cursor, wanted);
      rows.push(...found.map((row) => row.map(shown)));
      for (const row of found) for (const value of row) characters += value?.length ?? 0;
      const isLast = found.length < wanted;
      if (!isLast && rows.length <= limit && characters < mostCharacters) continue;
      const columns = result.fields.map(({ name, dataTypeID }) => ({
        name,
        numeric: numericTypes.has(dataTypeID),
      }));
      return {
        columns,
        rows: rows.slice(0, limit),
        complete: isLast,
        command: isLast ? result.command : '',
        row_count: isLast ? result.rowCount : null,
      };
    }
  } finally {
    await cursor.close();
  }
}

const read = (
  cursor: Cursor<Row>,
  count: number,
): Promise<{ readonly found: readonly Row[]; readonly result: QueryResult<Row> }> =>
  new Promise((resolve, reject) => {
    cursor.read(count, (error, found, result) => {
      if (error) reject(error);
      else resolve({ found, result });
    });
  });
