import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterMapJson, StorageNodeMapJson } from '../../src/base/core/api/rest-types.ts';
import { TestBrowser, type PageSettings } from '../support/browser.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { awaitHealth, seenHealth, watchHealth } from '../support/shards/health-watch.ts';
import { TestInstallation } from '../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';

const network = '127.0.83';

let installation: TestInstallation;
let browser: TestBrowser;
/** The servers store their logs there until the end of the file. */
let backups = '';

beforeAll(async () => {
  backups = join(await ownDirectory(), 'backups');
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 3 });
  browser = await TestBrowser.start(installation.url);
});
afterAll(async () => {
  await browser.close();
  await installation.close();
});

const main = (page: Page) => page.locator('main');

async function cluster(): Promise<ClusterMapJson> {
  const [found] = (await installation.client.topology()).clusters;
  if (found === undefined) throw new Error('there is no cluster');
  return found;
}

function primaryOf({ shards }: Pick<ClusterMapJson, 'shards'>): StorageNodeMapJson {
  const found = shards[0]?.nodes.find(({ role }) => role === 'source');
  if (found === undefined) throw new Error('the shard has no primary');
  return found;
}

const addressOf = ({ hostaddr, port }: StorageNodeMapJson): string => `${hostaddr}:${String(port)}`;

/** A failover can be over before the page has asked for the state. So it waits until the page shows the outage. */
async function killUntilShown(page: Page, { cluster_id: id, ...map }: ClusterMapJson): Promise<void> {
  const probe = await CatalogProbe.open(installation.home);
  try {
    const replicas = (await probe.cluster(id)).shards.flatMap((shard) =>
      shard.replicas.map((node) => node.id),
    );
    await probe.withoutPromotion(replicas, async () => {
      process.kill(primaryOf(map).pid ?? expect.fail('no process'), 'SIGKILL');
      await awaitHealth(page, 'does not work');
    });
  } finally {
    await probe.close();
  }
}

it('a new user creates a cluster and sees a preview before', async () => {
  const page = await browser.open('/');
  await main(page).getByRole('heading', { name: 'Welcome to Kluster' }).waitFor();
  await browser.picture(page, 'start');
  await page.getByRole('link', { name: 'Create a cluster' }).click();
  await page.getByText('More parameters').click();
  await page.getByRole('combobox', { name: /^Small memory/ }).selectOption('1');
  await page.getByRole('heading', { name: 'What will happen' }).waitFor();
  await main(page).getByText(network).first().waitFor();
  await browser.picture(page, 'order');
  await page.getByRole('button', { name: 'Start', exact: true }).click();
  await page.getByRole('heading', { name: 'Steps' }).waitFor();
  await main(page).getByText('runs', { exact: false }).first().waitFor();
  await browser.picture(page, 'job-running');
  await page.getByRole('navigation').getByText('not complete yet').waitFor();
  await main(page).getByText('· done ·').waitFor({ timeout: 90_000 });
  await page.getByText(/^Log: start node 1 of shard_1/).click();
  await main(page)
    .getByText(/create cluster1-shard1-node1: /)
    .waitFor();
  await browser.picture(page, 'job-done');
  await page.getByRole('link', { name: 'Overview' }).click();
  await main(page).getByText('All clusters are healthy.').waitFor();
  await browser.picture(page, 'overview');
  await page.context().close();
});

it('the open map shows a lost primary and the new one, and the failover can be replayed', async () => {
  const before = await cluster();
  const lost = primaryOf(before);
  const page = await browser.open(`/console/clusters/${String(before.cluster_id)}`);
  await page.getByRole('button', { name: `primary ${addressOf(lost)} serves` }).waitFor();
  await browser.picture(page, 'map');
  await watchHealth(page);
  await killUntilShown(page, before);
  const other = page
    .getByRole('button', { name: /^primary / })
    .and(page.getByRole('button', { name: / serves$/ }));
  await page.getByRole('button', { name: `primary ${addressOf(lost)}` }).waitFor({ state: 'detached' });
  await browser.picture(page, 'map-failover');
  await other.waitFor();
  await page.getByRole('button', { name: `replica ${addressOf(lost)} in step` }).click();
  await page.locator('.page-head').getByText('healthy').waitFor();
  const { words, contradictions } = await seenHealth(page);
  expect(contradictions).toEqual([]);
  expect(words).toContain('does not work');
  await page.getByRole('link', { name: 'Make this the primary' }).waitFor();
  await browser.picture(page, 'map-node');
  await page.getByRole('link', { name: 'Failovers' }).click();
  await page.getByRole('button', { name: 'Play' }).click();
  await page.getByRole('button', { name: 'Pause' }).click();
  await main(page).getByText(addressOf(lost)).first().waitFor();
  expect(await page.locator('.replay-facts').innerText()).toMatch(
    /shard_1.*process of the primary has ended.*about \d/s,
  );
  await browser.picture(page, 'replay');
  await page.context().close();
});

it('SQL statements show rows, and changes are kept only after Commit', async () => {
  const { cluster_id: id } = await cluster();
  const page = await browser.open(`/console/clusters/${String(id)}?tab=sql`);
  const run = async (statement: string): Promise<void> => {
    await page.getByRole('textbox', { name: 'SQL statement' }).fill(statement);
    await page.getByRole('button', { name: 'Run' }).click();
  };
  await run('CREATE TABLE console_orders (id int PRIMARY KEY, item text)');
  await main(page).getByText(/25006/).waitFor();
  await page.getByRole('checkbox', { name: 'Change data' }).check();
  await run('CREATE TABLE console_orders (id int PRIMARY KEY, item text)');
  await page.getByRole('button', { name: 'Commit' }).click();
  await run("INSERT INTO console_orders VALUES (1, 'tea'), (2, NULL)");
  await main(page).getByText('INSERT: 2 rows.').waitFor();
  await browser.picture(page, 'sql-open');
  await page.getByRole('button', { name: 'Roll back' }).click();
  await run('SELECT count(*) AS orders FROM console_orders');
  await page.getByRole('cell', { name: '0', exact: true }).waitFor();
  await page.getByRole('button', { name: 'Roll back' }).click();
  await run("SELECT repeat('<b>', 3) AS text, NULL AS nothing, 7 AS number");
  await page.getByRole('cell', { name: '<b><b><b>' }).waitFor();
  await run("SELECT 'password'");
  await page.getByRole('cell', { name: 'password' }).waitFor();
  const remembered = page.getByRole('combobox', { name: 'Earlier statements' }).getByRole('option');
  expect((await remembered.allTextContents()).filter((text) => text.startsWith('SELECT'))).toHaveLength(2);
  await browser.picture(page, 'sql');
  browser.faults.splice(0);
  await page.context().close();
});

it('a transaction that a statement ends is over, and another cluster cannot touch an open one', async () => {
  const { cluster_id: id } = await cluster();
  const { client } = installation;
  const run = async (statement: string, transaction?: string, on = id) =>
    client.runStatement(on, {
      statement,
      ...(transaction === undefined ? { write: true } : { transaction }),
    });
  const started = (await run('CREATE TABLE console_ended (id int PRIMARY KEY)')).transaction?.id ?? '';
  await expect(run('SELECT 1', started, id + 1)).rejects.toThrow(started);
  const ended = await run('COMMIT', started);
  expect(ended).toMatchObject({ command: 'COMMIT', transaction: null });
  await expect(run('DROP TABLE console_ended', started)).rejects.toThrow('has ended');
  const found = await client.runStatement(id, { statement: 'SELECT count(*) FROM console_ended' });
  expect(found.rows).toEqual([['0']]);
});

it('charts show what a node did, also by keyboard, and the failovers of the same time', async () => {
  const before = await cluster();
  const page = await browser.open(`/console/clusters/${String(before.cluster_id)}`);
  await page.getByRole('heading', { name: 'Load: whole cluster' }).waitFor();
  await page.getByRole('button', { name: `primary ${addressOf(primaryOf(before))}` }).click();
  await page.getByRole('heading', { name: 'Load: shard_1, primary' }).waitFor();
  await page
    .getByRole('figure', { name: 'Sessions' })
    .getByText(/^[1-9]\d*$/)
    .first()
    .waitFor();
  await page.getByRole('link', { name: 'Failover shard_1' }).waitFor();
  const moment = page.getByRole('slider', { name: 'Moment' });
  await moment.press('ArrowLeft');
  expect(await moment.getAttribute('aria-valuetext')).toMatch(/^\d\d:\d\d:\d0$/);
  await page.getByRole('button', { name: '24 hours' }).click();
  await page.waitForURL(({ searchParams }) => searchParams.get('hours') === '24');
  await browser.picture(page, 'charts');
  await page.context().close();
});

it('actions that would be refused are grey with a reason, and deleting data requires the name', async () => {
  const { cluster_id: id, nick_name: name } = await cluster();
  const page = await browser.open(`/console/clusters/${String(id)}?tab=actions`);
  await page.getByRole('button', { name: 'Back up now' }).waitFor();
  expect(await page.getByRole('button', { name: 'Back up now' }).isDisabled()).toBe(true);
  await browser.picture(page, 'actions');
  await page.getByRole('link', { name: 'Delete the cluster' }).click();
  await page.getByRole('heading', { name: 'What will happen' }).waitFor();
  const start = page.getByRole('button', { name: 'Start', exact: true });
  expect(await start.isDisabled()).toBe(true);
  await browser.picture(page, 'delete');
  await page.getByLabel(/This destroys data/).fill(name);
  expect(await start.isEnabled()).toBe(true);
  await page.context().close();
});

it('a dropped table leads to the moment before it, and to its restore', async () => {
  const { cluster_id: id } = await cluster();
  await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path: backups });
  await installation.done('manual_backup_cluster', { cluster_id: String(id) });
  // The log of schema changes has whole seconds.
  await pause(1000);
  const page = await browser.open(`/console/clusters/${String(id)}?tab=tables`);
  await page.getByRole('row', { name: /postgres\.public\.console_orders shard_1/ }).waitFor();
  const statement = 'DROP TABLE console_orders';
  const { transaction } = await installation.client.runStatement(id, { statement, write: true });
  await installation.client.endTransaction(transaction?.id ?? '', 'commit');
  await pause(2000);
  await page.goto(`${installation.url}/console/clusters/${String(id)}?tab=backups`);
  const dropped = main(page).getByRole('listitem').filter({ hasText: statement });
  await dropped.getByRole('button', { name: 'The second before' }).click();
  await browser.picture(page, 'backups');
  await page.getByRole('link', { name: 'Restore postgres.public.console_orders' }).click();
  await page.getByRole('heading', { name: 'What will happen' }).waitFor();
  await page.context().close();
});

it('the page shows a lost connection, and continues when the manager is back', async () => {
  const page = await browser.open('/console/');
  await page.getByText('Live', { exact: true }).waitFor();
  await installation.stopManager();
  await page.getByRole('alert').waitFor({ timeout: 6000 });
  await browser.picture(page, 'lost-connection');
  await installation.startManager();
  await page.getByRole('alert').waitFor({ state: 'detached' });
  await page.getByText('Live', { exact: true }).waitFor();
  // The browser itself reports the lost connection.
  browser.faults.splice(0);
  await page.context().close();
});

it('a link of `kluster console` signs in, once', async () => {
  const { code } = await installation.client.signInCode();
  const page = await browser.open(`/console/sign-in#${code}`);
  await main(page).getByText('All clusters are healthy.').waitFor();
  const [cookie] = await page.context().cookies();
  expect(cookie).toMatchObject({ name: 'kluster_session', httpOnly: true, sameSite: 'Strict' });
  const again = await browser.open(`/console/sign-in#${code}`);
  await again.getByText(/used before/).waitFor();
  browser.faults.splice(0);
  await again.context().close();
  await page.context().close();
});

it('every screen is accessible in both languages and themes, also on a phone', async () => {
  const { cluster_id: id } = await cluster();
  const screens = {
    overview: '/console/',
    map: `/console/clusters/${String(id)}`,
    failovers: `/console/clusters/${String(id)}?tab=failovers`,
    connect: `/console/clusters/${String(id)}?tab=connect`,
    tables: `/console/clusters/${String(id)}?tab=tables`,
    backups: `/console/clusters/${String(id)}?tab=backups`,
    sql: `/console/clusters/${String(id)}?tab=sql`,
    jobs: '/console/jobs',
    job: '/console/jobs/1',
    do: '/console/do',
    order: `/console/do/add_shards?cluster_id=${String(id)}&shards=1&nodes=3`,
    machines: '/console/machines',
    history: '/console/history',
  };
  const variants: readonly (PageSettings & { readonly names: readonly string[] })[] = [
    { theme: 'light', language: 'en', width: 1440, names: Object.keys(screens) },
    { theme: 'dark', language: 'zh', width: 1440, names: ['overview', 'map', 'failovers', 'job', 'order'] },
    { theme: 'dark', language: 'en', width: 360, names: ['overview', 'map', 'tables', 'job', 'order'] },
  ];
  const found: string[] = [];
  for (const [index, settings] of variants.entries()) {
    const page = await browser.open('/console/', settings);
    for (const [name, path] of Object.entries(screens)) {
      if (!settings.names.includes(name)) continue;
      await page.goto(`${installation.url}${path}`);
      await main(page).locator('h1').first().waitFor();
      await page.locator('p[role=status]').first().waitFor({ state: 'detached' });
      await browser.picture(page, `${String(index)}-${name}`);
      for (const obstacle of await browser.obstacles(page))
        found.push(`${name} ${settings.theme} ${String(settings.width)}: ${obstacle}`);
      const overflow = await page.evaluate('document.documentElement.scrollWidth - window.innerWidth');
      if (Number(overflow) > 0)
        found.push(`${name} is ${String(overflow)} px too wide at ${String(settings.width)}`);
    }
    await page.context().close();
  }
  expect(found).toEqual([]);
  expect(browser.faults).toEqual([]);
});
