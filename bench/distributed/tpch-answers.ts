import { DatabaseError, type Client } from 'pg';

export type Attempt =
  | { readonly end: 'answered'; readonly ms: number; readonly answer: string }
  | { readonly end: 'timed out'; readonly ms: number }
  | { readonly end: 'refused'; readonly reason: string };

/**
 * Equal for two answers that the query allows: rows with the same sort key can come in any order.
 * @param columns the names of the values in each row
 */
export function canonicalAnswer(
  query: string,
  columns: readonly string[],
  rows: readonly (readonly unknown[])[],
): string {
  const order: readonly string[] = /ORDER BY([^()]*)$/.exec(query)?.[1]?.match(/\w+/g) ?? [];
  const keys = rows.map((row) => row.filter((_, index) => order.includes(columns[index] ?? '')));
  return JSON.stringify([keys, rows.map((row) => JSON.stringify(row)).toSorted()]);
}

/** Values are compared as the server has written them. */
const asText = { getTypeParser: () => (text: string) => text };
const queryCanceled = '57014';

export async function attempt(session: Client, text: string): Promise<Attempt> {
  const begun = performance.now();
  try {
    const { fields, rows } = await session.query<unknown[]>({ text, rowMode: 'array', types: asText });
    const ms = performance.now() - begun;
    const columns = fields.map(({ name }) => name);
    return { end: 'answered', ms, answer: canonicalAnswer(text, columns, rows) };
  } catch (error) {
    if (!(error instanceof DatabaseError) || error.severity !== 'ERROR') throw error;
    if (error.code === queryCanceled) return { end: 'timed out', ms: performance.now() - begun };
    return { end: 'refused', reason: error.message };
  }
}
