import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ComputeNode } from '../../../src/base/core/model.ts';
import { readChannel } from '../../../src/base/engines/mysql/replication/channel.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy, isIdle } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** The rebuild of such a replica of the new shard waits for the move, so the move must not wait for the replica. */

const rows = 5000;
const patienceMs = 300_000;

let installation: TestInstallation;
let probe: CatalogProbe;
let comp: ComputeNode;
let [cluster, from, to] = [0, 0, 0];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.191',
    machines: 3,
  });
  probe = await CatalogProbe.open(installation.home);
  const shape = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '1', dbcfg: '1', max_connections: '60' };
  cluster = Number((await installation.done('create_cluster', shape)).attachment?.['cluster_id']);
  const { comps, shards } = await probe.cluster(cluster);
  comp = comps[0] ?? expect.fail('there is no compute node');
  [from = 0, to = 0] = shards.map(({ id }) => id);
  await probe.onCompute(comp, async (session) => {
    // Large enough for a move by files.
    for (const table of ['one', 'two', 'three'])
      await session.query(`CREATE TABLE ${table} (id int PRIMARY KEY, note text) WITH (shard = ${String(from)});
        INSERT INTO ${table} SELECT i, repeat('x', 2000) FROM generate_series(1, ${String(rows)}) i`);
  });
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

const newShard = async () => (await probe.cluster(cluster)).shards[1] ?? expect.fail('there is no shard');
/** Each test breaks another one, because a node is rebuilt only once in half an hour for the same cause. */
const replicaAt = async (index: number) =>
  (await newShard()).replicas[index] ?? expect.fail('there is no replica');

/** The directory of the copies at a replica of the new shard. */
async function copiesOfReplica(index: number): Promise<string> {
  const replica = await replicaAt(index);
  return join(textOf(await probe.storageRow(replica, 'SELECT @@datadir AS path'), 'path'), 'kluster_moving');
}

const move = (tables: readonly string[]) =>
  installation.submit('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: from,
    dst_shard_id: to,
    table_list: tables.map((table) => `postgres.public.${table}`),
    pv_limit: '2',
  });

async function expectEverywhere(tables: readonly string[]): Promise<void> {
  await expectHealthy(installation.client, patienceMs, isIdle);
  const { primary, replicas } = await newShard();
  for (const node of [primary, ...replicas])
    for (const table of tables) {
      const row = await probe.storageRow(node, `SELECT COUNT(*) AS n FROM postgres_$$_public.${table}`);
      expect(Number(row['n'])).toBe(rows);
    }
}

test('files are moved although a replica cannot create the copies', async () => {
  const obstacle = await copiesOfReplica(0);
  await writeFile(obstacle, '');
  const job = await move(['one']);
  const channel = async () => probe.onStorage(await replicaAt(0), readChannel);
  await expect.poll(channel, { timeout: patienceMs }).toMatchObject({ applierRunning: false });
  await rm(obstacle);
  expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done', error: null });
  await expectEverywhere(['one']);
});

test('files are moved although a replica cannot import one', async () => {
  const copies = await copiesOfReplica(1);
  const job = await move(['two', 'three']);
  const first = async (): Promise<string | undefined> =>
    (await readdir(copies)).find((name) => name.endsWith('.cfg'));
  await expect.poll(first, { timeout: patienceMs, interval: 20 }).toBeDefined();
  // As a restart of the replica does before its import.
  const file = join(copies, ((await first()) ?? '').replace(/cfg$/, 'ibd'));
  await rename(file, `${file}.part`);
  expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done', error: null });
  await expectEverywhere(['two', 'three']);
});
