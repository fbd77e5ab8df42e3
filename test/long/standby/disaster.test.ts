import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { numberOf } from '../../../src/base/engines/sql.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { TwoSites } from '../../support/sites/two-sites.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { bankTables, expectTransfers, Transfers, wholeTransfers } from '../../support/standby/transfers.ts';

/** Two installations under transfers and DDL. The cases build on each other. */

const timeout = 500_000;
/** With `rbr` or `mgr`, shards have three nodes, and a killed primary is replaced instead of restarted. */
const haMode = process.env['KLUSTER_TEST_STANDBY_MODE'] ?? 'no_rep';
const nodes = haMode === 'no_rep' ? 1 : 3;
const everything = `SELECT count(*) AS n, sum(id) AS ids, (SELECT sum(money) FROM payers) AS paid,
  (SELECT string_agg(relname, ' ' ORDER BY relname) FROM pg_class WHERE relname LIKE 'extra%') AS tables FROM transfers`;

interface Site {
  readonly ground: PairGround;
  readonly cluster: number;
}

let sites: TwoSites;
let east: Site;
let west: Site;
let tables = 0;

const sql = ({ ground, cluster }: Site, ...texts: readonly string[]) => ground.sql(cluster, ...texts);
const address = ({ ground, cluster }: Site) => ground.address(cluster);
const stateOf = ({ ground, cluster }: Site) =>
  ground.side(cluster).then((side) => `${String(side?.role)} ${String(side?.state)}`);
const job = ({ ground, cluster }: Site, jobType: string, more = {}) =>
  ground.done(jobType, { cluster_id: cluster, ...more });

beforeAll(async () => {
  sites = await TwoSites.start(await scratchDirectory(), {
    network: '10.79',
    machines: nodes,
    roundTripMs: 30,
  });
  const siteOf = async (name: 'east' | 'west'): Promise<Site> => {
    const ground = await PairGround.of(sites[name]);
    return { ground, cluster: await ground.createCluster({ ha_mode: haMode, nodes: String(nodes) }) };
  };
  [east, west] = await Promise.all([siteOf('east'), siteOf('west')]);
  const [first = 0, second = 0] = (await sql(east, 'SELECT id FROM kluster.shards()')).map((row) =>
    numberOf(row, 'id'),
  );
  await sql(east, ...bankTables([first, second]));
  const { invitation = null } =
    (await sites.east.client.submit({ job_type: 'invite_rcr', paras: { cluster_id: east.cluster } }))
      .attachment ?? {};
  await job(west, 'create_rcr', { invitation });
}, timeout);
afterAll(async () => {
  await east?.ground.probe.close();
  await west?.ground.probe.close();
  await sites?.end();
}, 120_000);

/** Index 0 is east. */
async function startTransfers(open: 0 | 1): Promise<Transfers> {
  const transfers = new Transfers([await address(east), await address(west)]);
  onTestFinished(() => transfers.stop());
  await transfers.flowAt(open);
  return transfers;
}

async function define(site: Site): Promise<void> {
  tables += 1;
  const name = `extra${String(tables)}`;
  await sql(
    site,
    `CREATE TABLE ${name} (id int PRIMARY KEY)`,
    `INSERT INTO ${name} VALUES (1)`,
    `ALTER TABLE ${name} ADD n int`,
  );
}

async function expectFollowing(primary: Site, standby: Site): Promise<void> {
  await expect
    .poll(() => Promise.all([primary, standby].map(stateOf)), patience)
    .toEqual(['primary running', 'standby running']);
  const expected = await sql(primary, everything);
  await expect.poll(() => sql(standby, everything).catch(String), patience).toEqual(expected);
}

async function killFirstPrimary({ ground, cluster }: Site): Promise<void> {
  const { shards } = await ground.installation.client.cluster(String(cluster));
  const pid = shards[0]?.nodes.find((node) => node.role === 'source')?.pid;
  process.kill(pid ?? expect.fail('the primary has no process'), 'SIGKILL');
}

async function switchTo(successor: Site, former: Site, askedAt: Site): Promise<void> {
  const [from, to] = successor === west ? ([0, 1] as const) : ([1, 0] as const);
  const transfers = await startTransfers(from);
  await define(former);
  const { error, notes } = await askedAt.ground.run('manualsw_rcr', {
    cluster_id: askedAt.cluster,
    allow_sw_delay: '20',
  });
  expect(error).toBeNull();
  await transfers.flowAt(to);
  await define(successor);
  await transfers.stop();
  console.info(`switch: ${JSON.stringify({ notes, betweenWrites: transfers.pauses() })}`);
  expect(transfers.pauses()).toHaveLength(1);
  await expectTransfers(await address(successor), transfers.acknowledged);
  await expectFollowing(successor, former);
}

describe('a pair at two sites', { timeout }, () => {
  it('follows through a cut link and killed primaries, and the standby stays closed', async () => {
    const transfers = await startTransfers(0);
    await sites.link.cut();
    await define(east);
    await killFirstPrimary(east);
    await sleep(1000);
    await transfers.flowAt(0);
    await sites.link.repair();
    await killFirstPrimary(west);
    await define(east);
    await transfers.flowAt(0);
    await transfers.stop();
    await expectFollowing(east, west);
    expect(transfers.pauses()).toEqual([]);
    await expectTransfers(await address(west), transfers.acknowledged);
    for (const { primary } of (await west.ground.probe.cluster(west.cluster)).shards)
      expect(
        await west.ground.probe.storageRow(
          primary,
          'SELECT @@read_only AS clients, @@super_read_only AS manager',
        ),
      ).toEqual({ clients: 1, manager: 0 });
  });

  it('switches at the request of the standby, and back at that of the primary', async () => {
    await switchTo(west, east, west);
    await switchTo(east, west, west);
  });

  it('lets the primary go on if the link is cut during a switch', async () => {
    const transfers = await startTransfers(0);
    const { installation, probe } = east.ground;
    const [shard] = (await probe.cluster(east.cluster)).shards;
    // The lock holds the switch between the two calls of the standby.
    const id = await probe.onStorage(shard?.primary ?? expect.fail('no shard'), async (session) => {
      await session.query('LOCK TABLES kunlun_sysdb.cluster_info WRITE');
      const submitted = await installation.submit('manualsw_rcr', {
        cluster_id: east.cluster,
        allow_sw_delay: '3',
      });
      await installation.when(submitted, 'near', ({ steps }) =>
        steps.some(({ path, state }) => path.endsWith('/near') && state === 'done'),
      );
      await sites.link.cut();
      return submitted;
    });
    expect((await installation.ended(id)).error).toMatchObject({ kind: 'switch_given_up' });
    await transfers.flowAt(0);
    await sites.link.repair();
    await transfers.stop();
    expect(transfers.pauses()).toEqual([]);
    await expectFollowing(east, west);
  });

  it('keeps both sides closed if the primary dies after its decision, until the standby is promoted', async () => {
    const transfers = await startTransfers(0);
    const { installation } = east.ground;
    await installation.killManager();
    const file = join(installation.home.directory, 'points');
    await installation.startManager({ mode: 'kill:manualsw_rcr:manualsw_rcr/switch:decided', file });
    const id = await installation.submit('manualsw_rcr', { cluster_id: east.cluster, allow_sw_delay: '20' });
    await installation.managerEnded();
    for (const site of [east, west])
      await expect(sql(site, 'DELETE FROM transfers')).rejects.toMatchObject({ sqlState: '25006' });
    await job(west, 'promote_rcr', { confirm: (await west.ground.probe.cluster(west.cluster)).name });
    await transfers.flowAt(1);
    await installation.startManager();
    expect((await installation.ended(id)).error).toBeNull();
    await transfers.stop();
    expect(transfers.pauses()).toHaveLength(1);
    await expectTransfers(await address(west), transfers.acknowledged);
    await expectFollowing(west, east);
    await switchTo(east, west, east);
  });

  it('survives the loss of the primary site, which returns and gets its role back', async () => {
    const transfers = await startTransfers(0);
    const newest = Math.max(...transfers.acknowledged.map(({ id }) => id));
    await expect
      .poll(async () => (await wholeTransfers(await address(west))).has(newest), patience)
      .toBe(true);
    await sites.link.cut();
    await define(east);
    await transfers.flowAt(0);
    const confirm = (await west.ground.probe.cluster(west.cluster)).name;
    await sites.lose('east');

    const orderedAt = performance.now();
    const { last_moment: lastMoment } = await job(west, 'promote_rcr', { confirm });
    await transfers.flowAt(1);
    const first = transfers.acknowledged.find(({ cluster }) => cluster === 1);
    console.info(
      `promotion: ${JSON.stringify({ lastMoment, firstWriteMs: Math.round((first?.at ?? 0) - orderedAt) })}`,
    );
    await define(west);

    // The link comes later than the manager, whose first question gets no answer.
    await sites.revive('east', 'cut off');
    await sleep(3000);
    await sites.link.repair();
    await expect.poll(() => stateOf(east).catch(String), patience).toBe('primary deposed');
    await expect
      .poll(() => sql(east, 'DELETE FROM transfers WHERE id = 0').catch(String), patience)
      .toContain('was promoted');
    const { saved } = await job(west, 'return_rcr');
    expect(saved).toMatchObject([{ files: [expect.anything()] }, { files: [expect.anything()] }]);
    await transfers.stop();
    // East has taken no write after its return, and no number was used twice.
    expect(transfers.pauses()).toHaveLength(1);
    expect(new Set(transfers.acknowledged.map(({ id }) => id)).size).toBe(transfers.acknowledged.length);
    await expectTransfers(
      await address(west),
      transfers.acknowledged.filter(({ cluster }) => cluster === 1),
    );
    await expectFollowing(west, east);

    await switchTo(east, west, east);
  });
});
