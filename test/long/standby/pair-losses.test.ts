import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** A standby that loses the machine of its follower, and then a shard. The cases build on each other. */

let ground: PairGround;
let primary: number;
let standby: number;

const notes = 'SELECT count(*) AS n FROM notes';
const write = () => ground.sql(primary, 'INSERT INTO notes DEFAULT VALUES');

async function followerMachines(): Promise<readonly string[]> {
  const rows = await ground.probe.rows('SELECT hostaddr FROM kluster_followers ORDER BY is_retired');
  return rows.map((row) => String(row['hostaddr']));
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.224', 2);
  ({ primary, standby } = await ground.createClusters());
  await ground.sql(primary, 'CREATE TABLE notes (id serial PRIMARY KEY)');
  await ground.pair(primary, standby);
}, 400_000);
afterAll(() => ground?.close(), 120_000);

describe('a standby', { timeout: 400_000 }, () => {
  it('gets a follower on another machine when an agent stays silent', async () => {
    const [first = ''] = await followerMachines();
    await ground.installation.killAgent(first);
    await write();
    await ground.expectSame(primary, standby, notes);
    expect(await followerMachines()).toEqual([expect.not.stringMatching(first), first]);
    await ground.installation.startAgent(first);
    await expect.poll(followerMachines, patience).toHaveLength(1);
    await write();
    await ground.expectSame(primary, standby, notes);
  });

  it('with a stopped shard keeps its primary only until force, and can then be deleted', async () => {
    const { hostaddr, port } =
      (await ground.probe.cluster(standby)).shards[0]?.primary ?? expect.fail('it has no shard');
    await ground.done('control_instance', { hostaddr, port, machine_type: 'storage', control: 'stop' });
    await write();
    const id = await ground.installation.submit('delete_rcr', { cluster_id: primary });
    await expect.poll(async () => (await ground.side(standby))?.state, patience).toBe('deleting');
    await ground.installation.client.cancel(id);
    expect((await ground.installation.ended(id)).status).toBe('failed');
    expect([await ground.side(primary), await ground.side(standby)]).toMatchObject([
      { state: 'running' },
      { state: 'running' },
    ]);

    const forced = await ground.run('delete_rcr', { cluster_id: primary, force: '1' });
    expect(forced).toMatchObject({ error: null, notes: [expect.stringContaining('stays closed')] });
    expect(await ground.side(primary)).toBeUndefined();
    await write();
    await ground.done('delete_cluster', { cluster_id: standby });
    expect(await ground.probe.rows('SELECT status FROM cluster_rcr_infos')).toEqual([{ status: 'deleted' }]);
    await expect.poll(followerMachines, patience).toEqual([]);
  });
});
