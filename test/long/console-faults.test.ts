import { once } from 'node:events';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type {
  ClusterMapJson,
  KnownNodeJson,
  StorageNodeMapJson,
} from '../../src/base/core/api/rest-types.ts';
import { TestBrowser, type PageSettings } from '../support/browser.ts';
import { eventually } from '../support/catalog/catalog-probe.ts';
import { whileFrozen } from '../support/clusters/frozen-postgres.ts';
import { succeeds } from '../support/command-line.ts';
import { TestInstallation } from '../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';

/** What the console, `kluster status` and the metrics say while servers are frozen, killed or stopped. */

const network = '127.0.176';

let installation: TestInstallation;
let browser: TestBrowser;
let backups = '';

beforeAll(async () => {
  backups = join(await ownDirectory(), 'backups');
  installation = await TestInstallation.start(await scratchDirectory(), {
    network,
    machines: 3,
    metadataOnMachine: true,
  });
  browser = await TestBrowser.start(installation.url);
  const sizes = { shards: '1', nodes: '3', comps: '1', dbcfg: '1' };
  const proxies = { install_pooler: '1', install_proxysql: '1' };
  await installation.done('create_cluster', {
    ...sizes,
    ...proxies,
    nick_name: 'orders',
    ha_mode: 'rbr',
    computer_user: 'shop',
  });
  await installation.done('create_cluster', { ...sizes, nick_name: 'tiny', ha_mode: 'no_rep', nodes: '1' });
}, 300_000);
afterAll(async () => {
  await browser.close();
  await installation.close();
});

const addressOf = ({ hostaddr, port }: Pick<KnownNodeJson, 'hostaddr' | 'port'>): string =>
  `${hostaddr}:${String(port)}`;

function the<T>(value: T | null | undefined): T {
  if (value === undefined || value === null) throw new Error('it does not exist');
  return value;
}

const cluster = async (name: string): Promise<ClusterMapJson> =>
  the((await installation.client.topology()).clusters.find(({ nick_name: known }) => known === name));

const healthy = (name: string): Promise<ClusterMapJson> =>
  eventually(async () => {
    const found = await cluster(name);
    expect([found.health, found.troubles]).toEqual(['healthy', []]);
    expect(
      found.shards[0]?.nodes.filter(({ condition }) => !['serves', 'in_step'].includes(condition)),
    ).toEqual([]);
    return found;
  }, 120_000);

function nodesOf({
  shards,
}: ClusterMapJson): readonly [StorageNodeMapJson, StorageNodeMapJson, StorageNodeMapJson] {
  const [primary, first, second] = the(shards[0]).nodes.toSorted((one) => (one.role === 'source' ? -1 : 1));
  return [the(primary), the(first), the(second)];
}

/** Stops one process while `work` runs. */
async function frozen({ pid }: { readonly pid: number | null }, work: () => Promise<void>): Promise<void> {
  process.kill(the(pid), 'SIGSTOP');
  try {
    await work();
  } finally {
    process.kill(the(pid), 'SIGCONT');
  }
}

const pathOf = ({ cluster_id: id }: ClusterMapJson, tab = 'map'): string =>
  `/console/clusters/${String(id)}?tab=${tab}`;
const box = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const command = (...words: readonly string[]): Promise<string> =>
  succeeds(installation.home.directory, ...words);

async function statusOf(node: Pick<KnownNodeJson, 'hostaddr' | 'port'>): Promise<string | undefined> {
  const lines = (await command('status')).split('\n');
  return lines
    .find((line) => line.includes(`${addressOf(node)} `))
    ?.split(/ +/)
    .at(-2);
}

async function withPage(
  path: string,
  work: (page: Page) => Promise<void>,
  settings: Partial<PageSettings> = {},
) {
  const page = await browser.open(path, settings);
  try {
    await work(page);
  } finally {
    await page.context().close();
  }
}

async function shown(page: Page, name: string): Promise<void> {
  await browser.picture(page, name, true);
  expect(await browser.overflows(page)).toEqual([]);
}

it('only the frozen replica is shown as not answering, and its alarm can be handled', async () => {
  const orders = await healthy('orders');
  const [, stuck, other] = nodesOf(orders);
  await withPage(pathOf(orders), async (page) => {
    await frozen(stuck, async () => {
      await box(page, `replica ${addressOf(stuck)} does not answer`).waitFor();
      await box(page, `replica ${addressOf(other)} in step`).waitFor();
      await page.getByText('a node does not answer · 1 of 2 acknowledge').waitFor();
      expect(await page.locator('.replication.runs').count()).toBe(1);
      expect(await page.locator('.replication.broken').count()).toBe(1);
      expect([await statusOf(stuck), await statusOf(other)]).toEqual(['unresponsive', 'active']);
      const metrics = await (await fetch(`${installation.url}/metrics`)).text();
      expect(metrics.match(/^kluster_storage_node_up.* 0$/gm)).toEqual([
        expect.stringContaining(addressOf(stuck)),
      ]);
      await page.getByRole('link', { name: '1 alarm' }).waitFor({ timeout: 90_000 });
      await shown(page, 'frozen-replica');
      await withPage(
        '/console/',
        async (phone) => {
          await phone.getByText('处理方法').waitFor();
          await shown(phone, 'frozen-overview');
        },
        { language: 'zh', theme: 'dark', width: 360 },
      );
      await page.getByRole('link', { name: '1 alarm' }).click();
      await page.getByText('A storage node does not work').waitFor();
      await shown(page, 'alarms');
      expect(await browser.obstacles(page)).toEqual([]);
      await page.getByRole('button', { name: 'Mark as handled' }).click();
      await page.getByText(/Marked as handled/).waitFor();
      await page.getByRole('link', { name: '1 alarm' }).waitFor({ state: 'detached' });
      await page.goto(`${installation.url}${pathOf(orders)}`);
      await frozen(other, async () => {
        await page.getByText('shard_1: commits wait for replicas').waitFor();
        await shown(page, 'frozen-replicas');
        expect((await cluster('orders')).health).toBe('down');
      });
    });
  });
  await eventually(async () => {
    const { alarms } = await installation.client.alarms({ lasting: false });
    expect(alarms).toContainEqual(expect.objectContaining({ state: 'ended', address: addressOf(stuck) }));
  });
  await expect(installation.client.handleAlarm(999)).rejects.toThrow('There is no alarm 999');
}, 300_000);

it('the replay of a failover begins before the primary froze', async () => {
  const orders = await healthy('orders');
  const [primary] = nodesOf(orders);
  const frozenAt = Date.now();
  await frozen(primary, () =>
    withPage(pathOf(orders, 'failovers'), async (page) => {
      await page.getByText('Replicas follow').waitFor();
      const facts = /shard_1.*the primary has stopped answering.*about \d/s;
      expect(await page.locator('.replay-facts').innerText()).toMatch(facts);
      await page.getByRole('slider').press('Home');
      await page.getByText('The shard takes writes.').waitFor();
      await page.getByRole('slider').press('PageUp');
      await page.getByRole('slider').press('PageUp');
      await page.getByText('The shard takes no writes.').waitFor();
      await shown(page, 'replay');
    }),
  );
  const [failover] = await installation.client.failovers(orders.cluster_id);
  expect(Math.abs(Date.parse(the(failover?.failure).at) - frozenAt)).toBeLessThan(5000);
}, 300_000);

it('frozen poolers, proxies and compute nodes are shown', async () => {
  const orders = await healthy('orders');
  await withPage(`${pathOf(orders)}&node=c${String(orders.comps[0]?.comp_id)}`, async (page) => {
    await page.getByText('-U shop postgres').first().waitFor();
    for (const proxy of orders.proxies) {
      await frozen(proxy, async () => {
        await page.getByText(`its ${the(proxy.kind)} has failed`).waitFor();
        expect(await statusOf(proxy)).toBe('unresponsive');
        await shown(page, `frozen-${the(proxy.kind)}`);
      });
      await healthy('orders');
    }
    const comp = the(orders.comps[0]);
    await whileFrozen(the(comp.pid), async () => {
      await box(page, `${comp.comp_name} ${addressOf(comp)} does not serve`).waitFor({ timeout: 60_000 });
      expect(await statusOf(comp)).toBe('inactive');
    });
  });
}, 300_000);

it('a lost agent is no outage; a frozen only copy is one; a stopped node is no fault', async () => {
  const [orders, tiny] = [await healthy('orders'), await healthy('tiny')];
  const { hostaddr } = the(orders.comps[0]);
  await installation.stopAgent(hostaddr);
  try {
    await withPage(pathOf(orders), async (page) => {
      await page.getByText('works, agent is silent').nth(1).waitFor();
      await shown(page, 'lost-agent');
      expect((await cluster('orders')).health).toBe('degraded');
    });
  } finally {
    await installation.startAgent(hostaddr);
  }
  await healthy('tiny');
  const only = the(tiny.shards[0]?.nodes[0]);
  await withPage(pathOf(tiny), async (page) => {
    await page.getByText('healthy · one copy only').waitFor();
    await shown(page, 'one-copy');
    await frozen(only, async () => {
      await box(page, `primary ${addressOf(only)} does not answer`).waitFor();
      await shown(page, 'frozen-only-copy');
    });
    await healthy('tiny');
    const comp = the(tiny.comps[0]);
    await installation.done('control_instance', {
      hostaddr: comp.hostaddr,
      port: comp.port,
      control: 'stop',
    });
    await page
      .locator('.page-head')
      .getByText(/stopped$/)
      .waitFor();
    await installation.done('control_instance', {
      hostaddr: comp.hostaddr,
      port: comp.port,
      control: 'start',
    });
  });
}, 300_000);

it('tables show columns and indexes, and SQL errors say what and where', async () => {
  const orders = await healthy('orders');
  const { client } = installation;
  for (const statement of [
    'CREATE TABLE "Items" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name varchar(20) NOT NULL UNIQUE, price numeric(8,2) DEFAULT 1)',
    'CREATE INDEX cheap ON "Items" (price DESC)',
  ]) {
    const { transaction } = await client.runStatement(orders.cluster_id, { statement, write: true });
    await client.endTransaction(the(transaction).id, 'commit');
  }
  const missing = { database: 'nowhere', schema: 'public', name: 'Items' };
  await expect(client.table(orders.cluster_id, missing)).rejects.toThrow('has no table nowhere.public.Items');
  await withPage(pathOf(orders, 'tables'), async (page) => {
    await page.getByRole('button', { name: 'postgres.public.Items' }).click();
    await page.getByRole('row', { name: 'name character varying(20) no', exact: true }).waitFor();
    await page.getByRole('row', { name: 'cheap not unique btree (price DESC)', exact: true }).waitFor();
    await page.getByRole('row', { name: 'Items_pkey primary key btree (id)', exact: true }).waitFor();
    await shown(page, 'table');
    await page.getByRole('link', { name: 'SQL', exact: true }).click();
    await page.getByRole('textbox').fill('SELECT id,\n  nam FROM "Items"');
    await page.getByRole('button', { name: 'Run' }).click();
    const told = /^There is no such column.*42703.*Perhaps you meant.*line 2, column 3/s;
    expect(await page.locator('.notice.bad').innerText()).toMatch(told);
    expect(await page.locator('mark').innerText()).toBe('nam');
    await shown(page, 'sql-error');
  });
}, 300_000);

it('a frozen member of a group is shown, and so is the election of another primary', async () => {
  await installation.done('create_cluster', {
    nick_name: 'group',
    ha_mode: 'mgr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
  });
  const group = await healthy('group');
  const [primary, stuck, other] = nodesOf(group);
  await withPage(pathOf(group), async (page) => {
    await frozen(stuck, async () => {
      await box(page, `replica ${addressOf(stuck)} does not answer`).waitFor();
      await box(page, `replica ${addressOf(other)} in step`).waitFor();
      await shown(page, 'frozen-member');
    });
    await healthy('group');
    process.kill(the(primary.pid), 'SIGKILL');
    await page.getByRole('link', { name: 'Failovers' }).click();
    const facts = await page.locator('.replay-facts').innerText({ timeout: 60_000 });
    expect(facts).toMatch(/process of the primary has ended.*about \d/s);
    await shown(page, 'replay-group');
  });
  await installation.done('delete_cluster', { cluster_id: String(group.cluster_id) });
  await eventually(async () =>
    expect(await command('job', 'list')).toMatch(/create_cluster .* group \(deleted\)/),
  );
}, 400_000);

it('a frozen metadata replica is shown', async () => {
  await installation.done('add_nodes', { cluster_id: '-1', nodes: '2' });
  const replica = the(
    (await installation.client.managers()).metadata.nodes.find(({ role }) => role === 'replica'),
  );
  await frozen(replica, () =>
    withPage('/console/managers', async (page) => {
      await page.getByRole('row', { name: `${addressOf(replica)} replica does not answer` }).waitFor();
      await page.getByText('Metadata servers: 2 of 3 work').waitFor();
      expect(await statusOf(replica)).toBe('unresponsive');
      await shown(page, 'frozen-metadata');
    }),
  );
}, 300_000);

it('the parameters of a job wait for their titles, or tell why these are missing', async () => {
  const { jobs } = await installation.client.jobs();
  const { job_id: id } = the(jobs.findLast(({ job_type: type }) => type === 'create_cluster'));
  await withPage('/console/', async (page) => {
    const release = new AbortController();
    const released = once(release.signal, 'abort');
    await page.route('**/api/openapi.json', async (route) => {
      await released;
      await route.continue();
    });
    await page.goto(`${installation.url}/console/jobs/${String(id)}`);
    const parameters = page.locator('main details.card');
    await parameters.locator('summary').click();
    expect(await parameters.innerText()).not.toContain('rbr');
    release.abort();
    await parameters.getByText('Semi-synchronous replication').waitFor();

    await page.route('**/api/openapi.json', (route) => route.fulfill({ status: 500, json: {} }));
    await page.reload();
    await parameters.locator('summary').click();
    await parameters.locator('.notice').waitFor();
    expect(await parameters.innerText()).not.toContain('rbr');
  });
}, 100_000);

it('no page has words of the API, text that is cut off, or obstacles', async () => {
  const orders = await healthy('orders');
  await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path: backups });
  await installation.done('manual_backup_cluster', { cluster_id: String(orders.cluster_id) });
  const tabs = [
    'map',
    'failovers',
    'history',
    'jobs',
    'connect',
    'tables',
    'sql',
    'actions',
    'import',
    'backups',
  ];
  const pages = ['', 'alarms?show=past', 'jobs', 'jobs/7', 'machines', 'managers', 'history', 'do'];
  const forms = [
    'do/create_cluster?ha_mode=no_rep&shards=1&nodes=3&comps=1',
    'do/resize_cluster?cluster_id=1',
    'do/update_cluster?cluster_id=1',
  ];
  const paths = [
    ...[...pages, ...forms].map((path) => `/console/${path}`),
    ...tabs.map((tab) => pathOf(orders, tab)),
  ];
  const found: string[] = [];
  const variants = [
    { language: 'en', theme: 'light', width: 1280 },
    { language: 'zh', theme: 'dark', width: 360 },
  ] as const;
  for (const settings of variants) {
    await withPage(
      '/console/',
      async (page) => {
        for (const [index, path] of paths.entries()) {
          await page.goto(`${installation.url}${path}`);
          await page.locator('main h1').waitFor();
          await page.locator('p[role=status]').first().waitFor({ state: 'detached' });
          if (path.endsWith('backups')) await page.locator('.range-ends time').nth(1).waitFor();
          for (const more of await page.locator('main details.card, .order > .card > details').all())
            await more.evaluate((details) => Reflect.set(details, 'open', true));
          await browser.picture(page, `${settings.language}-${String(index)}`, true);
          // Commands are meant to have them.
          const text: string = await page.evaluate(`[...document.querySelectorAll('main pre')].reduce(
          (text, { innerText }) => text.replace(innerText, ''), document.querySelector('main').innerText)`);
          const jargon = text.match(/\b(comps|ha[ _]mode|dbcfg|rbr|mgr|no_rep|[a-z_]+_cluster)\b/g) ?? [];
          const faults = [...jargon, ...(await browser.overflows(page)), ...(await browser.obstacles(page))];
          found.push(...faults.map((fault) => `${settings.language} ${path}: ${fault}`));
        }
      },
      settings,
    );
  }
  expect(found).toEqual([]);
}, 400_000);
