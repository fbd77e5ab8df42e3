import { Client } from 'pg';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../src/base/core/json.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { numberOf, type SqlAddress, type SqlSession } from '../../src/base/engines/sql.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { askDoctor } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { accounts, money, writeMoving } from '../support/moving-writer.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Jobs keep the partitions of tables that are partitioned alike together, while an application writes to them. */

const patienceMs = 300_000;

let installation: TestInstallation;
let probe: CatalogProbe;
let address: SqlAddress;
let id = 0;
let writers = 0;

const session = <T>(run: (own: SqlSession) => Promise<T>): Promise<T> =>
  withPostgres(address, AbortSignal.timeout(patienceMs), run);

const numbers = (query: string): Promise<readonly number[]> =>
  session(async (own) => (await own.rows(query)).map((row) => numberOf(row, 'n')));

function distributed(table: string, columns: string, key: string): string {
  const partitions = ['0', '1', '2', '3'].map(
    (rest) =>
      `CREATE TABLE ${table}_${rest} PARTITION OF ${table} FOR VALUES WITH (MODULUS 4, REMAINDER ${rest})`,
  );
  return [`CREATE TABLE ${table} (${columns}) PARTITION BY HASH (${key})`, ...partitions].join('; ');
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.159',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  const shape = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', dbcfg: '1', max_connections: '60' };
  id = Number((await installation.done('create_cluster', shape)).attachment?.['cluster_id']);
  const { hostaddr, port } = (await probe.cluster(id)).comps[0] ?? expect.fail('there is no compute node');
  address = { hostaddr, port, ...(await probe.account(id, 'application')), statementTimeoutMs: patienceMs };
  await session(async (own) => {
    for (const statement of [
      distributed('accounts', 'id int PRIMARY KEY, balance bigint', 'id'),
      distributed('audit', 'id bigint PRIMARY KEY, note text', 'id'),
      distributed('orders', 'id bigint PRIMARY KEY', 'id'),
      distributed('lines', 'id bigint, "order" bigint REFERENCES orders ON DELETE CASCADE', '"order"'),
      'CREATE TABLE elsewhere (id int PRIMARY KEY, balance bigint) WITH (shard = all)',
      `INSERT INTO accounts SELECT i, ${String(money)} FROM generate_series(0, ${String(accounts - 1)}) i`,
      'INSERT INTO elsewhere SELECT i, 0 FROM generate_series(1, 9) i',
    ])
      await own.query(statement);
  });
  await installation.done('add_shards', { cluster_id: String(id), shards: '1', nodes: '1' });
});
afterAll(async () => {
  if (id !== 0) await installation.done('delete_cluster', { cluster_id: String(id) });
  await probe?.close();
  await installation?.close();
});

/** Runs the job while a session writes, and checks that no statement has failed and no row is lost. */
async function whileWriting(jobType: string, paras: JsonObject): Promise<JobJson> {
  const going = { on: true };
  const writer = (writers += 1);
  const writing = session((own) => writeMoving(own, writer, going));
  const job = await installation
    .submit(jobType, { cluster_id: String(id), reverse_window: '0', ...paras })
    .then((submitted) => installation.ended(submitted, patienceMs))
    .finally(() => {
      going.on = false;
    });
  const { acknowledged, failures } = await writing;
  expect(job).toMatchObject({ status: 'done' });
  expect(failures).toEqual([]);
  expect(acknowledged).not.toEqual([]);
  const stored = (table: string) =>
    numbers(`SELECT id AS n FROM ${table} WHERE id / 1000000 = ${String(writer)} ORDER BY id`);
  const kept = acknowledged.filter((number) => number % 2 === 0);
  expect([await stored('audit'), await stored('orders'), await stored('lines')]).toEqual([
    acknowledged,
    kept,
    kept,
  ]);
  const total = 'SELECT (SELECT sum(balance) FROM accounts) + (SELECT sum(balance) FROM elsewhere) AS n';
  expect(await numbers(total)).toEqual([accounts * money]);
  return job;
}

/** How many groups each shard has; a group that is apart counts on each of its shards. */
const groupsOfShards = (): Promise<readonly number[]> =>
  numbers(
    'SELECT count(DISTINCT group_id) AS n FROM kluster.partition_groups GROUP BY shard_id ORDER BY shard_id',
  );

const notices = async (): Promise<unknown> => (await askDoctor(installation.client)).notices;

/** The shard of a partition, and the other one of the first two shards. */
async function wayOf(partition: string): Promise<{ readonly from: string; readonly to: string }> {
  const [from] = await numbers(`SELECT relshardid AS n FROM kluster.pg_class WHERE relname = '${partition}'`);
  const to = (await probe.cluster(id)).shards.find((shard) => shard.id !== from)?.id;
  return { from: String(from), to: String(to) };
}

test('rebalance gives a new shard half of the groups, each with one move', async () => {
  const { attachment } = await whileWriting('rebalance', {});
  const group = { tables: Array.from({ length: 4 }, () => expect.any(String) as unknown) };
  expect(attachment?.['moves']).toMatchObject([group, group]);
  expect(await groupsOfShards()).toEqual([2, 2]);
  expect(await notices()).toEqual([]);
});

test('a move of a part of a group warns, the doctor names the group, and rebalance brings it together', async () => {
  const { from, to } = await wayOf('orders_0');
  const paras = {
    src_shard_id: from,
    dst_shard_id: to,
    table_list: 'postgres.public.orders_0',
    drop_old_table: '1',
  };
  const warning = expect.stringContaining('postgres.public.lines_0 too');
  const preview = await installation.client.preview({
    job_type: 'expand_cluster',
    paras: { cluster_id: String(id), ...paras },
  });
  expect(preview.notes).toEqual([warning]);
  expect((await whileWriting('expand_cluster', paras)).notes).toContainEqual(warning);
  expect(await notices()).toMatchObject([
    { what: 'partitions_apart', why: expect.stringContaining(`public.orders_0 on shard ${to}`) },
  ]);
  const { attachment } = await whileWriting('rebalance', {});
  expect(attachment?.['moves']).toMatchObject([{ tables: ['postgres.postgres_$$_public.orders_0'] }]);
  expect(await groupsOfShards()).toEqual([2, 2]);
});

test('split_shard takes a whole group, whose foreign key still holds', async () => {
  await whileWriting('split_shard', { shard_id: (await wayOf('orders_0')).from });
  expect((await groupsOfShards()).toSorted((one, other) => one - other)).toEqual([1, 1, 2]);
  await session(async (own) => {
    for (let order = 1; order <= 12; order += 1)
      await expect(own.rows('INSERT INTO lines VALUES (1, $1)', [order])).rejects.toMatchObject({
        sqlState: '23503',
      });
  });
});

test('a new table joins the groups where they are now, and ALTER TABLE warns if it leaves them', async () => {
  const { hostaddr: host, port, user, password } = address;
  const client = new Client({ host, port, user, password, database: 'postgres' });
  const messages: unknown[] = [];
  client.on('notice', ({ message }) => messages.push(message));
  await client.connect();
  try {
    await client.query(distributed('later', 'id smallint', 'id'));
    expect((await groupsOfShards()).toSorted((one, other) => one - other)).toEqual([1, 1, 2]);
    await client.query(`ALTER TABLE later_1 SET (shard = ${(await wayOf('later_1')).to})`);
  } finally {
    await client.end();
  }
  expect(messages).toContainEqual(expect.stringContaining('"accounts_1" has the same bounds as a moved one'));
});

test('SET (shard) moves all partitions of a distributed table, which stays distributed', async () => {
  await session((own) =>
    own.query(
      'CREATE TABLE spread WITH (distribute_by = id, partitions = 3) AS SELECT generate_series(1, 100) AS id',
    ),
  );
  const shards = `SELECT relshardid AS n FROM kluster.pg_class WHERE relname LIKE 'spread_p%'`;
  expect(new Set(await numbers(shards)).size).toBeGreaterThan(1);
  const { to } = await wayOf('spread_p0');
  await session((own) => own.query(`ALTER TABLE spread SET (shard = ${to})`));
  expect((await numbers(shards)).map(String)).toEqual([to, to, to]);
  expect(await numbers('SELECT sum(id) AS n FROM ONLY spread')).toEqual([5050]);
});
