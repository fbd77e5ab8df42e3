import type { Client } from 'pg';
import { expect } from 'vitest';
import type { DoctorJson } from '../../../src/base/core/api/rest-types.ts';
import { nameOf, type Table } from './tables.ts';

/** Every table has these indexes, whose entries the compute nodes compute. */
export const computedIndexes = (table: Table): readonly string[] =>
  ['(lower(email), amount)', "USING gin (to_tsvector('simple', email || ' n' || (amount % 7)::text))"].map(
    (index) => `CREATE INDEX ON ${nameOf(table)} ${index}`,
  );

/** Conditions that these indexes serve. */
export const lookups = [
  "lower(email) > 'user3'",
  "to_tsvector('simple', email || ' n' || (amount % 7)::text) @@ 'n3 | n0'",
] as const;

export async function expectRightEntries(session: Client): Promise<void> {
  const { rows } = await session.query<{ differences: string }>(
    `SELECT index_name::text, missing + wrong + duplicates AS differences
       FROM (SELECT DISTINCT table_name FROM kluster.index_columns) AS own, kluster.check_indexes(table_name)`,
  );
  expect(rows.filter(({ differences }) => differences !== '0')).toEqual([]);
  expect(rows.length).toBeGreaterThan(0);
}

/** An index on a random column can be of no use. */
export const isSound = ({ findings, not_seen: unseen }: DoctorJson): boolean =>
  unseen.length === 0 && findings.every(({ what }) => what === 'index_unusable');
