import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { binaryLogs } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { readPastMoves } from '../../../src/features/backups/missions/restore/past-shards.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** The definitions of a whole pair. The cases build on each other. */

vi.setConfig({ testTimeout: 300_000 });

let ground: PairGround;
let primary: number;
let standby: number;
const sessions: Client[] = [];

const shardsOf = async (cluster: number): Promise<number[]> =>
  (await ground.probe.cluster(cluster)).shards.map(({ id }) => id);

async function session(cluster: number, more: object = {}): Promise<Client> {
  const { hostaddr: host, port, user, password } = await ground.address(cluster);
  const client = new Client({ host, port, user, password, database: 'postgres', ...more });
  client.on('error', () => undefined);
  await client.connect();
  sessions.push(client);
  return client;
}

const expectSame = (query: string): Promise<void> => ground.expectSame(primary, standby, query);

async function asSuperuser(cluster: number, text: string): Promise<unknown> {
  const [comp = expect.fail()] = (await ground.probe.cluster(cluster)).comps;
  return ground.probe.onCompute(comp, (client) => client.query(text), 'compute_superuser');
}

async function promote(until: string): Promise<void> {
  const confirm = (await ground.probe.cluster(standby)).name;
  await ground.done('promote_rcr', { cluster_id: standby, confirm, until });
  [primary, standby] = [standby, primary];
}

/** A time after all earlier commits, and before all later ones. */
async function quietMoment(): Promise<string> {
  await sleep(1500);
  const moment = new Date().toISOString();
  await sleep(1500);
  return moment;
}

const killAt = (point: string) => ({
  mode: `kill:${point}`,
  file: join(ground.installation.home.directory, 'points'),
});

beforeAll(async () => {
  ground = await PairGround.start('127.0.232');
  [primary, standby] = await Promise.all([
    ground.createCluster({ computer_user: 'shop' }),
    ground.createCluster({ comps: '2' }),
  ]);
  const [first = 0, second = 0] = await shardsOf(primary);
  await ground.sql(
    primary,
    // The name of the standby's own account.
    "CREATE ROLE abc LOGIN PASSWORD 'of the primary'",
    `CREATE TABLE items (id serial PRIMARY KEY, n int) WITH (shard = ${String(first)})`,
    `CREATE TABLE moved (id int PRIMARY KEY) WITH (shard = ${String(second)})`,
    'CREATE TABLE mirrored (id int PRIMARY KEY) WITH (shard = all)',
    'INSERT INTO items (n) SELECT generate_series(1, 2000)',
    'INSERT INTO moved VALUES (1), (2); INSERT INTO mirrored VALUES (1)',
    'CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n, random() AS drawn FROM items',
    'CREATE SEQUENCE down INCREMENT -1',
    "SELECT lo_from_bytea(4711, 'copied')",
  );
  await ground.pair(primary, standby);
  await ground.done('set_poolers', { cluster_id: standby, install_pooler: 1 });
}, 400_000);
afterEach(async () => {
  for (const client of sessions.splice(0)) await client.end();
});
afterAll(() => ground?.close());

it('a long build reaches the standby as a copy in small transactions', async () => {
  await ground.sql(
    primary,
    'CREATE TABLE tall AS SELECT generate_series(1, 5000) AS n; ANALYZE tall',
    'SET kluster.long_build_rows = 0; SET kluster.small_table_rows = 0',
    'CREATE INDEX tall_n ON tall (n)',
    'INSERT INTO tall VALUES (7)',
  );
  await expectSame('SELECT count(*) FROM tall WHERE n = 7');
  const texts: string[] = [];
  for (const shard of (await ground.probe.cluster(standby)).shards)
    await ground.probe.onStorage(shard.primary, async (mysql) => {
      for (const { name } of await binaryLogs(mysql))
        for (const event of await mysql.query(`SHOW BINLOG EVENTS IN '${name}'`))
          texts.push(textOf(event, 'Info'));
    });
  expect(texts.filter((text) => text.includes('tall_n'))).toEqual([
    expect.stringMatching(/CREATE TABLE .*kluster_copy/u),
  ]);
});

it("has the primary's roles, databases and materialized views", async () => {
  await expectSame('SELECT current_user, * FROM total');
  const role = await session(standby, { user: 'abc', password: 'of the primary' });
  await expect(role.query('SELECT * FROM items')).rejects.toMatchObject({ code: '42501' });
  await ground.sql(
    primary,
    'UPDATE items SET n = 1',
    'REFRESH MATERIALIZED VIEW total',
    "SELECT lo_put(4711, 6, ' and followed')",
    'CREATE DATABASE other',
  );
  await (await session(primary, { database: 'other' })).query('CREATE TABLE t AS SELECT 7 AS n');
  await expectSame('SELECT *, lo_get(4711)::text FROM total');
  const inOther = async () => (await (await session(standby, { database: 'other' })).query('TABLE t')).rows;
  await expect.poll(() => inOther().catch(String), patience).toEqual([{ n: 7 }]);
  await expect(role.query('BEGIN; LOCK TABLE total')).rejects.toMatchObject({ code: '25006' });
});

it('never shows a table in a form that does not fit its definition', async () => {
  const [writer, reader] = [await session(primary), await session(standby)];
  await writer.query(
    "CREATE TYPE mood AS ENUM ('m0'); CREATE TABLE shape (id int PRIMARY KEY, v int, m mood)",
  );
  await writer.query("INSERT INTO shape SELECT n, 1, 'm0' FROM generate_series(1, 1500) n");
  const check =
    'SELECT count(*)::int AS n, sum(v::int)::int AS v, count(m)::int AS m FROM (SELECT * FROM shape OFFSET 0) s';
  await expectSame(check);
  const answers = new Set<string>();
  const done = new AbortController();
  const reading = (async () => {
    while (!done.signal.aborted) {
      const answer = await reader.query(check).then(({ rows }) => JSON.stringify(rows), String);
      answers.add(answer);
      await reader.query('SELECT pg_sleep(0.02)');
    }
  })();
  for (const turn of [1, 2]) {
    for (const statement of [
      'ALTER TABLE shape ALTER v TYPE text',
      'BEGIN; ALTER TABLE shape RENAME v TO w; ALTER TABLE shape ADD v int; UPDATE shape SET v = 1; ALTER TABLE shape DROP w; COMMIT',
      'BEGIN; ALTER TABLE shape RENAME TO former; CREATE TABLE shape AS TABLE former; DROP TABLE former; COMMIT',
      'ALTER TABLE shape ADD PRIMARY KEY (id)',
      'ALTER TABLE shape SET (distribute_by = v, partitions = 2)',
      'ALTER TABLE shape SET (distribute_by = id, partitions = 3)',
      'ALTER TABLE shape ALTER id TYPE numeric(9)',
      turn === 1 ? 'ALTER TABLE shape RESET (distribute_by)' : 'ALTER TABLE shape SET (shard = all)',
      'BEGIN; DELETE FROM shape; ALTER TABLE shape ADD extra int; ROLLBACK',
      `ALTER TYPE mood ADD VALUE 'm${String(turn)}'`,
      `UPDATE shape SET m = 'm${String(turn)}'`,
      "BEGIN; TRUNCATE shape; INSERT INTO shape (id, v, m) SELECT n, 1, 'm0' FROM generate_series(1, 1500) n; COMMIT",
    ])
      await writer.query(statement);
  }
  await writer.query('CREATE TABLE last (id int)');
  await expectSame('TABLE last');
  done.abort();
  await reading;
  expect([...answers]).toEqual([JSON.stringify([{ n: 1500, v: 1500, m: 1500 }])]);
  expect(await ground.probe.rows('SELECT 1 FROM kluster_all_members WHERE fence > 0')).toEqual([]);
});

it('goes on with DDL, sequences and the write gate after a switch', async () => {
  await asSuperuser(primary, "SELECT kluster.set_write_gate('ddl')");
  await ground.done('manualsw_rcr', { cluster_id: standby, allow_sw_delay: 60 });
  [primary, standby] = [standby, primary];
  await expect(ground.sql(primary, 'DROP TABLE moved')).rejects.toMatchObject({ sqlState: '25006' });
  await asSuperuser(primary, 'SELECT kluster.set_write_gate(NULL)');
  const [, second] = await shardsOf(primary);
  await ground.sql(
    primary,
    `CREATE TABLE later WITH (shard = ${String(second)}) AS SELECT nextval('items_id_seq') AS id`,
  );
  expect(await ground.sql(primary, 'SELECT id BETWEEN 2001 AND 2200 AS fits FROM later')).toEqual([
    { fits: true },
  ]);
  await expectSame('TABLE later');
});

it('undoes running DDL and ends a move at a promotion, and the former primary loses the DDL that never arrived', async () => {
  const [first = 0, second = 0] = await shardsOf(primary);
  const move = { cluster_id: primary, src_shard_id: second, dst_shard_id: first, cutover: 'manual' };
  const job = await ground.installation.submit('expand_cluster', {
    ...move,
    table_list: ['postgres.public.moved'],
  });
  const stage = () => ground.probe.rows('SELECT stage FROM table_move_jobs WHERE id = ?', [job]);
  await expect.poll(stage, patience).toEqual([{ stage: 'caught_up' }]);
  const running = await session(primary);
  await running.query(
    'BEGIN; UPDATE items SET n = 5; ALTER TABLE items RENAME n TO renamed; CREATE TABLE never (id int)',
  );
  await ground.sql(primary, "INSERT INTO moved VALUES (3); SELECT nextval('down')");
  await expectSame('SELECT count(*) FROM moved');
  await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'stop_rcr' });
  // What a restore of the standby would find.
  const rows = ground.probe.rows.bind(ground.probe);
  const [target, source] = await shardsOf(standby);
  expect(await readPastMoves({ rows }, standby, [])).toMatchObject([{ job, prepared: { source, target } }]);
  const until = await quietMoment();
  await running.query('COMMIT');
  await ground.sql(primary, "SELECT setval('down', -5000000)");
  await ground.installation.client.cancel(job);
  await ground.installation.ended(job);
  await promote(until);
  expect(await ground.sql(primary, "SELECT max(n) AS n, to_regclass('never') AS never FROM items")).toEqual([
    { n: 1, never: null },
  ]);
  expect(await ground.sql(primary, "SELECT nextval('down') < -6000000 AS is_beyond")).toEqual([
    { is_beyond: true },
  ]);
  await ground.sql(primary, 'CREATE TABLE never (other text)', 'INSERT INTO moved VALUES (4)');
  for (const shard of (await ground.probe.cluster(primary)).shards)
    expect(
      await ground.probe.onStorage(shard.primary, (on) => on.query("SHOW DATABASES LIKE 'kluster_moving'")),
    ).toEqual([]);

  await asSuperuser(standby, "ALTER SYSTEM SET work_mem = '7MB'");
  const returned = await ground.installation.survive(
    'return_rcr',
    { cluster_id: standby },
    killAt('return_rcr:return_rcr/definitions:emptied'),
  );
  expect(returned).toMatchObject({ kills: 1, job: { error: null } });
  expect(JSON.stringify(returned.job.attachment?.['lost_ddl'])).toContain(
    'ALTER TABLE items RENAME n TO renamed',
  );
  await expectSame(
    'SELECT max(n) AS n, (SELECT count(other) FROM never), (SELECT drawn FROM total) FROM items',
  );
  expect(await ground.sql(standby, 'SHOW work_mem')).toEqual([{ work_mem: '7MB' }]);
  const poolers = await ground.probe.rows('SELECT port FROM kluster_poolers');
  expect(poolers).toHaveLength(2);
  for (const { port } of poolers) {
    const count = async () =>
      (await (await session(standby, { port })).query('SELECT n FROM items')).rowCount;
    await expect.poll(() => count().catch(String), patience).toBe(2000);
  }
});

it('uses a new shard, and has a table whose move was switching at the promoted moment', async () => {
  await ground.done('add_shards', { cluster_id: primary, shards: 1, nodes: 1 });
  const [, second = 0, third = 0] = await shardsOf(primary);
  await ground.sql(primary, `CREATE TABLE fresh WITH (shard = ${String(third)}) AS SELECT 1 AS id`);
  await expectSame('TABLE fresh');
  await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'stop_rcr' });
  const { installation } = ground;
  await installation.killManager();
  await installation.startManager(killAt('expand_cluster:move_tables/switch:renamed'));
  const move = { cluster_id: primary, src_shard_id: second, dst_shard_id: third, reverse_window: 0 };
  const job = await installation.submit('expand_cluster', { ...move, table_list: ['postgres.public.moved'] });
  await installation.managerEnded();
  const until = await quietMoment();
  await installation.startManager();
  expect((await installation.ended(job)).error).toBeNull();
  await promote(until);
  expect(await ground.sql(primary, 'SELECT count(*)::int AS n FROM moved')).toEqual([{ n: 4 }]);
  await ground.sql(primary, 'INSERT INTO mirrored VALUES (2); INSERT INTO fresh VALUES (2)');
  for (const shard of (await ground.probe.cluster(primary)).shards)
    expect(
      await ground.probe.storageRow(shard.primary, 'SELECT COUNT(*) AS n FROM `postgres_$$_public`.mirrored'),
    ).toEqual({ n: 2 });
  await ground.done('return_rcr', { cluster_id: standby });
  await expectSame('SELECT count(*) FROM fresh');
});
