import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { binaryLogs, purgeBefore } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { preparedBranches } from '../../../src/base/engines/mysql/replication/xa.ts';
import { withMysql, withMysqlEach } from '../../../src/base/engines/mysql/session/connection.ts';
import { numberOf, type SqlAddress } from '../../../src/base/engines/sql.ts';
import { BarePair, follow, nowUs, run, type RunningFollower } from '../../support/standby/bare-pair.ts';

let pair: BarePair;
let a: SqlAddress, b: SqlAddress, copyOfA: SqlAddress, copyOfB: SqlAddress;
const { signal } = new AbortController();
const patience = { timeout: 60_000, interval: 50 };
const arrived = { goal: 'arrived', until: null } as const;

beforeAll(async () => {
  pair = await BarePair.start();
  [a, b, copyOfA, copyOfB] = [...pair.sources, ...pair.targets];
});
afterAll(() => pair.stop());
beforeEach(() => pair.begin());

const insert = (id: number): string => `INSERT INTO app.t (id) VALUES (${String(id)})`;
const branch = (name: string, ...changes: readonly string[]): readonly string[] => [
  `XA START '${name}'`,
  ...changes,
  `XA END '${name}'`,
];
const prepare = (server: SqlAddress, name: string, id: number): Promise<unknown> =>
  run(server, ...branch(name, insert(id)), `XA PREPARE '${name}'`);
const ids = async (server: SqlAddress): Promise<readonly unknown[]> =>
  (await run(server, 'SELECT id FROM app.t ORDER BY id')).map(({ id }) => id);

/** Until the follower has come up to the present. */
async function passed(
  follower: RunningFollower,
  what: 'appliedUntil' | 'receivedUntil' = 'appliedUntil',
): Promise<void> {
  const time = nowUs();
  await expect
    .poll(() => ((follower.facts()[what] ?? 0) > time ? null : follower.facts()), patience)
    .toBeNull();
}

/** Moves money between the shards until the signal. */
function transfer(comp: number, over: AbortSignal): Promise<void> {
  return withMysqlEach([a, b], signal, async (settled) => {
    const sessions = settled.map((one) => (one.status === 'fulfilled' ? one.value : expect.fail()));
    for (let count = 0; !over.aborted; count += 1) {
      const name = `${String(comp)}-${String(Math.floor(nowUs() / 1e6))}-${String(count)}`;
      for (const [index, session] of sessions.entries()) {
        const change = `UPDATE app.t SET n = n ${index === 0 ? '-' : '+'} ${String(count)} WHERE id = ${String(count % 3)}`;
        for (const statement of [...branch(name, change), `XA PREPARE '${name}'`])
          await session.query(statement);
      }
      for (const session of sessions)
        await session.query(`XA ${count % 7 === 0 ? 'ROLLBACK' : 'COMMIT'} '${name}'`);
      await sleep(5);
    }
  });
}

async function total(): Promise<number> {
  const sums = await Promise.all(
    pair.targets.map((server) => run(server, 'SELECT COALESCE(SUM(n), 0) AS n FROM app.t')),
  );
  return sums.flat().reduce((sum, row) => sum + numberOf(row, 'n'), 0);
}

test('rows and DDL of all kinds arrive, and what belongs to one side does not', async () => {
  const follower = pair.follower();
  await run(
    a,
    'USE app',
    'CREATE TABLE parent (id int PRIMARY KEY AUTO_INCREMENT, j json, t timestamp(6) NULL)',
    "CREATE TABLE child (id int, parent int, e enum('ä', '?'), FOREIGN KEY (parent) REFERENCES parent (id) ON DELETE CASCADE)",
    `INSERT INTO parent (j) VALUES ('{"a": 1}'), ('{"a": 2}')`,
    "INSERT INTO child VALUES (1, 1, 'ä'), (2, 2, '?'), (2, 2, '?')",
    "SET binlog_row_value_options = 'PARTIAL_JSON', time_zone = '+03:00', sql_mode = 'ANSI_QUOTES'",
    "UPDATE parent JOIN child ON parent = parent.id SET j = JSON_SET(j, '$.a', 5), child.id = child.id + 10",
    'DELETE FROM parent WHERE id = 1',
    `ALTER TABLE "parent" ADD made datetime(6) DEFAULT NOW(6), ADD u timestamp DEFAULT '2020-01-01 00:00:00'`,
    'CREATE TABLE copied AS SELECT * FROM parent',
    'SET foreign_key_checks = 0',
    'CREATE TABLE orphan (id int, FOREIGN KEY (id) REFERENCES nobody (id))',
    'INSERT INTO orphan VALUES (1)',
    'BEGIN',
    insert(1),
    'SAVEPOINT s',
    insert(2),
    'CREATE TEMPORARY TABLE x (i int)',
    'ROLLBACK TO s',
    insert(3),
    'COMMIT',
    ...branch('9-9-9', insert(4)),
    "XA COMMIT '9-9-9' ONE PHASE",
    'TRUNCATE child',
    'RENAME TABLE child TO renamed',
    'ANALYZE TABLE t',
    'CREATE VIEW v AS SELECT 1 AS one',
    'FLUSH BINARY LOGS',
    "SET @text = CONCAT('CREATE TABLE bytes (c varbinary(9) DEFAULT _binary''', X'FF', ''')')",
    'PREPARE s FROM @text',
    'EXECUTE s',
    'CREATE DATABASE gone',
    'CREATE TABLE gone.t (id int)',
    'CREATE PROCEDURE gone.p() SELECT 1',
    'DROP PROCEDURE gone.p',
    'CREATE TRIGGER more BEFORE INSERT ON t FOR EACH ROW SET NEW.n = NEW.n + 1',
    insert(5),
    'RENAME TABLE gone.t TO app.kept',
    'DROP DATABASE gone',
    "SET session_track_system_variables = '', `character_set_client` = latin1",
    "CREATE TABLE latin (c char(9) DEFAULT 'ä中')",
    "CREATE TABLE names (c char(9) DEFAULT 'ä中') COMMENT 'SET NAMES'",
    'SET NAMES utf8mb4',
    "CREATE TABLE unicode (c char(9) DEFAULT 'ä中')",
    'CREATE USER own',
    'GRANT SELECT ON app.* TO own',
    'DROP USER own',
    'CREATE DATABASE IF NOT EXISTS kunlun_sysdb',
    'CREATE TABLE kunlun_sysdb.own (id int PRIMARY KEY)',
    'INSERT INTO kunlun_sysdb.own VALUES (4)',
    'UPDATE t, kunlun_sysdb.own SET t.n = 1, own.id = 5 WHERE t.id = own.id',
  );
  await pair.expectSame(follower);
  expect(await ids(copyOfA)).toEqual([1, 3, 4, 5]);
  expect(await run(copyOfA, "SHOW TABLES FROM kunlun_sysdb LIKE 'own'")).toEqual([]);
});

test('large and compressed transactions arrive, also as branches', async () => {
  const follower = pair.follower();
  const many = (from: number): string =>
    `INSERT INTO app.t WITH RECURSIVE r (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM r WHERE i < 900)
     SELECT i + ${String(from)}, i, REPEAT(SHA2(i, 256), 50) FROM r`;
  await run(
    a,
    many(0),
    "INSERT INTO app.t VALUES (0, 0, REPEAT('x', 17000000))",
    'UPDATE app.t SET n = n + 1',
  );
  await run(
    b,
    'SET binlog_transaction_compression = ON',
    many(0),
    ...branch('1-1-1', many(1000)),
    "XA PREPARE '1-1-1'",
    "XA COMMIT '1-1-1'",
    insert(0),
  );
  await pair.expectSame(follower);
});

test('a transaction over two shards is applied when one has committed it, and not before', async () => {
  const follower = pair.follower();
  await prepare(a, '1-1-1', 1);
  await prepare(b, '1-1-1', 1);
  await prepare(a, 'mine', 2);
  await prepare(b, 'mine', 2);
  await prepare(b, '1-1-2', 3);
  await run(a, insert(4));
  await passed(follower);
  expect([await ids(copyOfA), await ids(copyOfB)]).toEqual([[4], []]);
  await follower.kill();
  const next = pair.follower();
  await run(a, "XA COMMIT '1-1-1'", "XA COMMIT 'mine'");
  pair.define({ commits: ['1-1-2'] });
  await passed(next);
  expect([await ids(copyOfA), await ids(copyOfB)]).toEqual([
    [1, 2, 4],
    [1, 3],
  ]);
  await next.order({ goal: 'all', id: '' });
  await expect.poll(() => next.facts().problem, patience).toMatch(/prepared transaction mine/);
  await next.kill();
  await run(b, "XA COMMIT '1-1-1'", "XA COMMIT '1-1-2'", "XA ROLLBACK 'mine'");
  await pair.expectSame(pair.follower(follow, 'second'));
  expect(await pair.definitions()).toEqual([1]);
});

test('followers that are killed or replaced at any moment lose, double and tear nothing', async () => {
  for (const server of [a, b]) await run(server, insert(0), insert(1), insert(2));
  const over = new AbortController();
  let entries = 0;
  const define = async (): Promise<void> => {
    for (; !over.signal.aborted; entries += 1) {
      await run(
        entries % 2 === 0 ? a : b,
        `CREATE TABLE app.x${String(entries + 2)} (i int)`,
        `INSERT INTO app.x${String(entries + 2)} VALUES (1)`,
        `DROP TABLE IF EXISTS app.x${String(entries)}`,
      );
      pair.define();
      await sleep(300);
    }
  };
  const load = Promise.all([transfer(1, over.signal), transfer(2, over.signal), define()]);
  try {
    for (let turn = 0; turn < 12; turn += 1) {
      const follower = pair.follower(follow, turn % 4 === 3 ? `other${String(turn)}` : 'first');
      await expect.poll(() => follower.facts().transactions, { ...patience, interval: 5 }).toBeGreaterThan(0);
      await sleep(turn * 17);
      // One that is thought dead goes on.
      if (turn % 4 !== 3) await follower.kill();
      if (turn % 2 === 1) continue;
      const last = pair.follower({ goal: 'pause' });
      await last.reach({ goal: 'arrived', until: 0 });
      expect(await total()).toBe(0);
      await last.kill();
    }
  } finally {
    over.abort();
    await load;
  }
  await pair.expectSame(pair.follower());
  expect(await pair.definitions()).toEqual(Array.from({ length: entries }, (_, index) => index + 1));
  for (const server of pair.targets) expect(await withMysql(server, signal, preparedBranches)).toEqual([]);
});

test('a delayed standby is promoted at a chosen moment from its spool alone', async () => {
  const follower = pair.follower({ goal: 'follow', delayMs: 3_600_000 });
  await run(a, insert(1));
  pair.define();
  await sleep(300);
  const until = nowUs();
  await sleep(300);
  await run(a, 'DROP TABLE app.t');
  pair.define();
  await passed(follower, 'receivedUntil');
  expect(await ids(copyOfA)).toEqual([]);
  await follower.kill();
  pair.isReachable = false;
  const facts = await pair.follower({ goal: 'pause' }).reach({ goal: 'arrived', until });
  expect(facts).toMatchObject({ isConsistent: true, appliedUntil: until });
  expect([await ids(copyOfA), await pair.definitions()]).toEqual([[1], [1]]);
});

test('a commit waits for a shard whose log does not arrive, and a promotion leaves it out', async () => {
  const follower = pair.follower();
  await run(a, insert(1));
  await passed(follower);
  pair.primaries.set(2, null);
  await expect.poll(() => follower.facts().problem, patience).toMatch(/^shard 2 /);
  for (const server of [a, b]) await prepare(server, '1-1-1', 2);
  for (const server of [a, b]) await run(server, "XA COMMIT '1-1-1'");
  await sleep(1000);
  await follower.reach(arrived);
  expect([await ids(copyOfA), await ids(copyOfB)]).toEqual([[1], []]);
  pair.primaries.set(2, b);
  await pair.expectSame(follower);
});

test('copies are consistent only after the branches that were prepared then have ended', async () => {
  await pair.begin({ isConsistent: false });
  await prepare(a, '1-1-1', 1);
  const follower = pair.follower({ goal: 'follow', delayMs: 3_600_000 });
  await passed(follower);
  await passed(follower);
  expect(follower.facts().isConsistent).toBe(false);
  await run(a, "XA COMMIT '1-1-1'");
  await expect.poll(() => follower.facts().isConsistent, patience).toBe(true);
  expect(await ids(copyOfA)).toEqual([1]);
  await sleep(1500);
  await run(a, insert(2));
  await passed(follower, 'receivedUntil');
  expect(await ids(copyOfA)).toEqual([1]);
});

test('it waits before an uncopied shard comes into use, and goes on when that shard is deleted', async () => {
  const follower = pair.follower();
  pair.primaries.set(3, a);
  pair.define({ shards: [1, 2, 3], inUse: [1, 2, 3] });
  await sleep(200);
  await run(a, insert(1));
  await expect.poll(() => follower.facts().problem, patience).toMatch(/waits for a copy of shard 3/);
  expect([await ids(copyOfA), follower.facts().isConsistent]).toEqual([[], true]);
  pair.define({ shards: [1], inUse: [1] });
  pair.primaries = new Map([[1, a]]);
  await expect.poll(() => follower.facts().isConsistent, patience).toBe(false);
  expect(await ids(copyOfA)).toEqual([]);
  await follower.order({ goal: 'follow', delayMs: 0, isClosed: true });
  await expect
    .poll(() => follower.facts().shards.map(({ isGone }) => isGone), patience)
    .toEqual([false, true]);
  await passed(follower);
  expect([await ids(copyOfA), follower.facts().isConsistent]).toEqual([[1], true]);
});

test('a reader that blocks DDL is disconnected for a switch', async () => {
  const follower = pair.follower();
  await withMysql(copyOfA, signal, async (admin) => {
    for (const statement of ["CREATE USER reader IDENTIFIED BY 'x'", 'GRANT SELECT ON app.* TO reader'])
      await admin.query(statement);
  });
  await withMysql({ ...copyOfA, user: 'reader', password: 'x' }, signal, async (reader) => {
    for (const statement of ['BEGIN', 'SELECT * FROM app.t']) await reader.query(statement);
    await run(a, 'ALTER TABLE app.t ADD c int');
    await pair.expectSame(follower);
    await expect(reader.query('SELECT 1')).rejects.toMatchObject({ connectionLost: true });
  });
});

test('rows that do not fit and deleted logs ask for a copy, and change nothing', async () => {
  await run(copyOfA, insert(2));
  await run(a, `${insert(1)}, (2)`);
  const follower = pair.follower();
  await expect.poll(() => follower.facts().shards[0]?.lost, patience).toMatch(/does not fit.*Duplicate/);
  await follower.reach(arrived);
  expect(await ids(copyOfA)).toEqual([2]);
  await follower.kill();
  await run(b, insert(1), 'FLUSH BINARY LOGS');
  await withMysql(b, signal, async (session) => {
    const newest = (await binaryLogs(session)).at(-1)?.name ?? expect.fail();
    // The server keeps a log until it has noticed that its last reader is gone.
    await expect
      .poll(() => purgeBefore(session, newest).then(() => binaryLogs(session)), patience)
      .toHaveLength(1);
  });
  const next = pair.follower();
  await expect.poll(() => next.facts().shards[1]?.lost, patience).toMatch(/deleted binary logs/);
});
