import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ManagerClient } from '../../../src/base/client/index.ts';
import { addActivityRoutes } from '../../../src/features/activity/http/routes.ts';
import { startTestServer, topologyStub, type TestServer } from '../../support/api/http-server.ts';
import { TestBrowser } from '../../support/browser.ts';
import { activityStub, privateValue } from '../../support/fakes/activity-stub.ts';
import { noEvents } from '../../support/fakes/no-events.ts';

/** The pages for statements and sessions, with answers that are hard to cause in a real cluster. */

const token = 'correct-horse-battery';
const activity = activityStub();
const cluster = {
  cluster_id: 1,
  cluster_name: 'cluster_1',
  nick_name: 'shop',
  ha_mode: 'rbr',
  created_at: '2026-01-01T00:00:00Z',
  counts: { shards: 0, storage_nodes: 0, comps: 0 },
  shards: [],
  comps: [],
  proxies: [],
};

let server: TestServer;
let browser: TestBrowser;

beforeAll(async () => {
  server = await startTestServer({
    config: { access: { bind: '127.0.5.1', tokens: [{ name: 'ops', token }] } },
    events: { ...noEvents, topology: () => Promise.resolve({ machines: [], clusters: [cluster] }) },
    topology: topologyStub,
    routes: [(rest, options) => addActivityRoutes(rest, { ...options, activity })],
  });
  browser = await TestBrowser.start(server.url);
});
afterAll(async () => {
  await browser?.close();
  await server.close();
});

async function open(
  tab: string,
  settings: Parameters<TestBrowser['open']>[1] = {},
  as = token,
): Promise<Page> {
  const page = await browser.open('/healthz', settings);
  await page.request.post(`${server.url}/api/v1/session`, { data: { token: as } });
  await page.goto(`${server.url}/console/clusters/1?tab=${tab}`);
  return page;
}

it.each([
  { theme: 'light', language: 'en', width: 1440 },
  { theme: 'dark', language: 'zh', width: 1100 },
  { theme: 'dark', language: 'en', width: 390 },
] as const)('the pages are accessible and fit their width: %j', async (settings) => {
  const page = await open('statements', settings);
  const check = async (name: string, shown: string): Promise<void> => {
    await page.locator(shown).first().waitFor();
    await browser.picture(page, `${name}-${String(settings.width)}`);
    expect(await browser.obstacles(page), name).toEqual([]);
    expect(await page.evaluate('document.documentElement.scrollWidth'), name).toBe(settings.width);
  };
  await check('statements', '.statement-list');
  await page.locator('.statement-list a').first().click();
  await check('statement', '.figure-tiles');
  await page.locator('.tabs a[href$="tab=sessions"]').click();
  await check('sessions', '.lock-tree');
  await page.locator('.lock-tree .danger').first().click();
  await check('confirm', '.confirm-signal');
  await page.close();
});

it('period, order and search are in the URL, and stay when a statement was opened', async () => {
  const page = await open('statements');
  await page.getByText('compute node comp3 does not answer').waitFor();
  await page.getByRole('button', { name: '15 min' }).press('Enter');
  await page.getByRole('button', { name: 'p99' }).press('Enter');
  await page.getByRole('searchbox').pressSequentially('card');
  await expect
    .poll(() => activity.asked.at(-1), { timeout: 10_000 })
    .toMatchObject({ sort: 'p99', search: 'card' });
  await page.getByRole('link', { name: /WHERE card/ }).press('Enter');
  await page.getByRole('link', { name: 'All statements' }).press('Enter');
  await page.getByRole('searchbox').waitFor();
  expect(new URL(page.url()).search).toBe('?tab=statements&since=15m&sort=p99&find=card');
  await page.close();
});

it('Enter twice does not end a session, and a prepared transaction has no buttons', async () => {
  const page = await open('sessions');
  const tree = page.locator('.lock-waits');
  const end = tree.getByRole('button', { name: 'End session 1' });
  await end.press('Enter');
  await expect.poll(() => page.locator(':focus').textContent(), { timeout: 10_000 }).toBe('Leave it');
  await page.keyboard.press('Enter');
  await page.getByRole('alertdialog').waitFor({ state: 'detached' });
  await expect.poll(() => end.and(page.locator(':focus')).count(), { timeout: 10_000 }).toBe(1);
  expect(activity.asked).not.toContainEqual(expect.objectContaining({ how: 'end' }));
  const prepared = tree.locator('.lock-line', { hasText: 'Prepared transaction' });
  expect([await prepared.count(), await prepared.getByRole('button').count()]).toEqual([1, 0]);
  await page.close();
});

it('a viewer sees who waits, but no values and no buttons', async () => {
  const viewer = await new ManagerClient({ url: server.url, token }).createToken({
    name: 'v',
    role: 'viewer',
  });
  const page = await open('sessions', {}, viewer.token);
  await page.getByText('You have the role viewer').waitFor();
  await browser.picture(page, 'sessions-viewer');
  expect(await browser.obstacles(page)).toEqual([]);
  expect(await page.locator('main').textContent()).not.toContain(privateValue);
  expect(await page.locator('main').getByRole('button').count()).toBe(0);
  await page.close();
});
