/** A table, view or foreign table. Names are quoted where SQL needs this. */
export interface SqlTable {
  /** With its schema if it is not in the search path. */
  readonly name: string;
  readonly columns: readonly string[];
}

const keywords = (
  'SELECT FROM WHERE GROUP ORDER BY HAVING LIMIT OFFSET JOIN LEFT RIGHT FULL INNER OUTER CROSS ON USING AS AND OR NOT NULL ' +
  'IS IN EXISTS BETWEEN LIKE ILIKE CASE WHEN THEN ELSE END DISTINCT UNION ALL EXCEPT INTERSECT WITH RECURSIVE ASC DESC ' +
  'INSERT INTO VALUES UPDATE SET DELETE RETURNING CONFLICT DO NOTHING CREATE ALTER DROP TABLE INDEX VIEW SEQUENCE PRIMARY ' +
  'KEY FOREIGN REFERENCES UNIQUE DEFAULT CONSTRAINT CHECK COLUMN ADD RENAME TRUNCATE EXPLAIN ANALYZE COUNT SUM AVG MIN MAX ' +
  'COALESCE CAST EXTRACT INTERVAL TRUE FALSE NOW'
).split(' ');

const mostSuggested = 8;
const words = /"(?:[^"]|"")*"|[\w$.]+/gu;

/** The tables that a statement names, by their names and aliases. */
function namedTables(statement: string, tables: readonly SqlTable[]): ReadonlyMap<string, SqlTable> {
  const found = new Map<string, SqlTable>();
  const all = statement.match(words) ?? [];
  for (const [index, word] of all.entries()) {
    const table = tables.find(({ name }) => name === word.toLowerCase() || name === word);
    if (table === undefined) continue;
    found.set(table.name, table);
    const next = all[index + 1]?.toLowerCase() === 'as' ? all[index + 2] : all[index + 1];
    if (next !== undefined && !keywords.includes(next.toUpperCase())) found.set(next, table);
  }
  return found;
}

const inText = (before: string): boolean => (before.match(/'/g)?.length ?? 0) % 2 === 1;

/** The beginning of the word that ends at the caret. */
export const wordBefore = (before: string): string => /[\w$]*$/u.exec(before)?.[0] ?? '';

/**
 * How the word at the caret could end: columns of the tables in the statement first, then tables, then keywords.
 * @param caret number of characters before it
 */
export function completeSql(
  statement: string,
  caret: number,
  tables: readonly SqlTable[],
): readonly string[] {
  const before = statement.slice(0, caret);
  const begun = wordBefore(before);
  const rest = before.slice(0, before.length - begun.length);
  const named = namedTables(statement, tables);
  const owner = /([\w$]+)\.$/u.exec(rest)?.[1];
  if (inText(before) || (begun === '' && owner === undefined)) return [];
  const ofTables = [...new Set(named.values())].flatMap(({ columns }) => columns);
  const isUpper = begun === begun.toUpperCase();
  const candidates =
    owner === undefined
      ? [
          ...ofTables,
          ...tables.map(({ name }) => name),
          ...keywords.map((word) => (isUpper ? word : word.toLowerCase())),
        ]
      : (named.get(owner)?.columns ?? []);
  const wanted = begun.toLowerCase();
  const fitting = candidates.filter((text) => {
    const plain = text.replace(/^"/, '').toLowerCase();
    return plain.startsWith(wanted) && plain !== wanted;
  });
  return [...new Set(fitting)].slice(0, mostSuggested);
}
