import { afterAll, beforeAll, expect, test } from 'vitest';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { PairGround } from '../../support/standby/local-pair.ts';

const timeout = 400_000;
let ground: PairGround;

beforeAll(async () => {
  ground = await PairGround.start('127.0.200');
}, timeout);
afterAll(() => ground.close(), timeout);

test.for(['rbr', 'mgr'])(
  'switchovers of %s run while nodes and shards are copied',
  { timeout },
  async (mode) => {
    const { installation, probe } = ground;
    const cluster = await ground.createCluster({ ha_mode: mode, shards: '1', nodes: '3' });
    await ground.sql(cluster, 'CREATE TABLE t (id int PRIMARY KEY) WITH (shard = all)');
    const shardAt = async (index: number) =>
      (await probe.cluster(cluster)).shards[index] ?? expect.fail('there is no shard');
    let rows = 0;

    /** The switchovers of these shards end before the step does. */
    async function switchDuring(job: number, key: string, shards: readonly number[]): Promise<void> {
      const isStep = ({ path }: { readonly path: string }): boolean => path.includes(key);
      await installation.when(
        job,
        key,
        ({ steps }) => steps.some((step) => isStep(step) && step.state === 'running'),
        timeout,
      );
      const ends = await Promise.all(
        shards.map(async (index) => {
          const { id, primary } = await shardAt(index);
          const paras = {
            cluster_id: cluster,
            shard_id: id,
            master_hostaddr: `${primary.hostaddr}_${String(primary.port)}`,
          };
          return await installation.ended(await installation.submit('manual_switch', paras), timeout);
        }),
      );
      rows += 1;
      await eventually(() =>
        ground.sql(cluster, `INSERT INTO t VALUES (${String(rows)}) ON CONFLICT DO NOTHING`),
      );
      const { error, steps } = await installation.ended(job, timeout);
      expect(error).toBeNull();
      expect(
        ends.filter(
          (end) => end.status !== 'done' || (end.ended_at ?? '') > (steps.findLast(isStep)?.ended_at ?? ''),
        ),
      ).toEqual([]);
    }

    await switchDuring(
      await installation.submit('add_shards', { cluster_id: cluster, shards: '1', nodes: '3' }),
      '/install/',
      [0],
    );
    const { id, replicas } = await shardAt(0);
    const own = { cluster_id: cluster, shard_id: id };
    const rebuilt = replicas
      .slice(0, 1)
      .map(({ hostaddr, port }) => ({ hostaddr, port, need_backup: '0', pv_limit: '5' }));
    await switchDuring(
      await installation.submit('rebuild_node', { ...own, rb_nodes: rebuilt }),
      'clone_data',
      [0, 1],
    );
    await switchDuring(await installation.submit('add_nodes', { ...own, nodes: '1' }), 'copy_1', [0]);

    await expectHealthy(installation.client);
    for (const shard of (await probe.cluster(cluster)).shards)
      for (const node of [shard.primary, ...shard.replicas])
        await eventually(async () => {
          expect(
            await probe.onStorage(node, (session) => session.query('SELECT id FROM `postgres_$$_public`.t')),
          ).toHaveLength(rows);
        });
    await ground.done('delete_cluster', { cluster_id: cluster });
  },
);
