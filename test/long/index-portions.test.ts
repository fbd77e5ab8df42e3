import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { startComputeNode } from '../support/compute-node.ts';

/** Scans that need more rows than their largest portion has, and so end with a statement for all. */

const rows = 130_000;
let session: Client;

beforeAll(async () => {
  session = await (await startComputeNode(15_935, ['autovacuum=off'])).session();
  await session.query(`CREATE TABLE big (id int PRIMARY KEY, sorted numeric, native int) WITH (shard = 1);
    CREATE INDEX ON big (sorted); CREATE INDEX ON big (native);
    INSERT INTO big SELECT g, n, nullif(n, ${String(rows)})
      FROM generate_series(1, ${String(rows)}) AS g, LATERAL (SELECT g::bigint * 7919 % ${String(rows)} + 1) AS mixed (n)`);
  await session.query('ANALYZE big; SET plan_cache_mode = force_generic_plan');
}, 180_000);

test.for(['id', 'sorted', 'native'])('each row comes once and in the order of %s', async (column) => {
  await session.query(`DEALLOCATE ALL; PREPARE numbered (int) AS
    SELECT count(DISTINCT id)::int AS different, bool_and(coalesce(value, ${String(rows)}) = place) AS ordered
      FROM (SELECT id, ${column} AS value, row_number() OVER (ORDER BY ${column}) AS place
              FROM big ORDER BY ${column} LIMIT $1) AS first`);
  const execute = `EXECUTE numbered (${String(2 * rows)})`;
  expect(JSON.stringify((await session.query(`EXPLAIN ${execute}`)).rows)).toContain('Portions: as needed');
  expect((await session.query(execute)).rows).toEqual([{ different: rows, ordered: true }]);
});

test('a condition that only the last rows satisfy', async () => {
  const query = "SELECT sorted::int FROM big WHERE sorted::text ~ '^12999.$' ORDER BY sorted LIMIT 2";
  expect((await session.query(query)).rows).toEqual([{ sorted: 129_990 }, { sorted: 129_991 }]);
});
