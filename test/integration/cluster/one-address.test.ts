import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Client, DatabaseError, Pool, type Connection } from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { colonAddress, type HostPort } from '../../../src/base/core/model.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { processTree, identityOf, sendSignal } from '../../../src/base/system/process-identity.ts';
import type { Haproxy } from '../../support/clusters/haproxy-process.ts';
import { startHaproxy } from '../../support/clusters/haproxy.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { postgresWithExtension } from '../../support/compute-engines.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Applications that know all compute nodes, or a load balancer, while nodes leave and return. */

const account = { user: 'shop', password: 'An0ther-Secret', database: 'postgres' };
const patience = { timeout: 60_000, interval: 50 };

let installation: TestInstallation;
let id: string;
let first: HostPort;
let second: HostPort;
let poolers: readonly HostPort[];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.155',
    machines: 2,
  });
  const job = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '2',
    dbcfg: '1',
    install_pooler: '1',
    computer_user: account.user,
    computer_password: account.password,
  });
  id = String(Number(job.attachment?.['cluster_id']));
  const { comps, proxies } = await installation.client.cluster(id);
  first = comps[0] ?? expect.fail('no compute node');
  second = comps[1] ?? expect.fail('no second compute node');
  poolers = proxies;
  const session = await connect(first);
  await session.query(`
    CREATE TABLE writes (id int PRIMARY KEY, number bigserial);
    CREATE TABLE notes (what text PRIMARY KEY);
    CREATE TABLE gate (id int PRIMARY KEY, passed int);
    INSERT INTO gate VALUES (1, 0);
    CREATE PROCEDURE in_parts() LANGUAGE plpgsql AS $$
    BEGIN UPDATE gate SET passed = passed + 1; COMMIT; INSERT INTO notes VALUES ('procedure'); END $$`);
  await session.end();
});
afterAll(() => installation.close());

async function connect({ hostaddr, port }: HostPort): Promise<Client> {
  const client = new Client({ host: hostaddr, port, ...account });
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

/** With the SQLSTATE, or else the message, of the error that has ended it. */
async function open(at: HostPort): Promise<Client & { endedBy?: unknown }> {
  const client: Client & { endedBy?: unknown } = await connect(at);
  client.once('error', (error) => (client.endedBy = 'code' in error ? error.code : error.message));
  onTestFinished(() => client.end());
  return client;
}

const health = async ({ hostaddr, port }: HostPort): Promise<number> =>
  (await fetch(`http://${hostaddr}:${String(port + 2)}/health`)).status;

const order = ({ hostaddr, port }: HostPort, control: string) => ({ hostaddr, port: String(port), control });
const control = (at: HostPort, verb: string) => installation.done('control_instance', order(at, verb));
const url = async (...flags: readonly string[]): Promise<string> =>
  (await succeeds(installation.home.directory, 'url', '--application', '--all', ...flags)).trim();

/** The address of the server that psql has chosen. */
async function chosenBy(address: string): Promise<string> {
  const { file, args } = (await postgresWithExtension()).command('psql', [
    '-Xc',
    String.raw`\echo :HOST::PORT`,
  ]);
  return (await promisify(execFile)(file, [...args, address])).stdout.trim();
}

async function column(statement: string): Promise<readonly unknown[]> {
  const session = await connect(first);
  const { rows } = await session.query<unknown[]>({ text: statement, rowMode: 'array' });
  await session.end();
  return rows.map(([value]) => value);
}

/** Sends statements of the extended protocol without a Sync. The result sends more, and then the Sync. */
function pipeline(client: Client, statements: readonly string[]): (last: string) => Promise<void> {
  const send = (connection: Connection, text: string): void => {
    connection.parse({ name: '', text, types: [] }, false);
    connection.bind({}, false);
    connection.execute({}, false);
  };
  const ended = new Promise<void>((resolve, reject) => {
    client.query({
      submit(connection: Connection) {
        for (const text of statements) send(connection, text);
        connection.flush();
      },
      handleCommandComplete: () => undefined,
      handleReadyForQuery: resolve,
      handleError: reject,
    });
  });
  return (last) => {
    send(client.connection, last);
    client.connection.sync();
    return ended;
  };
}

it('the URL names all compute nodes, and refuses what names one server', async () => {
  const servers = `${colonAddress(first)},${colonAddress(second)}/postgres`;
  expect(await url()).toBe(`postgres://shop:An0ther-Secret@${servers}?connect_timeout=5`);
  expect(await url('--jdbc', '--sslrootcert', '/etc/a b.pem')).toBe(
    `jdbc:postgresql://${servers}?user=shop&password=An0ther-Secret&sslmode=verify-full&sslrootcert=%2Fetc%2Fa%20b.pem&connectTimeout=5&loadBalanceHosts=true`,
  );
  const refused = await kluster(installation.home.directory, ['url', '--all', '--comp', 'comp2']);
  expect(refused.stderr).toContain('cannot be combined with --comp');
});

it('a node that stops ends each session between two transactions, and drivers take the next one', async () => {
  const pooler = poolers[0] ?? expect.fail('no pooler');
  const verified = ['--sslrootcert', installation.home.serverAuthorityFile];
  const [direct, pooled] = await Promise.all([url(...verified), url('--pooler', ...verified)]);
  expect(await chosenBy(direct)).toBe(colonAddress(first));
  const [keeper, idle, inTransaction, calling, several, piping, throughPooler] = await Promise.all([
    open(second),
    open(first),
    open(first),
    open(first),
    open(first),
    open(first),
    open(pooler),
  ]);
  await keeper.query('BEGIN; UPDATE gate SET passed = 0');
  await inTransaction.query("BEGIN; INSERT INTO notes VALUES ('transaction')");
  await throughPooler.query("BEGIN; INSERT INTO notes VALUES ('pooled')");
  const waiting = [
    calling.query('CALL in_parts()'),
    several.query("BEGIN; UPDATE gate SET passed = passed + 1; COMMIT; INSERT INTO notes VALUES ('several')"),
  ];
  const endPipeline = pipeline(piping, ['BEGIN', "INSERT INTO notes VALUES ('pipeline 1')", 'COMMIT']);
  await expect.poll(() => Promise.all([health(first), health(pooler)])).toEqual([200, 200]);

  const job = await installation.submit('control_instance', order(first, 'stop'));
  await expect.poll(() => health(first), patience).toBe(503);
  await expect.poll(() => idle.endedBy, patience).toBe('57P01');
  expect(await health(pooler)).toBe(503);
  await expect.poll(() => health(second)).toBe(200);
  await expect(connect(first)).rejects.toMatchObject({ code: '57P03' });
  expect(await chosenBy(direct)).toBe(colonAddress(second));
  const viaConnect = await kluster(installation.home.directory, ['connect', '--', '-Xqc', 'SELECT']);
  expect(viaConnect.exitCode).toBe(0);
  expect(
    await installation.client.runStatement(Number(id), { statement: 'SELECT inet_server_port()' }),
  ).toMatchObject({
    rows: [[String(second.port)]],
  });

  await keeper.query('COMMIT');
  await Promise.all([...waiting, endPipeline("INSERT INTO notes VALUES ('pipeline 2')")]);
  await inTransaction.query('COMMIT');
  await expect(inTransaction.query("INSERT INTO notes VALUES ('too late')")).rejects.toThrow();
  await throughPooler.query('COMMIT');
  const stopped = await installation.ended(job);
  expect(stopped.status).toBe('done');
  expect(JSON.stringify(stopped)).not.toMatch(/rolls back|could not/);
  expect([calling, several, piping].map(({ endedBy }) => endedBy)).toEqual(['57P01', '57P01', '57P01']);
  await expect.poll(() => throughPooler.endedBy, patience).toBeDefined();
  expect(await chosenBy(pooled)).toBe(colonAddress(poolers[1] ?? pooler));

  await control(first, 'start');
  expect(await chosenBy(pooled)).toBe(colonAddress(pooler));
  await expect.poll(() => Promise.all([health(first), health(pooler)])).toEqual([200, 200]);
  expect((await column('SELECT what FROM notes ORDER BY what')).join()).toBe(
    'pipeline 1,pipeline 2,pooled,procedure,several,transaction',
  );
});

it('a node that stops gives back the values of sequences, for which the others would wait', async () => {
  const [holder, other] = await Promise.all([open(first), open(second)]);
  await holder.query('CREATE SEQUENCE tickets');
  const next = "SELECT nextval('tickets')::int AS ticket";
  let last = 0;
  const drawing = (async () => {
    for (;;) last = (await holder.query<{ ticket: number }>(next)).rows[0]?.ticket ?? 0;
  })().catch(() => undefined);
  await expect.poll(() => last, patience).toBeGreaterThan(100);
  await control(first, 'stop');
  await drawing;
  expect((await other.query(next)).rows).toEqual([{ ticket: last + 1 }]);
  await control(first, 'start');
});

it('a drain ends with its manager and with its job', async () => {
  const session = await open(first);
  await session.query('BEGIN');
  const job = await installation.submit('control_instance', order(first, 'stop'));
  await expect.poll(() => health(first), patience).toBe(503);
  await installation.stopManager();
  await expect.poll(() => health(first), patience).toBe(200);
  await installation.startManager();
  await expect.poll(() => health(first), patience).toBe(503);
  await installation.client.cancel(job);
  expect((await installation.ended(job)).status).toBe('failed');
  expect((await installation.client.cluster(id)).comps[0]?.status).toBe('active');
  await expect.poll(() => health(first), patience).toBe(200);
  await session.query('COMMIT');
  expect((await session.query('SELECT 1')).rowCount).toBe(1);
  await expect(session.query("SET kluster.drain = 'dismiss'")).rejects.toMatchObject({ code: '42501' });
});

it('a pooler takes no new transaction while its node waits for open ones, and is no trouble when it has stopped', async () => {
  const pooler = poolers[0] ?? expect.fail('no pooler');
  const [holder, other] = [await open(pooler), await open(pooler)];
  await holder.query("BEGIN; INSERT INTO notes VALUES ('late')");
  const job = await installation.submit('control_instance', order(first, 'stop'));
  await expect
    .poll(() => other.query('SELECT 1').then(() => '', String), patience)
    .toMatch(/shutting down|not queryable|terminated/);
  // Longer than the agent lets other engines close.
  await pause(7000);
  await holder.query('COMMIT');
  expect(await installation.ended(job)).toMatchObject({ status: 'done', notes: [] });
  expect(await installation.client.cluster(id)).toMatchObject({
    troubles: [],
    proxies: [{ status: 'manual_stop' }, { status: 'active' }],
  });
  await control(first, 'start');
  expect(await column("SELECT what FROM notes WHERE what = 'late'")).toEqual(['late']);
});

it('a node that hangs fails its health check', async () => {
  const [comp] = (await installation.client.cluster(id)).comps;
  const processes = processTree(identityOf(comp?.pid ?? 0) ?? expect.fail('the node does not run'));
  for (const process of processes) sendSignal(process, 'SIGSTOP');
  try {
    await expect.poll(() => health(first), patience).toBe(503);
  } finally {
    for (const process of processes) sendSignal(process, 'SIGCONT');
  }
  await expect.poll(() => health(first), patience).toBe(200);
});

it('a node that is made anew lets a transaction end', async () => {
  const session = await open(second);
  await session.query("BEGIN; INSERT INTO notes VALUES ('rebuilt')");
  const { comps } = await installation.client.cluster(id);
  const job = await installation.submit('rebuild_comp', {
    cluster_id: id,
    comp_id: String(comps[1]?.comp_id),
  });
  await expect.poll(() => health(second), patience).toBe(503);
  await session.query('COMMIT');
  expect(await installation.ended(job)).toMatchObject({ status: 'done', notes: [] });
  expect(await column("SELECT what FROM notes WHERE what = 'rebuilt'")).toEqual(['rebuilt']);
  await expect.poll(() => health(second), patience).toBe(200);
});

let lastId = 0;

/** Writers that repeat a write only if they got no session, or were dismissed. Any other error ends them. */
function startWriters({ hostaddr, port }: HostPort) {
  const pool = new Pool({ host: hostaddr, port, ...account, max: 4 });
  pool.on('error', () => undefined);
  pool.on('connect', (client) => client.on('error', () => undefined));
  const state = { isOver: false, written: 0 };
  const attempt = async (values: number[]): Promise<boolean> => {
    const client = await pool.connect().catch(() => null);
    if (client === null) return false;
    try {
      await client.query('INSERT INTO writes (id) VALUES ($1)', values);
      client.release();
      return true;
    } catch (error) {
      client.release(true);
      if (error instanceof DatabaseError && error.detail?.includes('between two transactions') === true)
        return false;
      throw error;
    }
  };
  const write = async (): Promise<void> => {
    lastId += 1;
    const values = [lastId];
    while (!(await attempt(values)) && !pool.ending) await pause(10);
    state.written += 1;
  };
  const writers = Promise.allSettled(
    Array.from({ length: 4 }, async () => {
      while (!state.isOver) await write();
    }),
  );
  onTestFinished(async () => {
    state.isOver = true;
    await pool.end();
  });
  return {
    async progress(): Promise<void> {
      const before = state.written;
      await expect.poll(() => state.written, patience).toBeGreaterThan(before + 20);
    },
    async stop(): Promise<readonly unknown[]> {
      state.isOver = true;
      const outcomes = await writers;
      return outcomes.filter(({ status }) => status === 'rejected');
    },
  };
}

let haproxy: Haproxy;

it('busy writers behind the HAProxy of the manual lose nothing and write nothing twice', async () => {
  haproxy = await startHaproxy({ hostaddr: '127.0.155.2', port: 35_432 }, [first, second]);
  const writers = startWriters(haproxy);
  await writers.progress();
  const asks = "SELECT FROM pg_stat_activity WHERE application_name = 'kluster health'";
  const watcher = await open(second);
  await expect.poll(async () => (await watcher.query(asks)).rowCount, patience).toBeGreaterThan(0);
  await control(second, 'restart');
  await writers.progress();
  await control(first, 'stop');
  await writers.progress();
  await control(first, 'start');
  expect(await writers.stop()).toEqual([]);
  expect(await column('SELECT count(*)::int FROM writes')).toEqual([lastId]);
  expect(haproxy.log()).toMatch(/comp2 enters drain state/);
});

it('HAProxy passes clients on while no agent runs, and while a node is deleted', async () => {
  const writers = startWriters(haproxy);
  await writers.progress();
  for (const { hostaddr } of installation.machines) await installation.stopAgent(hostaddr);
  await expect(health(first)).rejects.toThrow();
  await writers.progress();
  await (await open(haproxy)).query('SELECT count(*) FROM writes');
  for (const { hostaddr } of installation.machines) await installation.startAgent(hostaddr);
  await expect
    .poll(async () => (await installation.client.status()).machines.map(({ status }) => status), patience)
    .not.toContain('offline');

  const idle = await open(second);
  const { comps } = await installation.client.cluster(id);
  await installation.done('delete_comp', { cluster_id: id, comp_id: String(comps[1]?.comp_id) });
  await writers.progress();
  expect(await writers.stop()).toEqual([]);
  expect(idle.endedBy).toBe('57P01');
  expect(await column('SELECT count(*)::int FROM writes')).toEqual([lastId]);
});
