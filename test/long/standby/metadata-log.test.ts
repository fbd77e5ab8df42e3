import { Client } from 'pg';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { MetadataDatabase } from '../../../src/control/catalog/database/database.ts';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { clusterId, shardId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { readLog } from '../../../src/features/standby/catalog/metadata-log/read-log.ts';
import { positionAfter, type MetadataTransaction } from '../../../src/features/standby/core/metadata-log.ts';
import { FollowedDefinitions } from '../../../src/features/standby/engines/mysql/definitions/followed-definitions.ts';
import { readMetadataCredentials } from '../../../src/control/manager/secrets.ts';
import { CatalogProbe, eventually, type ProbedCluster } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** The metadata log of one cluster is applied to another one step by step. No rows follow; `definitions` has a whole pair. */

vi.setConfig({ testTimeout: 60_000 });

const { signal } = new AbortController();
let installation: TestInstallation;
let probe: CatalogProbe;
let database: MetadataDatabase;
let primary: ProbedCluster;
let standby: ProbedCluster;
let definitions: FollowedDefinitions;
let position = positionAfter(null);
const sessions: Client[] = [];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.115',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  const create = async (comps: string): Promise<ProbedCluster> => {
    const paras = {
      ha_mode: 'no_rep',
      shards: '1',
      nodes: '1',
      comps,
      dbcfg: '1',
      max_connections: '40',
    };
    return probe.cluster(
      Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']),
    );
  };
  [primary, standby] = [await create('2'), await create('1')];
  const {
    nodes: [at] = [],
    user = '',
    password = '',
  } = (await readMetadataCredentials(installation.home)) ?? {};
  if (at === undefined) throw new Error('there is no metadata server');
  database = MetadataDatabase.open({ ...at, user, password });
  definitions = new FollowedDefinitions({
    cluster: standby.id,
    definitionLog: definitionLogTable(standby.name),
    shards: new Map([[primary.shards[0]?.id ?? 0, shardId(standby.shards[0]?.id ?? 0)]]),
  });
}, 240_000);
afterEach(async () => {
  for (const client of sessions.splice(0)) await client.end();
});
afterAll(async () => {
  await database?.close();
  await probe?.close();
  await installation?.stopManager();
  await installation?.close();
});

/** With the primary's password on both sides. */
async function session({ comps }: ProbedCluster, index = 0): Promise<Client> {
  const comp = comps[index];
  const account = await probe.account(primary.id, 'application');
  const client = new Client({ host: comp?.hostaddr, port: comp?.port, database: 'postgres', ...account });
  client.on('error', () => undefined);
  await client.connect();
  sessions.push(client);
  return client;
}

async function asFollower<T>(work: (metadata: SqlSession) => Promise<T>): Promise<T> {
  const account = await installation.account(`cluster:${String(standby.id)}`, 'metadata');
  return withMysql({ ...database.address, ...account }, signal, work);
}

async function follow(): Promise<readonly MetadataTransaction[]> {
  const id = clusterId(primary.id);
  const cluster = () => Promise.resolve({ id, name: primary.name, superuser: 'kluster_management' });
  const all: MetadataTransaction[] = [];
  for (let hasMore = true; hasMore;) {
    const batch = await readLog({ database, id, cluster, signal }, position);
    ({ position, hasMore } = batch);
    all.push(...batch.transactions);
  }
  await asFollower(async (metadata) => {
    await metadata.query('BEGIN');
    await definitions.apply(metadata, all);
    await metadata.query('COMMIT');
  });
  return all;
}

const awaitReaders = (patienceMs: number): Promise<void> =>
  asFollower((metadata) => {
    const shards = (work: (session: SqlSession) => Promise<void>) =>
      Promise.all(standby.shards.map((shard) => probe.onStorage(shard.primary, work)));
    return definitions.awaitReaders({ metadata, shards, patienceMs, signal });
  });

async function stateOf({ id, name }: ProbedCluster): Promise<unknown> {
  const own = (columns: string, table: string) =>
    probe.rows(`SELECT ${columns} FROM kluster_all_${table} WHERE cluster_id = ? ORDER BY 1, 2`, [id]);
  return {
    log: await probe.rows(
      `SELECT txn_id, objname FROM ${definitionLogTable(name)} WHERE txn_id <> 0 ORDER BY id`,
    ),
    sequences: await own('id, next_value, exhausted', 'shared_sequences'),
    intents: await own('mark, take_back, at_commit, token', 'ddl_intents'),
    lockers: await own('token, locks', 'lockers'),
  };
}

async function expectSameState(): Promise<void> {
  expect(await stateOf(standby)).toEqual(await stateOf(primary));
}

const columnsOf = async (client: Client, table: string): Promise<unknown> =>
  (
    await client.query(
      'SELECT count(*)::int AS n FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0',
      [table],
    )
  ).rows;

it('copies a long log in pages, with the DDL that is running', async () => {
  const [writer, running] = [await session(primary), await session(primary)];
  await writer.query(`CREATE TABLE one (id serial PRIMARY KEY, "né" text); CREATE TABLE two (id int PRIMARY KEY);
    CREATE SEQUENCE down INCREMENT -1`);
  await writer.query("INSERT INTO one DEFAULT VALUES; SELECT nextval('down')");
  await writer.query("COMMENT ON TABLE one IS 'many';".repeat(1100));
  await writer.query("COMMENT ON TABLE one IS 'last'");
  await running.query('BEGIN; ALTER TABLE two ADD more int');
  const copy = await follow();
  expect(copy.map((one) => one.position.gtids === null)).toEqual([true, true, false]);
  await expectSameState();
  await running.query('COMMIT');
  await follow();
  await awaitReaders(30_000);
  await expectSameState();
  const reader = await eventually(() => session(standby));
  expect(await columnsOf(reader, 'two')).toEqual([{ n: 2 }]);
});

it('keeps readers from a table until its DDL has ended, and leaves their sessions open', async () => {
  const [writer, reader] = [await session(primary), await session(standby)];
  await writer.query('BEGIN; ALTER TABLE two DROP more; ALTER TABLE two RENAME TO "twö"');
  await follow();
  await awaitReaders(30_000);
  await expectSameState();
  await expect(reader.query('BEGIN; LOCK two IN ACCESS SHARE MODE NOWAIT')).rejects.toMatchObject({
    code: '55P03',
  });
  await reader.query('ROLLBACK; BEGIN; LOCK one IN ACCESS SHARE MODE NOWAIT; COMMIT');
  await writer.query('COMMIT');
  await follow();
  await awaitReaders(30_000);
  await reader.query('BEGIN; LOCK "twö" IN ACCESS SHARE MODE; COMMIT');
  expect(await columnsOf(reader, '"twö"')).toEqual([{ n: 2 }]);
  await expectSameState();
});

it('takes no lock that the primary has not granted', async () => {
  const [first, second, reader] = [await session(primary, 1), await session(primary), await session(standby)];
  await first.query('BEGIN; SELECT * FROM one');
  const waiting = second.query('ALTER TABLE one ADD late int');
  await eventually(async () =>
    expect(await probe.rows("SELECT 1 FROM kluster_all_lockers WHERE locks LIKE '%3:one%'")).toHaveLength(1),
  );
  await follow();
  await awaitReaders(30_000);
  await reader.query('BEGIN; LOCK one IN ACCESS SHARE MODE NOWAIT; COMMIT');
  await first.query('COMMIT');
  await waiting;
  await follow();
  await awaitReaders(30_000);
  expect(await columnsOf(reader, 'one')).toEqual([{ n: 3 }]);
});

it.each(['', 'BEGIN;'])(
  'cancels a query that is in the way of "%s ALTER TABLE" with 40001',
  async (begin) => {
    const [writer, reader, other] = [await session(primary), await session(standby), await session(standby)];
    await reader.query('BEGIN; LOCK one IN ACCESS SHARE MODE');
    await other.query('BEGIN; LOCK "twö" IN ACCESS SHARE MODE');
    const query = reader.query('SELECT pg_sleep(50)').catch((error: unknown) => error);
    await writer.query(`${begin} ALTER TABLE one ADD added_${String(begin.length)} int`);
    await follow();
    await awaitReaders(200);
    expect(await query).toMatchObject({ code: '40001' });
    await other.query('COMMIT');
    await writer.query('COMMIT');
    await follow();
    await awaitReaders(30_000);
    await expectSameState();
    expect(await probe.rows('SELECT 1 FROM kluster_all_members WHERE fence > 0')).toEqual([]);
  },
);

it('names the branches that a transaction with DDL and rows commits', async () => {
  const writer = await session(primary);
  await writer.query(
    'BEGIN; CREATE TABLE three (id int PRIMARY KEY); INSERT INTO one DEFAULT VALUES; COMMIT',
  );
  const ends = (await follow()).filter(({ endsRound }) => endsRound);
  expect(ends.map(({ commits }) => commits)).toEqual([[expect.stringMatching(/^\d+-\d+-\d+$/)]]);
});

it('fences a compute node that is stopped', async () => {
  const [comp] = standby.comps;
  const control = (action: string) =>
    installation.done('control_instance', {
      hostaddr: comp?.hostaddr,
      port: String(comp?.port),
      control: action,
      machine_type: 'computer',
    });
  await control('stop');
  await (await session(primary)).query('DROP TABLE three');
  await follow();
  await awaitReaders(30_000);
  for (const shard of standby.shards)
    expect(await probe.storageRow(shard.primary, 'SELECT comp_id FROM kunlun_sysdb.kluster_fences')).toEqual({
      comp_id: comp?.id,
    });
  await control('start');
  const reader = await eventually(() => session(standby));
  expect((await reader.query("SELECT to_regclass('three') AS found")).rows).toEqual([{ found: null }]);
});

it('copies what is missing when the binary log is gone', async () => {
  const writer = await session(primary);
  await writer.query("CREATE TABLE four (id int PRIMARY KEY); SELECT setval('down', -5000)");
  await database.administer(async (metadata) => {
    await metadata.query('FLUSH BINARY LOGS');
    // The reader of the last call keeps its log open for some seconds.
    await eventually(async () => {
      await metadata.query('PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 MINUTE');
      expect(await metadata.query('SHOW BINARY LOGS')).toHaveLength(1);
    });
  });
  position = { ...position, gtids: `${position.gtids ?? ''} ` };
  expect((await follow()).map(({ committedAt }) => committedAt === 0)).toEqual([true, false]);
  await expectSameState();
});
