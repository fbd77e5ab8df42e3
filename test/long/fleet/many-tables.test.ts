import { afterAll, beforeAll, expect, it } from 'vitest';
import { PairGround } from '../../support/standby/local-pair.ts';

/** A small node with more tables than `readTableUse` opens for their estimates. */

const count = 520;
const last = `t${String(count)}`;

let ground: PairGround;
let paras: { cluster_id: string; shard_id: string };

beforeAll(async () => {
  ground = await PairGround.start('127.0.160');
  const cluster = await ground.createCluster({ shards: '1' });
  const [shard = expect.fail()] = (await ground.probe.cluster(cluster)).shards;
  paras = { cluster_id: String(cluster), shard_id: String(shard.id) };
  await ground.sql(
    cluster,
    ...Array.from({ length: count }, (_, index) => `CREATE TABLE t${String(index + 1)} (n int PRIMARY KEY)`),
    'INSERT INTO t1 VALUES (1)',
    `INSERT INTO ${last} SELECT generate_series(1, 20000)`,
    'INSERT INTO t2 VALUES (1)',
  );
});
afterAll(() => ground?.close());

it('counts the accesses and the rows of its last table', async () => {
  const { attachment } = await ground.installation.client.submit({
    job_type: 'get_expand_table_list',
    paras: { ...paras, policy: 'top_hit' },
  });
  expect(attachment).toMatchObject({ measured_by: 'accesses' });
  expect(attachment).toHaveProperty('tables.0.table', expect.stringMatching(new RegExp(`\\.${last}$`)));
  const { tables } = await ground.installation.client.tables(Number(paras.cluster_id));
  expect(tables[0]?.name).toBe(last);
  // An estimate.
  expect(tables[0]?.rows).toBeGreaterThan(10_000);
});
