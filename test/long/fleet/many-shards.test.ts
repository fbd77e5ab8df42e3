import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { storagePath } from '../../support/scratch.ts';
import { PairGround } from '../../support/standby/local-pair.ts';

/** A cluster with more shards than the manager has sessions on a compute node. Each shard needs about 200 MiB of memory. */

vi.setConfig({ testTimeout: 900_000 });

const shards = Number(process.env['KLUSTER_TEST_SHARDS'] ?? 20);
/** The port range of a machine in tests has room for so many storage nodes. */
const shardsOnMachine = 13;

let ground: PairGround;
let cluster: number;

async function done(jobType: string, paras: Record<string, string | number>) {
  const { installation } = ground;
  const job = await installation.ended(await installation.submit(jobType, paras), 800_000);
  expect(job.error).toBeNull();
  return job.attachment ?? {};
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.162', Math.ceil(shards / shardsOnMachine));
  const shape = { ha_mode: 'no_rep', shards, nodes: 1, comps: 1, dbcfg: 1, max_connections: 20 };
  cluster = Number((await done('create_cluster', shape))['cluster_id']);
}, 900_000);
afterAll(() => ground?.close());

it('commits on all shards, gets a second compute node, and is backed up', async () => {
  await ground.sql(
    cluster,
    `CREATE TABLE spread (n int PRIMARY KEY) WITH (distribute_by = n, partitions = ${String(shards)})`,
    'INSERT INTO spread SELECT generate_series(1, 5000)',
  );
  const listed = await ground.installation.client.tables(cluster);
  expect(listed.shards.filter(({ tables }) => tables > 0)).toHaveLength(shards);
  await done('add_comps', { cluster_id: cluster, comps: 1 });
  const { comps } = await ground.probe.cluster(cluster);
  expect(comps.map(({ status }) => status)).toEqual(['active', 'active']);
  for (const comp of comps)
    expect(
      await ground.probe.onCompute(comp, (session) => session.query('SELECT count(*)::int FROM spread')),
    ).toEqual([{ count: 5000 }]);
  await done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path: await storagePath() });
  await done('manual_backup_cluster', { cluster_id: cluster, urgent: 1 });
});
