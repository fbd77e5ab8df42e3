import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import Type from 'typebox';
import { remotePeer } from '../../../src/features/standby/client/remote-peer.ts';
import { parseInvitation } from '../../../src/features/standby/core/invitation.ts';
import { definePeerCall, peerCallPath } from '../../../src/base/core/pairs/peer.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { TwoSites } from '../../support/sites/two-sites.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** Invitations, and the jobs of a pair between two installations. The cases build on each other. */

let sites: TwoSites;
let east: PairGround;
let west: PairGround;
let primary: number;
let standby: number;
let invitation: string;

const notes = 'SELECT count(*) AS n FROM notes';
const write = (site: PairGround, cluster: number) => site.sql(cluster, 'INSERT INTO notes DEFAULT VALUES');

async function invite(): Promise<string> {
  const reply = await sites.east.client.submit({ job_type: 'invite_rcr', paras: { cluster_id: primary } });
  const text = reply.attachment?.['invitation'];
  return typeof text === 'string' ? text : expect.fail('there is no invitation');
}

async function expectFollowing(): Promise<void> {
  await write(east, primary);
  await expect.poll(() => west.sql(standby, notes), patience).toEqual(await east.sql(primary, notes));
}

beforeAll(async () => {
  sites = await TwoSites.start(await scratchDirectory(), { network: '10.82', machines: 1 });
  [east, west] = await Promise.all([PairGround.of(sites.east), PairGround.of(sites.west)]);
  [primary, standby] = await Promise.all([
    east.createCluster({ shards: '1' }),
    west.createCluster({ shards: '1' }),
  ]);
  await east.sql(primary, 'CREATE TABLE notes (id serial PRIMARY KEY)', 'INSERT INTO notes DEFAULT VALUES');
}, 400_000);
afterAll(async () => {
  await Promise.all([east?.probe.close(), west?.probe.close()]);
  await sites?.close();
}, 120_000);

describe('a pair of two installations', { timeout: 300_000 }, () => {
  it('needs the newest invitation, which opens nothing else', async () => {
    const replaced = await invite();
    invitation = await invite();
    await expect(
      sites.west.submit('create_rcr', { cluster_id: standby, invitation: replaced }),
    ).rejects.toThrow(/replaced/);
    const access = parseInvitation(invitation) ?? expect.fail('it cannot be read');
    const other = definePeerCall({
      name: 'application-account',
      change: null,
      request: Type.Object({}),
      answer: Type.Unknown(),
      deadlineMs: 20_000,
    });
    const call = (changed: Partial<typeof access>) =>
      remotePeer({ ...access, ...changed }).call(other, {}, AbortSignal.timeout(30_000));
    await expect(call({})).rejects.toThrow(/unknown in this form/);
    await expect(call({ cluster: primary + 1 })).rejects.toMatchObject({ kind: 'pair_invitation_refused' });
    await expect(call({ pair: '0123456789abcdef' })).rejects.toMatchObject({ kind: 'pair_refused' });
    await expect(call({ channel: { ...access.channel, key: 'A'.repeat(43) } })).rejects.toThrow(/TLS failed/);
    const inClear = await fetch(sites.east.client.url + peerCallPath, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{}',
    });
    expect(await inClear.text()).toContain('only through TLS');
  });

  it('leaves nothing at either site if its creation is undone', async () => {
    const { job } = await sites.west.survive(
      'create_rcr',
      { cluster_id: standby, invitation },
      { mode: 'fail:create_rcr:create_rcr/replace/record:before', file: '' },
    );
    expect(job.error?.message).toContain('fault injected');
    expect([await east.side(primary), await west.side(standby)]).toEqual([undefined, undefined]);
    expect(
      await west.sql(
        standby,
        "SELECT to_regclass('notes') AS found, current_setting('transaction_read_only') AS closed",
      ),
    ).toEqual([{ found: null, closed: 'off' }]);
  });

  it('is created with the same invitation, which ends then', async () => {
    const job = await west.run('create_rcr', { cluster_id: standby, invitation });
    expect(job.error).toBeNull();
    expect(
      JSON.stringify([job, await west.probe.rows('SELECT * FROM cluster_general_job_log')]),
    ).not.toContain(invitation.slice(20, 60));
    await expectFollowing();
    expect(await east.probe.rows('SELECT * FROM kluster_pair_invitations')).toEqual([]);
    expect(await east.side(primary)).toMatchObject({ role: 'primary', state: 'running', isLocal: false });
  });

  it('is changed from the site of the primary', async () => {
    await east.done('modify_rcr', { cluster_id: primary, work_mode: 'stop_rcr' });
    expect(await west.side(standby)).toMatchObject({ isStopped: true });
    expect(await east.probe.rows("SELECT status FROM cluster_rcr_infos WHERE status <> 'deleted'")).toEqual([
      { status: 'manual_stop' },
    ]);
    await west.done('modify_rcr', { cluster_id: standby, work_mode: 'start_rcr' });
    await expectFollowing();
  });

  it('outlasts new secrets and certificates at both sites', async () => {
    const before = await east.probe.pairKeys(primary);
    await Promise.all([east, west].map((site) => site.done('rotate_secrets', {})));
    await Promise.all([east, west].map((site) => site.probe.close()));
    [east, west] = await Promise.all([PairGround.of(sites.east), PairGround.of(sites.west)]);
    const secrets = async () =>
      [await east.probe.pairKeys(primary), await west.probe.pairKeys(standby)].flatMap(
        ({ secret, otherSecret }) => [secret, otherSecret ?? secret],
      );
    await expect.poll(async () => new Set(await secrets()).size, patience).toBe(1);
    expect(await secrets()).not.toContain(before.secret);
    await sites.west.killAgent(sites.west.machines[0]?.hostaddr ?? '');
    await sites.west.startAgent(sites.west.machines[0]?.hostaddr ?? '');
    await expectFollowing();
  });

  it('ends on one side only with force, and on the other side later', async () => {
    await sites.link.cut();
    expect((await east.run('delete_rcr', { cluster_id: primary })).error?.message).toContain('With force');
    await expect
      .poll(
        () => east.probe.rows("SELECT 1 FROM cluster_rcr_meta_sync WHERE meta_sync_state = 'disconnect'"),
        patience,
      )
      .toHaveLength(1);
    await west.done('delete_rcr', { cluster_id: standby, force: '1' });
    expect(await west.sql(standby, notes)).toEqual(await east.sql(primary, notes));
    await write(west, standby);
    await sites.link.repair();
    await east.done('delete_rcr', { cluster_id: primary });
    expect([await east.side(primary), await west.side(standby)]).toEqual([undefined, undefined]);
  });

  it.each(['east', 'west'] as const)('ends at both sites with one request in the %s', async (site) => {
    standby = await west.createCluster({ shards: '1' });
    await west.done('create_rcr', { cluster_id: standby, invitation: await invite() });
    await write(east, primary);
    await (site === 'east'
      ? east.done('delete_rcr', { cluster_id: primary })
      : west.done('delete_rcr', { cluster_id: standby }));
    expect([await east.side(primary), await west.side(standby)]).toEqual([undefined, undefined]);
    expect(await west.sql(standby, notes)).toEqual(await east.sql(primary, notes));
    await write(west, standby);
    await west.done('delete_cluster', { cluster_id: standby });
  });
});
