import { DatabaseError, type Client } from 'pg';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { routedRows, routedStatements, routedTables } from '../../support/sql/routing-cases.ts';

/** Statements that need one partition of each table. */

let node: ComputeNode;
let sharded: Client;
/** Has the same tables in PostgreSQL itself. */
let plain: Client;

beforeAll(async () => {
  node = await startComputeNode(15_925, ['autovacuum=off']);
  [sharded, plain] = [await node.session(), await node.session()];
  await plain.query('SET kluster.local_ddl = on; CREATE SCHEMA plain; SET search_path = plain');
  await plain.query(routedTables.replaceAll(/ WITH \(shard = \d\)/g, ''));
  await sharded.query(routedTables);
  for (const session of [sharded, plain]) await session.query(routedRows);
}, 120_000);

async function noticesOf(session: Client, action: () => Promise<unknown>): Promise<readonly unknown[]> {
  const notices: unknown[] = [];
  const note = ({ message }: { message: string | undefined }): void => void notices.push(message);
  session.on('notice', note);
  await action().finally(() => session.off('notice', note));
  return notices;
}

const contents = `SELECT string_agg(line, ' ' ORDER BY line) FROM (SELECT a::text FROM account AS a UNION ALL
  SELECT e::text FROM entry AS e UNION ALL SELECT s::text FROM shop AS s UNION ALL SELECT s::text FROM sale AS s) AS t (line)`;

/** Everything that a client can tell about one execution. */
async function outcome(session: Client, name: string, text: string, values: readonly unknown[]) {
  let answer: unknown;
  await session.query('BEGIN');
  const notices = await noticesOf(session, async () => {
    try {
      const { rows, rowCount, fields } = await session.query({ name, text, values: [...values] });
      answer = {
        rowCount,
        rows: rows.map((row) => JSON.stringify(row)).toSorted(),
        fields: fields.map((field) => [field.name, field.columnID, field.dataTypeModifier]),
        left: text.startsWith('SELECT')
          ? null
          : (await session.query({ name: 'contents', text: contents })).rows,
      };
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error;
      answer = [error.code, error.message, error.code === '23505' ? null : error.detail];
    }
  });
  await session.query('ROLLBACK');
  return { text, values, answer, notices };
}

test.each(['force_generic_plan', 'force_custom_plan'])(
  "they give PostgreSQL's answers with %s",
  async (mode) => {
    await sharded.query(`SET plan_cache_mode = ${mode}`);
    await plain.query(`SET plan_cache_mode = ${mode}`);
    onTestFinished(async () => {
      await sharded.query('RESET plan_cache_mode');
    });
    for (const [number, { text, values }] of routedStatements.entries())
      for (const each of values) {
        const name = `case ${String(number)}`;
        let expected = await outcome(plain, name, text, each);
        // A generic plan of PostgreSQL 18 fails to return a row that moves to a partition with another order of columns.
        if (JSON.stringify(expected.answer).includes('has wrong type')) {
          await plain.query('SET plan_cache_mode = force_custom_plan');
          expected = await outcome(plain, name, text, each);
          await plain.query(`SET plan_cache_mode = ${mode}`);
        }
        expect.soft(await outcome(sharded, name, text, each)).toEqual(expected);
      }
  },
);

async function lockedTables(session: Client): Promise<readonly string[]> {
  const { rows } = await session.query<{ name: string }>(`SELECT DISTINCT relname AS name FROM pg_locks
    JOIN pg_class ON oid = relation WHERE pid = pg_backend_pid() AND relnamespace = 'public'::regnamespace
    AND relkind NOT IN ('i', 'I') ORDER BY 1`);
  return rows.map(({ name }) => name);
}

test.each([
  ['SELECT name FROM account WHERE tenant = $1 AND id = 1', ['account', 'account_1']],
  ['SELECT name FROM account WHERE (tenant, id) = ($1, 1) FOR UPDATE', ['account', 'account_1']],
  ["UPDATE account SET name = 'x' WHERE tenant = $1 AND id = 9", ['account', 'account_1']],
  ['DELETE FROM account WHERE tenant = $1 AND id = 9', ['account', 'account_1']],
  [
    'SELECT sum(amount) FROM account AS a JOIN entry AS e ON e.tenant = a.tenant AND e.account = a.id WHERE a.tenant = $1',
    ['account', 'account_1', 'entry', 'entry_1'],
  ],
])('it is planned no more, locks one partition, and is one statement: %s', async (statement, tables) => {
  const session = await node.session();
  const text = statement.replace('WHERE', 'WHERE planned() AND');
  const run = (tenant: number) => session.query({ name: 'routed', text, values: [tenant] });
  const runAll = async (): Promise<void> => {
    for (let turn = 0; turn < 16; turn++) await run((turn % 4) + 1);
  };
  expect((await noticesOf(session, runAll)).length).toBeGreaterThan(0);
  expect(await noticesOf(session, runAll)).toEqual([]);
  await session.query('BEGIN');
  await run(3);
  expect(await lockedTables(session)).toEqual(tables);
  // A DELETE comes in one request with the query that locks its row.
  expect((await shardWork(session, () => run(4))).statements).toBe(statement.startsWith('DELETE') ? 2 : 1);
  await session.query('ROLLBACK');
});

test('privileges and policies are those of the partitioned table', async () => {
  const session = await node.session();
  await session.query(`CREATE ROLE clerk; SET plan_cache_mode = force_generic_plan;
    PREPARE names (int) AS SELECT name FROM account WHERE tenant = $1 ORDER BY 1;
    PREPARE pay (int) AS UPDATE account SET balance = balance - 100 WHERE tenant = $1 AND id = 1`);
  const asClerk = (sql: string) => session.query(`SET ROLE clerk; ${sql}; RESET ROLE`);
  const names = async () => [await asClerk('EXECUTE names (1)')].flat()[1]?.rows;
  await session.query('GRANT ALL ON account_0 TO clerk; EXECUTE names (1)');
  await expect(names()).rejects.toMatchObject({ message: 'permission denied for table account' });
  await session.query(`REVOKE ALL ON account_0 FROM clerk; GRANT SELECT, UPDATE ON account TO clerk;
    ALTER TABLE account_0 ENABLE ROW LEVEL SECURITY`);
  expect(await names()).toHaveLength(3);
  await expect(asClerk('EXECUTE pay (1)')).rejects.toMatchObject({
    detail: 'Failing row contains (1, 1, a11, -90).',
  });
  await session.query(
    'ALTER TABLE account ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON account USING (id = 1)',
  );
  expect(await names()).toEqual([{ name: 'a11' }]);
  expect((await session.query('EXECUTE names (1)')).rows).toHaveLength(3);
  await expect(asClerk('EXECUTE pay (1)')).rejects.toMatchObject({ code: '23514', detail: undefined });
});

test('plans follow the changes of partitions, also while a cursor has one', async () => {
  const session = await node.session();
  await session.query(`SET plan_cache_mode = force_generic_plan;
    PREPARE notes (text, int) AS SELECT note FROM shop WHERE country = $1 AND size = $2`);
  const notes = async () => (await session.query("EXECUTE notes ('de', 1)")).rows;
  expect(await notes()).toEqual([{ note: 'de1' }]);
  await sharded.query('ALTER TABLE shop_other DETACH PARTITION shop_small');
  expect(await notes()).toEqual([]);
  await sharded.query(`CREATE TABLE shop_de PARTITION OF shop FOR VALUES IN ('dk') WITH (shard = 2);
    ALTER TABLE shop_other ATTACH PARTITION shop_small FOR VALUES FROM (0) TO (3)`);
  expect(await notes()).toEqual([{ note: 'de1' }]);
  await sharded.query('ALTER TABLE shop_small RENAME TO shop_tiny');
  expect(await notes()).toEqual([{ note: 'de1' }]);
  const plan = await session.query<{ 'QUERY PLAN': string }>("EXPLAIN (COSTS OFF) EXECUTE notes ('de', 1)");
  expect(plan.rows[0]).toEqual({ 'QUERY PLAN': 'Foreign Scan on shop_tiny shop' });
  const sizes = await noticesOf(session, () =>
    session.query(`DO $$ DECLARE wanted text := 'fr'; found_size int; BEGIN
      FOR found_size IN SELECT generate_series(1, 100) FROM shop WHERE country = wanted AND size = 1 LOOP
        DISCARD PLANS; PERFORM FROM shop WHERE country = wanted;
        IF found_size = 100 THEN RAISE NOTICE 'all'; END IF;
      END LOOP; END $$`),
  );
  expect(sizes).toEqual(['all']);
});
