import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import mysql, { type Connection, type RowDataPacket } from 'mysql2/promise';
import { Client } from 'pg';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readKeys } from '../../../src/agent/trust/read-keys.ts';
import { defineXpanelMetadata } from '../../../src/control/catalog/xpanel.ts';
import { serverAccess } from '../../../src/control/cli/server-access.ts';
import type { ClusterJson } from '../../../src/base/core/api/rest-types.ts';
import { pooler } from '../../../src/base/engines/pgbouncer/proxy-kind.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { scramVerifier } from '../../../src/base/engines/postgres/scram.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { TestInstallation } from '../../support/installation.ts';
import { expectNothingLeft, onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Applications behind the proxies and the poolers of a cluster. */

const application = { user: 'shop', password: 'An0ther-Secret' };
const connectTimeout = 5000;
const patience = { timeout: 60_000, interval: 200 };

let installation: TestInstallation;
let id: string;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.44', machines: 1 });
  const job = await installation.done('create_cluster', {
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
    install_proxysql: '1',
    computer_user: application.user,
    computer_password: application.password,
  });
  const made = job.attachment?.['cluster_id'];
  if (typeof made !== 'string') throw new Error('create_cluster did not tell the id of the cluster');
  id = made;
});
afterAll(() => installation.close());

const cluster = (): Promise<ClusterJson> => installation.client.cluster(id);

async function connect(reads = false): Promise<Connection> {
  const [proxy] = (await cluster()).proxies;
  if (proxy === undefined) throw new Error('the cluster has no proxy');
  const port = proxy.port + (reads ? 1 : 0);
  const session = await mysql.createConnection({
    host: proxy.hostaddr,
    port,
    ...application,
    connectTimeout,
    allowPublicKeyRetrieval: true,
  });
  session.on('error', () => undefined);
  return session;
}

async function withSession<T>(work: (session: Connection) => Promise<T>, reads = false): Promise<T> {
  const session = await connect(reads);
  try {
    return await work(session);
  } finally {
    session.destroy();
  }
}

const primaryOf = ({ shards: [shard] }: ClusterJson) => shard?.nodes.find(({ role }) => role === 'source');

it('proxies are refused for several shards, and for a user whose name is too long for MySQL', async () => {
  const paras = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', install_proxysql: '1' };
  await expect(installation.submit('create_cluster', { ...paras, shards: '2' })).rejects.toThrow(
    /paras\.shards.*install_proxysql/,
  );
  await expect(
    installation.submit('create_cluster', { ...paras, computer_user: 'a'.repeat(33) }),
  ).rejects.toThrow(/computer_user.*at most 32/);
});

it('the application finds its proxy where clients look for it, and has databases of its own', async () => {
  const [row] = await onMetadata(installation, (session) =>
    session.query("SELECT hostaddr, user_name, passwd FROM proxysql_nodes WHERE status = 'active'"),
  );
  if (row === undefined) throw new Error('no proxy is recorded');
  expect([textOf(row, 'user_name'), textOf(row, 'passwd')]).toEqual([application.user, application.password]);
  await withSession(async (session) => {
    await session.query('CREATE DATABASE shop');
    await session.query('CREATE TABLE shop.orders (id bigint PRIMARY KEY, item varchar(20), KEY (item))');
    await session.query("INSERT INTO shop.orders VALUES (0, 'apple')");
  });
  await expect
    .poll(
      () =>
        withSession(
          (session) => session.query('SELECT id, @@super_read_only AS closed FROM shop.orders'),
          true,
        ),
      patience,
    )
    .toMatchObject([[{ id: 0, closed: 1 }], expect.anything()]);
});

it('it may change rows of tables that compute nodes manage, but not their definitions', async () => {
  const [comp] = (await cluster()).comps;
  if (comp === undefined) throw new Error('no compute node');
  const address = { hostaddr: comp.hostaddr, port: comp.port, ...application, database: 'postgres' };
  const onCompute = <T>(statement: string): Promise<T> =>
    withPostgres(address, AbortSignal.timeout(60_000), (session) => session.query(statement)) as Promise<T>;
  await onCompute('CREATE TABLE stock (id int PRIMARY KEY, amount int)');
  await withSession(async (session) => {
    await session.query('INSERT INTO `postgres_$$_public`.stock VALUES (1, 5)');
    for (const statement of [
      'ALTER TABLE `postgres_$$_public`.stock ADD COLUMN x int',
      'DROP TABLE `postgres_$$_public`.stock',
    ])
      await expect(session.query(statement)).rejects.toThrow(/command denied/);
    await expect(session.query('SELECT * FROM mysql.user')).rejects.toThrow(/command denied/);
  });
  expect(await onCompute('SELECT amount FROM stock')).toEqual([{ amount: 5 }]);
});

it('writes go on after the primary was killed, and none is lost', async () => {
  const acknowledged: number[] = [0];
  let next = 1;
  const write = async (): Promise<void> => {
    const number = next++;
    await withSession((session) => session.query('INSERT INTO shop.orders VALUES (?, ?)', [number, 'plum']));
    acknowledged.push(number);
  };
  for (let count = 0; count < 5; count += 1) await write();
  const before = primaryOf(await cluster());
  process.kill(before?.pid ?? expect.fail('no process'), 'SIGKILL');
  for (const until = performance.now() + 120_000; acknowledged.length < 12; await sleep(20)) {
    if (performance.now() > until) throw new Error('no write succeeds after the failover');
    await write().catch(() => undefined);
  }
  const [rows] = await withSession((session) => session.query<RowDataPacket[]>('SELECT id FROM shop.orders'));
  const present = new Set(rows.map((row) => Number(row['id'])));
  expect(acknowledged.filter((number) => !present.has(number))).toEqual([]);
  expect(primaryOf(await cluster())?.node_id).not.toBe(before?.node_id);
});

it('more clients than a compute node accepts share its connections, and survive its restart', async () => {
  await installation.done('set_poolers', { cluster_id: id, install_pooler: '1' });
  const signal = AbortSignal.timeout(60_000);
  const access = await serverAccess(installation.home, { cluster: id, beside: pooler }, signal);
  const { hostaddr: host, port, user, password, database, authority = '' } = access;
  const ssl = { ca: await readFile(authority, 'utf8'), checkServerIdentity: () => undefined };
  // The compute node accepts 100.
  const clients = Array.from(
    { length: 120 },
    () => new Client({ host, port, user, password, database: database ?? '', ssl }),
  );
  const ask = (): Promise<readonly unknown[]> =>
    Promise.all(
      clients.map(async (client, number) => {
        const statement = { name: 'next', text: 'SELECT $1::int + 1 AS next', values: [number] };
        return (await client.query<{ next: number }>(statement)).rows[0]?.next;
      }),
    );
  const answers = clients.map((_, number) => number + 1);
  try {
    await Promise.all(clients.map((client) => client.connect()));
    expect(await ask()).toEqual(answers);
    const [comp] = (await cluster()).comps;
    const at = { hostaddr: comp?.hostaddr, port: String(comp?.port) };
    await installation.done('control_instance', { ...at, control: 'restart' });
    expect(await ask()).toEqual(answers);
    const metrics = await (await fetch(`http://${host}:${String(port + 2)}/metrics`)).text();
    expect(metrics).toMatch(/pgbouncer_pools_client_active_connections\{.*user="shop"\} 120/);
  } finally {
    await Promise.all(clients.map((client) => client.end()));
  }
});

it('what other machines know opens no pooler, also not one that an earlier version has started', async () => {
  const poolerNow = async () => (await cluster()).proxies.find(({ kind }) => kind === pooler.name);
  const before = await poolerNow();
  if (typeof before?.pid !== 'number') throw new Error('no pooler runs');
  const { hostaddr: host, port, pid } = before;
  const { localPassword } = (await readKeys(installation.home.secretFile)).keys;
  const enters = async (user: string, password: string, database: string): Promise<boolean> => {
    const client = new Client({
      host,
      port,
      user,
      password,
      database,
      connectionTimeoutMillis: connectTimeout,
    });
    client.on('error', () => undefined);
    const isOpen = await client.connect().then(
      () => true,
      () => false,
    );
    await client.end();
    return isOpen;
  };
  const opened = async (): Promise<readonly boolean[]> => [
    await enters('kluster_pooler', localPassword, 'pgbouncer'),
    await enters('kluster_pooler', localPassword, 'postgres'),
    await enters('kluster_pooler', 'md5', 'postgres'),
    await enters('kluster_agent', 'md5', 'postgres'),
  ];
  const nothing = [false, false, false, false];
  expect(await opened()).toEqual(nothing);

  const command = (await readFile(`/proc/${String(pid)}/cmdline`, 'utf8')).split('\0');
  const file = command.find((word) => word.endsWith('pgbouncer.ini')) ?? '';
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace(/^admin_users = .*$/m, 'admin_users = kluster_pooler'));
  const passwords = `"kluster_pooler" "${scramVerifier(localPassword)}"\n`;
  await writeFile(join(dirname(file), 'passwords'), passwords);
  process.kill(pid, 'SIGHUP');
  await expect.poll(opened, patience).toEqual([true, true, false, false]);
  await installation.stopAgent(host);
  await installation.startAgent(host);
  await expect.poll(opened, patience).toEqual(nothing);
  await expect.poll(poolerNow, patience).toMatchObject({ pid, status: 'active' });
});

it('a new compute node brings a proxy and a pooler, and takes them along; a proxy can be stopped', async () => {
  const { hostaddr, port } = (await cluster()).comps[0] ?? expect.fail('no compute node');
  const { user, password } = application;
  const setPassword = (to: string, from: string): Promise<unknown> =>
    withPostgres(
      { hostaddr, port, user, password: from, database: 'postgres' },
      AbortSignal.timeout(60_000),
      (session) => session.query(`ALTER ROLE shop PASSWORD '${to}'`),
    );
  await setPassword('Changed-by-its-0wner', password);
  await onMetadata(installation, defineXpanelMetadata);
  await installation.done('add_comps', { cluster_id: id, comps: '1' });
  await setPassword(password, 'Changed-by-its-0wner');
  const shown = await onMetadata(installation, (session) =>
    session.query('SELECT passwd FROM comp_nodes UNION SELECT passwd FROM proxysql_nodes ORDER BY 1 DESC'),
  );
  expect(shown).toEqual([{ passwd: 'kluster_xpanel' }, { passwd: null }]);
  const { proxies, comps } = await cluster();
  expect(proxies.map(({ comp_name: name, kind, status }) => [name, kind, status])).toEqual(
    comps.flatMap(({ comp_name: name }) => ['proxy', 'pooler'].map((kind) => [name, kind, 'active'])),
  );
  await installation.done('delete_comp', { cluster_id: id, comp_id: String(comps[1]?.comp_id) });
  expect((await cluster()).proxies).toHaveLength(2);
  await installation.done('set_poolers', { cluster_id: id, install_pooler: '0' });
  const [proxy, ...others] = (await cluster()).proxies;
  expect(others).toEqual([]);
  const at = { hostaddr: proxy?.hostaddr, port: String(proxy?.port) };
  await installation.done('control_instance', { ...at, control: 'stop' });
  await expect(connect()).rejects.toThrow(/ECONNREFUSED/);
  await installation.done('control_instance', { ...at, control: 'start' });
  await withSession((session) => session.query('SELECT 1'));
});

it('a shard more is refused, the doctor finds nothing, and the cluster leaves nothing behind', async () => {
  await expect(installation.run('add_shards', { cluster_id: id, shards: '1', nodes: '3' })).rejects.toThrow(
    /install_proxysql/,
  );
  await expect
    .poll(
      async () => (await installation.emit({ job_type: 'doctor', paras: { cluster_id: id } }))['attachment'],
      patience,
    )
    .toMatchObject({ findings: [] });
  await installation.done('delete_cluster', { cluster_id: id });
  await expectNothingLeft(installation);
});
