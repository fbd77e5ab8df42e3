import { Client } from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { serverAccess } from '../../../src/control/cli/server-access.ts';
import { parseSessionId, sessionId } from '../../../src/base/core/api/session-id.ts';
import { statementOrders } from '../../../src/base/core/api/statement-query.ts';
import type { ClusterJson, ClusterSessionJson } from '../../../src/base/core/api/rest-types.ts';
import { colonAddress } from '../../../src/base/core/model.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { Metrics } from '../../support/api/metrics.ts';
import { TestBrowser } from '../../support/browser.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { TestInstallation } from '../../support/installation.ts';
import { runPython } from '../../support/python.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** What is slow and who waits, in a cluster with two compute nodes: through the console, the command line and the API. */

type Comp = ClusterJson['comps'][number];

const account = { user: 'shop', password: 'a-password-of-the-shop' };
const patient = { timeout: 90_000, interval: 500 };
const slow = "SELECT id, pg_sleep(0.4) FROM orders WHERE md5(note) = md5('note 77')";
const slowText = /FROM orders WHERE md5\(note\)/;

let installation: TestInstallation;
let cluster: number;
let first: Comp;
let second: Comp;

async function connect({ hostaddr: host, port }: Comp, application: string): Promise<Client> {
  const client = new Client({ host, port, ...account, database: 'postgres', application_name: application });
  // Tests end sessions on purpose.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

async function session(comp: Comp, application: string): Promise<Client> {
  const client = await connect(comp, application);
  onTestFinished(() => client.end());
  return client;
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.111',
    machines: 2,
  });
  const { attachment } = await installation.done('create_cluster', {
    nick_name: 'shop',
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '2',
    dbcfg: '1',
    computer_user: account.user,
    computer_password: account.password,
  });
  cluster = Number(attachment?.['cluster_id']);
  const [one, other] = (await installation.client.cluster(String(cluster))).comps;
  if (one === undefined || other === undefined) throw new Error('the cluster has not two compute nodes');
  [first, second] = [one, other];
  const client = await connect(first, 'setup');
  await client.query('CREATE TABLE orders (id integer PRIMARY KEY, note text)');
  await client.query("INSERT INTO orders SELECT n, 'note ' || n FROM generate_series(1, 20000) AS n");
  await client.end();
});
afterAll(() => installation.close());

const sessions = () => installation.client.sessions(cluster);

async function sessionOf(application: string): Promise<ClusterSessionJson> {
  const found = (await sessions()).sessions.find((one) => one.application === application);
  if (found === undefined) throw new Error(`there is no session of ${application}`);
  return found;
}

/** A transaction on the second compute node holds a row, for which a statement on the first one waits. */
async function block(id: number) {
  const [holder, waiter] = [await session(second, 'forgetful'), await session(first, 'checkout')];
  await holder.query('BEGIN');
  await holder.query(`UPDATE orders SET note = 'held' WHERE id = ${String(id)}`);
  const outcome = waiter
    .query("UPDATE orders SET note = note || ', paid' WHERE id = $1 RETURNING note", [id])
    .then(
      ({ rows }): unknown => rows,
      (error: unknown) => error,
    );
  const tree = async () =>
    (await sessions()).lock_waits.map(({ application, depth }) => [depth, application]);
  await expect.poll(tree, patient).toEqual([
    [0, 'forgetful'],
    [1, 'checkout'],
  ]);
  return { holder, outcome };
}

test('the console finds a slow statement of one compute node and a blocking session of the other, and ends it', async () => {
  const reports = await session(first, 'reports');
  for (let call = 0; call < 5; call += 1) await reports.query(slow);
  const browser = await TestBrowser.start(installation.url);
  onTestFinished(() => browser.close());
  const page = await browser.open(`/console/clusters/${String(cluster)}`);
  await page.getByRole('link', { name: 'Statements' }).click();
  const row = page.getByRole('row').filter({ hasText: slowText });
  await row.getByText('reads far more than it returns').waitFor(patient);
  await browser.picture(page, 'real-statements');
  await row.getByRole('link').click();
  await page.getByText(/Scan on .*orders/).waitFor(patient);
  expect(await page.locator('.fact-list').textContent()).toContain(first.comp_name);
  await browser.picture(page, 'real-statement');

  const { holder, outcome } = await block(1);
  await page.getByRole('link', { name: 'Sessions' }).click();
  const [root, waiting] = [
    page.locator('.lock-line').first(),
    page.locator('.lock-tree .lock-tree .lock-line'),
  ];
  expect(await waiting.textContent()).toMatch(
    new RegExp(`${first.comp_name}.*checkout.*waits for row lock on .*orders`),
  );
  expect(await root.textContent()).toMatch(
    new RegExp(`${second.comp_name}.*forgetful.*idle in a transaction.*'held'`),
  );
  await browser.picture(page, 'real-sessions');
  expect(await browser.obstacles(page)).toEqual([]);
  await root.getByRole('button', { name: /^End session/ }).click();
  await page.getByRole('button', { name: 'End the session' }).click();

  expect(await outcome).toEqual([{ note: 'note 1, paid' }]);
  await expect(holder.query('SELECT 1')).rejects.toThrow(/terminat|not queryable/);
  await page.getByText('No session waits for a lock.').waitFor();
  expect((await installation.client.auditEntries(1))[0]).toMatchObject({
    action: 'end a session',
    error: null,
  });
  expect(browser.faults).toEqual([]);
});

test('statements can be sorted in every order, and filtered', async () => {
  const { client } = installation;
  for (const sort of statementOrders)
    expect((await client.statements(cluster, { sort })).statements).not.toEqual([]);
  const [most] = (await client.statements(cluster, { sort: 'rows_read', since: '15m', limit: 1 })).statements;
  expect(most).toMatchObject({
    query: expect.stringMatching(slowText) as string,
    calls: 5,
    rows: 5,
    role: 'shop',
  });
  expect(most?.query).not.toContain('note 77');
  expect((await client.statements(cluster, { search: 'MD5(' })).statements).toHaveLength(1);
  expect((await client.statements(cluster, { database: 'nowhere' })).statements).toEqual([]);
  expect((await client.statements(cluster, { since: '3d', until: '2d' })).statements).toEqual([]);
  expect((await client.statements(cluster, { since: '99999w' })).statements).not.toEqual([]);
  await expect(client.statement(cluster, { id: 'none' })).rejects.toMatchObject({
    kind: 'statement_not_found',
  });
  await expect(client.statements(99)).rejects.toMatchObject({ kind: 'cluster_not_found' });
  const home = installation.home.directory;
  expect(await succeeds(home, 'statements', most?.id ?? '')).toMatch(/reads far more[^]*Scan on .*orders/);
  const script =
    "import kluster; print(kluster.Client().statements('shop', search='md5(')['statements'][0]['calls'])";
  expect(await runPython(script, { KLUSTER_URL: installation.url })).toBe('5\n');
});

test('the command line draws a wait and cancels it; an id with another start hits nobody', async () => {
  const home = installation.home.directory;
  const { holder, outcome } = await block(2);
  const [blocking, waiting] = [await sessionOf('forgetful'), await sessionOf('checkout')];
  expect(await succeeds(home, 'sessions', '--cluster', 'shop')).toMatch(
    new RegExp(`^Lock waits:\n${blocking.id} .*\n.*\n└─ ${waiting.id} .*waits for row lock`),
  );
  const longest = async ({ hostaddr, port }: Comp) =>
    (await Metrics.at(hostaddr, port + 2)).value('kluster_compute_longest_lock_wait_seconds');
  await expect.poll(() => longest(first), patient).toBeGreaterThan(1);
  expect(await longest(second)).toBe(0);

  const earlier = sessionId({
    session: blocking.session,
    started: (parseSessionId(blocking.id)?.started ?? 0) - 5000,
  });
  expect(await kluster(home, ['sessions', 'end', earlier])).toMatchObject({ exitCode: 5 });
  await succeeds(home, 'sessions', 'cancel', waiting.id);
  expect(await outcome).toMatchObject({ code: '57014' });
  expect((await holder.query('COMMIT')).command).toBe('COMMIT');
});

test('durations and errors are in the metrics and the charts', async () => {
  const client = await session(second, 'careless');
  const counts = async () => {
    const metrics = await Metrics.at(second.hostaddr, second.port + 2);
    return ['duration_seconds_count', 'errors_total'].map(
      (name) => metrics.value(`kluster_statement_${name}`) ?? Number.NaN,
    );
  };
  const work = async (): Promise<void> => {
    await client.query('SELECT pg_sleep(0.05)');
    await expect(client.query("INSERT INTO orders VALUES (1, 'again')")).rejects.toMatchObject({
      code: '23505',
    });
  };
  // Metrics are up to a second old.
  await client.query('SELECT pg_sleep(0)');
  await new Promise((resolve) => setTimeout(resolve, 1100));
  const [calls = 0, errors = 0] = await counts();
  await work();
  await expect.poll(counts, patient).toEqual([calls + 2, errors + 1]);
  const recorded = async () => {
    await work();
    const { nodes } = await installation.client.series({ nodes: [colonAddress(second)] });
    const { latency_p99: p99 = [], error_rate: rate = [] } = nodes[0]?.figures ?? {};
    return p99.some((value, index) => value !== null && (rate[index] ?? 0) > 0);
  };
  await expect.poll(recorded, patient).toBe(true);
  const browser = await TestBrowser.start(installation.url);
  onTestFinished(() => browser.close());
  const page = await browser.open(`/console/clusters/${String(cluster)}`);
  await page.getByText('Duration of statements, p99').waitFor();
  await page.getByText('Failed statements').scrollIntoViewIfNeeded();
  await browser.picture(page, 'real-charts');
});

test('a frozen compute node is named, and the other one answers', async () => {
  await session(second, 'awake');
  if (first.pid === null) throw new Error('the compute node has no process');
  process.kill(first.pid, 'SIGSTOP');
  try {
    const [found, statements] = [await sessions(), await installation.client.statements(cluster)];
    const missing = [expect.stringContaining(`compute node ${first.comp_name} does not answer`)];
    expect([found.missing, statements.missing]).toEqual([missing, missing]);
    expect(found.sessions.map(({ application }) => application)).toContain('awake');
    expect(statements.statements.map(({ query }) => query)).toContainEqual(expect.stringMatching(slowText));
  } finally {
    process.kill(first.pid, 'SIGCONT');
  }
  await expect.poll(async () => (await sessions()).missing, patient).toEqual([]);
});

test('compute nodes with an older extension are named, and keep their other metrics', async () => {
  const makeOlder = async ({ comp_name: comp }: Comp): Promise<void> => {
    const signal = AbortSignal.timeout(patient.timeout);
    await withPostgres(await serverAccess(installation.home, { comp }, signal), signal, async (superuser) => {
      await superuser.query("UPDATE pg_extension SET extversion = '1.5' WHERE extname = 'kluster'");
      await superuser.query("UPDATE pg_proc SET proname = 'not_yet' WHERE proname = 'statement_totals'");
    });
  };
  await makeOlder(first);
  expect((await sessions()).missing).toEqual([
    `compute node ${first.comp_name} runs extension 1.5, but needs 1.6`,
  ]);
  const read = () => Metrics.at(first.hostaddr, first.port + 2);
  await expect
    .poll(async () => (await read()).names.has('kluster_statement_errors_total'), patient)
    .toBe(false);
  const successes = (await read()).samples('pg_scrape_collector_success').map(({ value }) => value);
  expect(new Set(successes)).toEqual(new Set([1]));
  await makeOlder(second);
  await expect(installation.client.statements(cluster)).rejects.toMatchObject({ kind: 'extension_outdated' });
});
