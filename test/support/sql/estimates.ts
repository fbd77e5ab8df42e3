import type { Client } from 'pg';
import { expect } from 'vitest';

export const column = async (session: Client, text: string): Promise<unknown[]> =>
  (await session.query({ text, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

export const value = async (session: Client, text: string): Promise<unknown> =>
  (await column(session, text))[0];

export async function plannedRows(session: Client, query: string): Promise<number> {
  return Number(/rows=(\d+)/.exec(String(await value(session, `EXPLAIN ${query}`)))?.[1]);
}

export const analyzedRows = (session: Client, table: string): Promise<unknown> =>
  value(session, `SELECT reltuples FROM pg_class WHERE oid = '${table}'::regclass`);

export const near = (expected: number, factor: number): unknown =>
  expect.toSatisfy(
    (found: number) => found >= expected / factor && found <= expected * factor,
    `within a factor of ${String(factor)} of ${String(expected)}`,
  );

/** Primary keys that are hard to sample, with their values for the row `n`. */
export const sampledKeys = {
  'integers with gaps': {
    columns: 'k bigint PRIMARY KEY',
    values: 'CASE WHEN n % 1000 < 900 THEN n ELSE n::bigint * n * n END',
  },
  text: {
    columns: 'k text PRIMARY KEY',
    values: "CASE WHEN n % 5 = 0 THEN 'ü' ELSE 'user' END || n || '@example.com'",
  },
  uuid: { columns: 'k uuid PRIMARY KEY', values: 'md5(n::text)::uuid' },
  'two columns': {
    columns: 'k int, at timestamptz, PRIMARY KEY (k, at)',
    values: "CASE WHEN n % 2 = 0 THEN 1 ELSE n % 50 END, timestamptz '2025-01-01' + n * interval '1 second'",
  },
  'none, so a hidden one': { columns: 'k int', values: 'n' },
} as const;
