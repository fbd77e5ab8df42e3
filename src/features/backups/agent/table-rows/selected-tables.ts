import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import type { SelectedTable } from './dump-program.ts';

/** The parameter for `json_array_elements_text`. Its elements are for `to_regclass`. */
export const namesParameter = (tables: readonly SelectedTable[]): string =>
  JSON.stringify(tables.map(({ schema, table }) => `${quoteIdentifier(schema)}.${quoteIdentifier(table)}`));

/** The column `statement` of a query whose first parameter has the names of the tables. */
export async function statementsFor(
  session: SqlSession,
  query: string,
  tables: readonly SelectedTable[],
  ...parameters: readonly string[]
): Promise<readonly string[]> {
  const rows = await session.rows(query, [namesParameter(tables), ...parameters]);
  return rows.map((row) => textOf(row, 'statement'));
}
