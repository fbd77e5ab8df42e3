import { DatabaseError, type Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { Random } from '../chaos/support/random.ts';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import {
  misplacedTables,
  openIntents,
  rowsAt,
  startSecondComputeNode,
  type SecondComputeNode,
} from '../support/second-compute-node.ts';

const transactionsOfEach = 120;
const seed = Number(process.env['KLUSTER_TEST_SEED'] ?? '1');

/** There are few names, so that the sessions meet. Many statements fail, as they would in PostgreSQL. */
function statement(random: Random): string {
  const name = (kind: string) => `${kind}${String(random.between(1, 3))}`;
  const [t, u, c, f, e, v] = [name('t'), name('t'), name('c'), name('f'), name('e'), name('v')];
  return random.pick([
    `CREATE TABLE IF NOT EXISTS ${t} (id int PRIMARY KEY, c1 int)`,
    `CREATE TABLE IF NOT EXISTS ${t} (id int PRIMARY KEY, c2 int REFERENCES ${u})`,
    `DROP TABLE IF EXISTS ${t} CASCADE`,
    `ALTER TABLE ${t} RENAME TO ${u}`,
    `ALTER TABLE ${t} ADD IF NOT EXISTS ${c} ${random.pick([e, 'int', `int DEFAULT ${f}()`])}`,
    `ALTER TABLE ${t} DROP IF EXISTS ${c} CASCADE`,
    `ALTER TABLE ${t} ADD CHECK (id > ${f}())`,
    `CREATE INDEX ON ${t} (${c})`,
    `CREATE OR REPLACE FUNCTION ${f}() RETURNS int IMMUTABLE RETURN -${String(random.between(1, 99))}`,
    `DROP FUNCTION IF EXISTS ${f} ${random.pick(['', 'CASCADE'])}`,
    `ALTER FUNCTION ${f} RENAME TO ${name('f')}`,
    `CREATE TYPE ${e} AS ENUM ('a')`,
    `DROP TYPE IF EXISTS ${e} ${random.pick(['', 'CASCADE'])}`,
    `ALTER TYPE ${e} RENAME TO ${name('e')}`,
    `CREATE VIEW ${v} AS SELECT *, ${f}() FROM ${t}`,
    `DROP VIEW IF EXISTS ${v}`,
    `GRANT SELECT ON ${random.pick([t, v, 'ALL TABLES IN SCHEMA public'])} TO PUBLIC`,
    `REVOKE SELECT ON ${random.pick([t, v])} FROM PUBLIC`,
    `COMMENT ON TABLE ${t} IS '${String(random.between(1, 99))}'`,
    `INSERT INTO ${t} (id) VALUES (${String(random.between(1, 1e6))})`,
    `TRUNCATE ${t} CASCADE`,
    `LOCK ${t} IN SHARE MODE`,
  ]);
}

/** Conflicts, and what PostgreSQL refuses too. Its GRANT and REVOKE lock nothing, so they can meet a cascade in the row of a view. */
const isExpected = (failure: string): boolean =>
  /^(40|42|2BP01|23)|^XX000 tuple concurrently (updated|deleted): (GRANT|REVOKE|.*DROP .* CASCADE)/.test(
    failure,
  );

/** Returns the SQLSTATE, the message and the statement of each failure. */
async function define(session: Client, random: Random): Promise<readonly string[]> {
  const failures: string[] = [];
  let completed = 0;
  session.connection.on('commandComplete', () => (completed += 1));
  for (let left = transactionsOfEach; left > 0; left -= 1) {
    const statements = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => statement(random));
    const script = ['BEGIN', ...statements, random.next() < 0.9 ? 'COMMIT' : 'ROLLBACK'];
    completed = 0;
    try {
      await session.query(script.join('; '));
    } catch (error) {
      if (!(error instanceof DatabaseError)) throw error;
      failures.push(`${error.code ?? ''} ${error.message}: ${script[completed] ?? ''}`);
      await session.query('ROLLBACK');
    }
  }
  return failures;
}

const catalog = `
  WITH own AS (SELECT oid AS o, relname, relacl FROM pg_class WHERE relnamespace = 'public'::regnamespace)
  SELECT concat_ws(' ', relname, relacl, pg_get_indexdef(o), pg_get_viewdef(o), obj_description(o)) AS line FROM own
  UNION ALL SELECT concat_ws(' ', relname, attname, atttypid::regtype, pg_get_expr(adbin, adrelid))
    FROM own JOIN pg_attribute ON attrelid = o LEFT JOIN pg_attrdef ON (adrelid, adnum) = (o, attnum)
    WHERE attnum > 0 AND NOT attisdropped
  UNION ALL SELECT concat_ws(' ', conrelid::regclass, conname, pg_get_constraintdef(oid)) FROM pg_constraint
    WHERE connamespace = 'public'::regnamespace
  UNION ALL SELECT pg_get_functiondef(oid) FROM pg_proc WHERE pronamespace = 'public'::regnamespace
  UNION ALL SELECT typname FROM pg_type WHERE typnamespace = 'public'::regnamespace AND typtype = 'e'
  ORDER BY 1`;

let node: ComputeNode;
let other: SecondComputeNode;
let third: SecondComputeNode;

beforeAll(async () => {
  const parameters = ['deadlock_timeout=100ms'];
  node = await startComputeNode(15_751, parameters);
  other = await startSecondComputeNode(node, 2, 15_752, parameters);
  third = await startSecondComputeNode(node, 3, 15_753, parameters);
});

test('DDL does not wait for an applier that waits for it by way of another session', async () => {
  const [last, between, there] = [await node.session(), await node.session(), await other.session()];
  await last.query('BEGIN; LOCK pg_cast IN SHARE MODE');
  await between.query('BEGIN; LOCK pg_enum IN SHARE MODE');
  await there.query("SET kluster.ddl_follow_timeout = '1s'; CREATE TYPE chained AS ENUM ('a')");
  const ended = between.query('LOCK pg_cast IN EXCLUSIVE MODE; COMMIT');
  await expect.soft(last.query('CREATE TABLE behind (id int)')).rejects.toMatchObject({ code: '40001' });
  await last.query('ROLLBACK');
  await ended;
});

const [grant, cascade] = ['GRANT SELECT ON met TO PUBLIC', 'ALTER TABLE below DROP c CASCADE'];

test.each([
  [grant, cascade, 'tuple concurrently updated', [{ granted: true }]],
  [cascade, grant, 'tuple concurrently deleted', []],
])('after %s, the waiting %s fails as in PostgreSQL', async (earlier, later, message, views) => {
  const [first, second, there] = [await node.session(), await node.session(), await other.session()];
  await first.query('CREATE TABLE below (id int, c int); CREATE VIEW met AS TABLE below');
  await first.query(`BEGIN; ${earlier}`);
  const failure = second.query(later).catch((error: unknown) => error);
  const waits = "SELECT FROM pg_locks WHERE locktype = 'transactionid' AND NOT granted";
  await expect.poll(async () => (await first.query(waits)).rowCount).toBe(1);
  await first.query('COMMIT');
  expect(await failure).toMatchObject({ code: 'XX000', message });
  const state = "SELECT relacl IS NOT NULL AS granted FROM pg_class WHERE relname = 'met'";
  for (const session of [first, there]) expect((await session.query(state)).rows).toEqual(views);
  await first.query('DROP TABLE below CASCADE');
});

test('random DDL of many sessions gives all compute nodes the same', { timeout: 900_000 }, async () => {
  const [one, two] = [await node.session(), await other.session()];
  const sessions = [one, two, await node.session(), await third.session()];
  for (const session of sessions) await session.query("SET kluster.ddl_follow_timeout = '1s'");
  const failures = (
    await Promise.all(sessions.map((session, index) => define(session, new Random(seed * 10 + index))))
  ).flat();

  expect(failures.filter((failure) => !isExpected(failure))).toEqual([]);
  expect(failures.length).toBeLessThan(sessions.length * transactionsOfEach * 0.8);
  await one.query('DROP TABLE IF EXISTS only_to_catch_up');
  const { rows } = await one.query(catalog);
  for (const session of [two, await third.session()]) {
    await session.query('DROP TABLE IF EXISTS only_to_catch_up');
    expect((await session.query(catalog)).rows).toEqual(rows);
  }
  expect(await misplacedTables(node, two)).toEqual([]);
  expect(await openIntents(node)).toBe(0);
  expect(await rowsAt(node, 'metadata', 'SELECT token FROM kluster_all_lockers')).toEqual([]);
});
