import type { Client } from 'pg';

/** A row of kluster.statements(). */
export interface StatementCounts {
  readonly id: string | null;
  readonly database: string | null;
  readonly role: string | null;
  readonly query: string;
  readonly calls: number;
  readonly errors: number;
  readonly total_ms: number;
  readonly p50_ms: number;
  readonly p99_ms: number;
  readonly max_ms: number;
  readonly rows: number;
  readonly shard_rows_read: number;
  readonly round_trips: number;
  readonly reads_too_much: boolean;
  readonly compute_nodes: readonly string[];
  readonly last_error: string | null;
  readonly shard_rows_estimated: boolean;
}

/** The statements whose text has `part`, ordered by their text. `period`: the arguments of the function. */
export async function statementsWith(session: Client, part: string, period = ''): Promise<StatementCounts[]> {
  const { rows } = await session.query<{ row: StatementCounts }>(
    `SELECT to_json(s) AS row FROM kluster.statements(${period}) s WHERE strpos(query, $1) > 0 ORDER BY query COLLATE "C"`,
    [part],
  );
  return rows.map(({ row }) => row);
}

/** The plans of these statements. */
export async function plansWith(session: Client, part: string) {
  const { rows } = await session.query<{ plan: string; example: string; compute_node: string }>(
    'SELECT p.* FROM kluster.statements() s, kluster.statement_plan(s.id) p WHERE strpos(query, $1) > 0',
    [part],
  );
  return rows;
}
