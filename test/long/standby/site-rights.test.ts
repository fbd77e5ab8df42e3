import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import Type from 'typebox';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { ManagerClient } from '../../../src/base/client/manager.ts';
import type { TokenRequestJson } from '../../../src/base/core/api/rest-types.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { remotePeer } from '../../../src/features/standby/client/remote-peer.ts';
import { parseInvitation } from '../../../src/features/standby/core/invitation.ts';
import { pairLogin } from '../../../src/base/core/pairs/pair-account.ts';
import { definePeerCall, type PeerAccess } from '../../../src/base/core/pairs/peer.ts';
import { diagnostics, leaks } from '../../support/api/diagnostics-archive.ts';
import { leakingPlaces } from '../../support/api/leaking-places.ts';
import { kluster } from '../../support/command-line.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** Rights, the audit log and secrets in a pair of two installations. No case needs another one, but the last ends the pair. */

interface Site {
  ground: PairGround;
  readonly cluster: number;
}

const started: PairGround[] = [];
let east: Site;
let west: Site;
/** A cluster in the east that is in no pair. */
let bystander: number;
let invitation: string;
let entriesOfJoining: number;
let tokens = 0;

const timeout = 400_000;
const oddName = String.raw`"it's ""a\b"" ${'`'}c"`;

const admin = ({ ground }: Site): ManagerClient => ground.installation.client;
const audit = (site: Site) => admin(site).auditEntries(100);
const done = ({ ground, cluster }: Site, jobType: string, paras: JsonObject = {}) =>
  ground.done(jobType, { cluster_id: cluster, ...paras });
const sql = ({ ground, cluster }: Site, ...texts: readonly string[]) => ground.sql(cluster, ...texts);
const shardOf = async ({ ground, cluster }: Site) =>
  (await ground.probe.cluster(cluster)).shards[0] ?? expect.fail('there is no shard');

async function holder(site: Site, rights: Omit<TokenRequestJson, 'name'>): Promise<ManagerClient> {
  tokens += 1;
  const { token } = await admin(site).createToken({ name: `user${String(tokens)}`, ...rights });
  return new ManagerClient({ url: admin(site).url, token });
}

async function invite(cluster: number, client = admin(east)): Promise<string> {
  const reply = await client.submit({ job_type: 'invite_rcr', paras: { cluster_id: cluster } });
  const text = reply.attachment?.['invitation'];
  return typeof text === 'string' ? text : expect.fail('there is no invitation');
}

const accessIn = (text: string): PeerAccess => parseInvitation(text) ?? expect.fail('it cannot be read');

/** What this site uses to call the other one. */
async function accessOf({ ground, cluster }: Site): Promise<PeerAccess> {
  const { pair, peer } = (await ground.side(cluster)) ?? expect.fail('there is no pair');
  const { secret, channel } = await ground.probe.pairKeys(cluster);
  return { pair, cluster: peer.cluster, managers: peer.managers, secret, channel };
}

function call(access: PeerAccess, name: string, request: unknown): Promise<unknown> {
  const any = definePeerCall({
    name,
    change: null,
    request: Type.Unknown(),
    answer: Type.Unknown(),
    deadlineMs: 30_000,
  });
  return remotePeer(access).call(any, request, AbortSignal.timeout(60_000));
}

/** Waits until the pair runs. */
async function roles(): Promise<{ readonly primary: Site; readonly standby: Site }> {
  for (const site of [east, west]) {
    const list = () => admin(site).submit({ job_type: 'list_rcr', paras: {} });
    const following = { attachment: { pairs: [{ state: 'following' }] } };
    await vi.waitFor(async () => expect(await list()).toMatchObject(following), patience);
  }
  const isEast = (await east.ground.side(east.cluster))?.role === 'primary';
  return isEast ? { primary: east, standby: west } : { primary: west, standby: east };
}

/** How many entries the audit log of the site gets during the work. */
async function entriesDuring(site: Site, work: () => Promise<unknown>): Promise<number> {
  const before = (await audit(site)).length;
  await work();
  return (await audit(site)).length - before;
}

const placesWith = ({ ground }: Site, ...texts: readonly string[]) =>
  leakingPlaces(ground.installation, ...texts);

beforeAll(async () => {
  const siteOf = async (ground: PairGround): Promise<Site> => ({
    ground,
    cluster: await ground.createCluster({ shards: '1' }),
  });
  // On loopback addresses, because the managers of `TwoSites` ignore tokens.
  const inEast = await PairGround.start('127.0.250');
  started.push(inEast);
  const inWest = await PairGround.start('127.0.249');
  started.push(inWest);
  // The bystander comes first, so the clusters of the pair have different ids.
  [{ cluster: bystander }, west] = await Promise.all([siteOf(inEast), siteOf(inWest)]);
  east = await siteOf(inEast);
  await sql(east, 'CREATE TABLE cards (id bigint PRIMARY KEY)');
  invitation = await invite(east.cluster);
  entriesOfJoining = await entriesDuring(east, () => done(west, 'create_rcr', { invitation }));
}, 600_000);
afterAll(async () => {
  await Promise.all([east?.ground.probe.close(), west?.ground.probe.close()]);
  for (const { installation } of started) await installation.end();
}, 120_000);

describe('the secret of a pair', { timeout }, () => {
  it('opens no other cluster, and none of its shards', async () => {
    const access = await accessOf(west);
    await expect(call({ ...access, cluster: bystander }, 'application-account', {})).rejects.toMatchObject({
      kind: 'pair_refused',
    });
    const { id: shard } = await shardOf({ ...east, cluster: bystander });
    await expect(call(access, 'choose-donor', { shard })).rejects.toMatchObject({ kind: 'shard_not_found' });
  });

  it('starts only the jobs of pairs', async () => {
    const request = { askingJob: 9999, order: { jobType: 'rotate_passwords' }, isCancelled: false };
    await expect(call(await accessOf(west), 'run-job', request)).rejects.toThrow(/unknown in this form/);
  });

  it('leaves a line in manager.log if it is wrong, as a token does', async () => {
    const log = () => readFile(east.ground.installation.home.managerLog, 'utf8');
    const { length } = await log();
    const secret = 'not the secret of this pair';
    await expect(call({ ...(await accessOf(west)), secret }, 'arrived', null)).rejects.toThrow(
      /not in this pair/,
    );
    await expect
      .poll(async () => (await log()).slice(length), { timeout: 5000 })
      .toMatch(/pair_refused|not in this pair/);
    expect(await log()).not.toContain(secret);
  });

  it('is in no record of either site, and neither is the invitation', async () => {
    for (const site of [east, west]) {
      const { secret, channel } = await accessOf(site);
      const secrets = [
        secret,
        channel.key,
        pairLogin(secret).password,
        invitation,
        accessIn(invitation).secret,
      ];
      expect(await placesWith(site, ...secrets)).toEqual([]);
      expect(leaks(await diagnostics(site.ground.installation.home), secrets)).toEqual([]);
    }
  });
});

describe('rights', { timeout }, () => {
  it('let neither a viewer nor a token for one cluster invite', async () => {
    for (const rights of [{ role: 'viewer' }, { role: 'operator', clusters: [String(bystander)] }] as const)
      await expect(invite(bystander, await holder(east, rights))).rejects.toMatchObject({
        kind: 'forbidden',
      });
  });

  it("keep the pair from a token whose cluster has the id of the other site's cluster", async () => {
    expect(bystander).toBe(west.cluster);
    const client = await holder(east, { role: 'operator', clusters: [String(bystander)] });
    const { peer } = (await west.ground.side(west.cluster)) ?? expect.fail('there is no pair');
    const paras = {
      cluster_id: west.cluster,
      master_info: { cluster_id: east.cluster, meta_db: peer.metaDb },
    };
    await expect(client.preview({ job_type: 'delete_rcr', paras })).rejects.toMatchObject({
      kind: 'cluster_not_found',
    });
  });

  it("of the primary's manager do not come with the copy of a shard", async () => {
    const { hostaddr, port } = (await shardOf(west)).primary;
    const account = await east.ground.probe.account(east.cluster, 'management');
    await expect(
      withMysql({ hostaddr, port, ...account }, AbortSignal.timeout(30_000), (session) =>
        session.query('SELECT 1'),
      ),
    ).rejects.toMatchObject({ errno: 1045 });
  });
});

describe('an invitation in the wrong place', { timeout }, () => {
  it('is not recorded with the refused request', async () => {
    const text = await invite(bystander);
    const paras = { cluster_id: west.cluster, master_info: { cluster_id: bystander, invitation: text } };
    await expect(west.ground.installation.submit('create_rcr', paras)).rejects.toBeInstanceOf(Error);
    expect(await placesWith(west, text.slice(80, 120))).toEqual([]);
  });

  it.each(['--primary', '--invitation-file'])('is not repeated after %s', async (flag) => {
    const text = await invite(bystander);
    const words = ['standby', 'create', '--cluster', String(west.cluster), flag, text];
    const { exitCode, stderr } = await kluster(west.ground.installation.home.directory, words);
    expect(exitCode).not.toBe(0);
    expect.soft(stderr).not.toContain(text.slice(80, 120));
    expect(await placesWith(west, text.slice(80, 120))).toEqual([]);
  });
});

describe('the audit log', { timeout }, () => {
  it('shows that an invitation was used', () => {
    expect(entriesOfJoining).toBeGreaterThan(0);
  });

  it('shows that the other site has changed the standby', async () => {
    const { primary, standby } = await roles();
    const change = () =>
      done(primary, 'modify_rcr', { work_mode: 'modify_sync_delay', sync_host_delay: '90' });
    expect(await entriesDuring(standby, change)).toBeGreaterThan(0);
  });

  it.each([
    ['standby', 'primary'],
    ['primary', 'standby'],
  ] as const)('shows a switch that the site of the %s asks for at that of the %s', async (asking, other) => {
    const now = await roles();
    const change = () => done(now[asking], 'manualsw_rcr', { allow_sw_delay: '30' });
    expect(await entriesDuring(now[other], change)).toBeGreaterThan(0);
  });
});

describe('the follower', { timeout }, () => {
  it('takes names with quotes and backslashes as text', async () => {
    const { primary, standby } = await roles();
    const table = `${oddName}.${oddName}`;
    await sql(
      primary,
      `CREATE SCHEMA ${oddName}`,
      `CREATE TABLE ${table} (${oddName} serial PRIMARY KEY)`,
      `INSERT INTO ${table} DEFAULT VALUES`,
      String.raw`ALTER TABLE ${table} ADD note varchar(20) DEFAULT 'it''s \'`,
    );
    const rows = await sql(primary, `TABLE ${table}`);
    await expect.poll(() => sql(standby, `TABLE ${table}`).catch(String), patience).toEqual(rows);
  });

  it('does not show the key of a row that does not fit', async () => {
    const { primary, standby } = await roles();
    const key = '4111111111111111';
    await standby.ground.probe.onStorage((await shardOf(standby)).primary, (session) =>
      session.query(`INSERT INTO \`postgres_$$_public\`.cards (id) VALUES (${key})`),
    );
    await sql(primary, `INSERT INTO cards VALUES (${key})`);
    const copy = async () =>
      (await admin(standby).jobs()).jobs.find((job) => job.job_type === 'copy_standby_shards');
    await expect.poll(copy, patience).toMatchObject({ status: 'done' });
    expect.soft(await placesWith(standby, key)).toEqual([]);
    expect.soft(await placesWith(primary, key)).toEqual([]);
    expect(leaks(await diagnostics(standby.ground.installation.home), [key])).toEqual([]);
  });
});

describe('a promotion that leaves DDL behind, and the return', { timeout }, () => {
  const literal = 'ann@example.com';
  let entriesOfDeposing: number;

  beforeAll(async () => {
    const { primary, standby } = await roles();
    await done(standby, 'modify_rcr', { work_mode: 'stop_rcr' });
    await sleep(2000);
    const until = new Date().toISOString().slice(0, 19).replace('T', ' ');
    await sleep(2000);
    await sql(primary, `CREATE VIEW late AS SELECT '${literal}'::text AS mail`);
    const { name: confirm } = await standby.ground.probe.cluster(standby.cluster);
    entriesOfDeposing = await entriesDuring(primary, () => done(standby, 'promote_rcr', { confirm, until }));
    await done(standby, 'return_rcr');
  }, 600_000);

  it('are in the audit log of the former primary', () => {
    expect(entriesOfDeposing).toBeGreaterThan(0);
  });

  it('show the literals to the viewers of neither site', async () => {
    expect([await placesWith(east, literal), await placesWith(west, literal)]).toEqual([[], []]);
  });

  it('bring no literals into diagnostics', async () => {
    for (const { home } of [east.ground.installation, west.ground.installation])
      expect.soft(leaks(await diagnostics(home), [literal])).toEqual([]);
  });
});

describe('new secrets of an installation', { timeout }, () => {
  let earlier: { readonly invitation: string; readonly access: PeerAccess };

  beforeAll(async () => {
    await roles();
    earlier = {
      invitation: await invite(bystander),
      access: await accessOf(west),
    };
    await east.ground.done('rotate_secrets', {});
    await east.ground.probe.close();
    east.ground = await PairGround.of(east.ground.installation);
    await vi.waitFor(
      async () => expect((await accessOf(west)).secret).not.toBe(earlier.access.secret),
      patience,
    );
  }, timeout);

  it('end the former secret of the pair', async () => {
    const ask = () => call(earlier.access, 'arrived', null).catch((error: unknown) => error);
    await expect.poll(ask, patience).toBeInstanceOf(Error);
  });

  it('end its open invitations', async () => {
    await expect(call(accessIn(earlier.invitation), 'describe', null)).rejects.toBeInstanceOf(Error);
  });
});

it('records that the other site has ended the pair, and removes its account', { timeout }, async () => {
  const { primary, standby } = await roles();
  expect.soft(await entriesDuring(primary, () => done(standby, 'delete_rcr'))).toBeGreaterThan(0);
  for (const site of [east, west]) {
    const accounts = await site.ground.probe.onStorage((await shardOf(site)).primary, (session) =>
      session.query("SELECT user FROM mysql.user WHERE user = 'kluster_standby'"),
    );
    expect(accounts).toEqual([]);
  }
});
