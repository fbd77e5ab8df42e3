import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { TestBrowser } from '../../support/browser.ts';
import { kluster, succeeds } from '../../support/command-line.ts';
import { askDoctor } from '../../support/healthy.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { siteNames, type SiteName } from '../../support/sites/site-network.ts';
import { TwoSites } from '../../support/sites/two-sites.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** What a DBA sees and does at two sites. Each test continues with the pair of the one before. */
let sites: TwoSites;
let east: PairGround;
let west: PairGround;
let directory: string;

const timeout = 240_000;
const homeOf = (site: SiteName): string => sites[site].home.directory;
const standby = (site: SiteName, ...words: readonly string[]): Promise<string> =>
  succeeds(homeOf(site), 'standby', ...words);
const stateAt = async (site: SiteName) => (await sites[site].client.cluster(site)).pair?.state;
const metricsAt = async (site: SiteName): Promise<string> =>
  (await fetch(`${sites[site].client.url}/metrics`)).text();
const findingsAt = async (site: SiteName): Promise<readonly string[]> =>
  (await askDoctor(sites[site].client)).findings.map(({ what }) => what);
const alarmsAt = async (site: SiteName): Promise<readonly string[]> =>
  (await sites[site].client.alarms({ lasting: true })).alarms.map(({ type }) => type);

beforeAll(async () => {
  directory = await scratchDirectory();
  sites = await TwoSites.start(directory, { network: '10.81', machines: 1, roundTripMs: 30 });
  [east, west] = await Promise.all([PairGround.of(sites.east), PairGround.of(sites.west)]);
  await Promise.all([east.createCluster({ nick_name: 'east' }), west.createCluster({ nick_name: 'west' })]);
  await east.sql(1, 'CREATE TABLE notes (id serial PRIMARY KEY)', 'INSERT INTO notes DEFAULT VALUES');
}, timeout);
afterAll(async () => {
  await Promise.all([east?.probe.close(), west?.probe.close()]);
  await sites?.end();
});

it('an invitation makes a pair, which both sites show', { timeout }, async () => {
  expect(await standby('east', 'status')).toBe('No cluster is in a pair.\n');
  const refused = await kluster(homeOf('west'), ['standby', 'create', '--cluster', 'west']);
  expect(refused.stderr).toContain('Give --primary, or an invitation');
  const file = join(directory, 'invitation');
  await writeFile(file, await standby('east', 'invite', '--cluster', 'east'));
  expect(await standby('west', 'create', '--cluster', 'west', '--invitation-file', file)).toMatch(
    /west \(cluster 1\) is the standby of east \(cluster 1 at 10.81.1.1:35001\)\n +state +following\n +accepts +queries/,
  );
  await expect.poll(() => stateAt('east'), patience).toBe('following');
  expect(await succeeds(homeOf('east'), 'status')).toMatch(/it is the primary of west .*: following, lag \d/);
  for (const site of siteNames) {
    expect(await metricsAt(site)).toMatch(/^kluster_standby_exposed_seconds\{.*\} \d/m);
    await expect.poll(() => findingsAt(site), patience).toEqual([]);
  }
});

it('the primary site stops, delays and starts the standby', { timeout }, async () => {
  expect(await standby('east', 'stop', '--cluster', 'east')).toMatch(/state +stopped/);
  expect(await askDoctor(sites.west.client)).toMatchObject({
    clean: true,
    notices: [{ what: 'pair_stopped' }],
  });
  expect(await standby('east', 'set', '--cluster', 'east', '--delay', '15m')).toMatch(/delay +15 min/);
  expect(await standby('east', 'start', '--cluster', 'east')).toMatch(/state +following/);
  const drill = await kluster(homeOf('east'), ['standby', 'drill', '--cluster', 'east', '--confirm', 'east']);
  expect(drill.stderr).toContain('set the delay to 0 first');
  expect(await standby('east', 'set', '--cluster', 'east', '--delay', '0')).not.toContain('delay ');
});

it('a drill switches there and back, and leaves nothing', { timeout }, async () => {
  const result = await east.done('rcr_drill', { cluster_id: 'east', confirm: 'east', allow_sw_delay: '1m' });
  const number = expect.any(Number) as number;
  expect(result).toMatchObject({ pause_ms: number, pause_back_ms: number, writes: number });
  expect(await east.side(1)).toMatchObject({ role: 'primary', state: 'running', term: 3 });
  const schemas = "SELECT nspname FROM pg_namespace WHERE nspname LIKE '%drill%'";
  for (const ground of [east, west]) await expect.poll(() => ground.sql(1, schemas), patience).toEqual([]);
});

it('the console shows the pair, and stops and starts the standby', { timeout }, async () => {
  const browser = await TestBrowser.start(sites.west.client.url);
  onTestFinished(() => browser.close());
  const page = await browser.open('/console/clusters/1');
  await page.getByRole('group', { name: 'Primary and standby' }).getByText('the standby follows').waitFor();
  expect(await browser.obstacles(page)).toEqual([]);
  await browser.picture(page, 'standby-map');
  for (const [title, state] of [
    ['Stop the standby', 'stopped'],
    ['Start the standby', 'following'],
  ] as const) {
    await page.goto(`${sites.west.client.url}/console/clusters/1?tab=standby`);
    await page.getByRole('link', { name: title }).waitFor();
    expect(await browser.obstacles(page)).toEqual([]);
    await browser.picture(page, `standby-before-${state}`);
    await page.getByRole('link', { name: title }).click();
    await page.locator('.starting button').click();
    await expect.poll(() => stateAt('west'), patience).toBe(state);
  }
  const narrow = await browser.open('/console/clusters/1?tab=standby', { language: 'zh', width: 390 });
  await narrow.getByText('备集群正在跟随').waitFor();
  await browser.picture(narrow, 'standby-narrow', true);
  expect(await browser.overflows(narrow)).toEqual([]);
  // The reason of a grey button is a refused preview, which the browser logs.
  expect(browser.faults.filter((fault) => !fault.includes('status of 4'))).toEqual([]);
});

it('both sites report a cut link until it is repaired', { timeout }, async () => {
  await sites.link.cut();
  for (const site of siteNames) {
    await expect.poll(() => alarmsAt(site), patience).toContain('rcr_sync_abnormal');
    expect(await findingsAt(site)).toEqual(['pair_cut_off']);
    expect(await metricsAt(site)).toMatch(/^kluster_standby_state\{.*state="cut_off"\} 1/m);
  }
  expect(await standby('west', 'status')).toMatch(/east has not answered since[^]*kluster standby promote/);
  await sites.link.repair();
  for (const site of siteNames) await expect.poll(() => alarmsAt(site), patience).toEqual([]);
});

it('the end of the pair leaves two clusters that accept writes', { timeout }, async () => {
  expect(await standby('east', 'delete', '--cluster', 'east')).toContain('The cluster is in no pair.');
  for (const ground of [east, west]) await ground.sql(1, 'INSERT INTO notes DEFAULT VALUES');
  for (const site of siteNames) await expect.poll(() => findingsAt(site), patience).toEqual([]);
});
