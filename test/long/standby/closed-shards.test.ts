import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { underscoreAddress, type Closure, type StorageNode } from '../../../src/base/core/model.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** The health checks keep the shards of a closed cluster closed, whichever node is the primary. */

const timeout = 400_000;
let ground: PairGround;

beforeAll(async () => {
  ground = await PairGround.start('127.0.112', 3);
}, timeout);
afterAll(() => ground?.close(), timeout);

async function record(cluster: number, refuses: Closure['refuses']): Promise<void> {
  await ground.probe.change("REPLACE INTO kluster_closed_clusters VALUES (?, ?, 'it is a test', 'Wait.')", [
    cluster,
    refuses,
  ]);
  await ground.probe.change('UPDATE kluster_topology SET generation = generation + 1 WHERE cluster_id = ?', [
    cluster,
  ]);
}

const shardOf = async (cluster: number) =>
  (await ground.probe.cluster(cluster)).shards[0] ?? expect.fail('there is no shard');

const writersOn = (node: StorageNode): Promise<unknown> =>
  ground.probe
    .storageRow(
      node,
      "SELECT IF(@@super_read_only, 'nobody', IF(@@read_only, 'manager', 'everybody')) AS writers",
    )
    .then((row) => row['writers'], String);

describe.for(['mgr', 'rbr'])('a closed shard with the mode %s', { timeout }, (haMode) => {
  it('is never open for clients after a failover or a switchover, until its cluster opens', async () => {
    const cluster = await ground.createCluster({ ha_mode: haMode, shards: '1', nodes: '3' });
    await ground.sql(cluster, 'CREATE TABLE notes (id serial PRIMARY KEY)');
    await record(cluster, 'writes');
    const { id, primary, replicas } = await shardOf(cluster);
    await expect.poll(() => writersOn(primary), patience).toBe('manager');

    const { shards } = await ground.installation.client.cluster(String(cluster));
    const pid = shards[0]?.nodes.find(({ role }) => role === 'source')?.pid;
    process.kill(pid ?? expect.fail('the primary has no process'), 'SIGKILL');
    const seen = new Set<unknown>();
    const hasSuccessor = async (): Promise<boolean> => {
      const found = await Promise.all(replicas.map(writersOn));
      for (const one of found) seen.add(one);
      return found.includes('manager');
    };
    await expect.poll(hasSuccessor, { ...patience, interval: 30 }).toBe(true);
    expect(seen).not.toContain('everybody');

    const switchOver = async () => {
      const present = underscoreAddress((await shardOf(cluster)).primary);
      const paras = { cluster_id: cluster, shard_id: id, master_hostaddr: present };
      return (await ground.run('manual_switch', paras)).error;
    };
    await expect.poll(() => switchOver().catch(String), { ...patience, interval: 3000 }).toBeNull();
    await expect.poll(async () => writersOn((await shardOf(cluster)).primary), patience).toBe('manager');

    await record(cluster, 'nothing');
    await expect
      .poll(() => ground.sql(cluster, 'INSERT INTO notes DEFAULT VALUES').catch(String), patience)
      .toEqual([]);
    await ground.done('delete_cluster', { cluster_id: cluster });
  });
});
