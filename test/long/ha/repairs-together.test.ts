import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { underscoreAddress, type HostPort } from '../../../src/base/core/model.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy } from '../../support/healthy.ts';
import { PairGround } from '../../support/standby/local-pair.ts';

const timeout = 300_000;
let ground: PairGround;
let cluster: number;
let lastRow = 0;

beforeAll(async () => {
  ground = await PairGround.start('127.0.214');
  cluster = await ground.createCluster({ ha_mode: 'rbr', shards: '1', nodes: '3' });
  await ground.sql(cluster, 'CREATE TABLE t (id int PRIMARY KEY) WITH (shard = all)');
}, timeout);
afterAll(() => ground.close(), timeout);

async function shardAt(index: number) {
  const shard = (await ground.probe.cluster(cluster)).shards[index] ?? expect.fail('there is no shard');
  return { ...shard, replica: shard.replicas[0] ?? expect.fail('there is no replica') };
}

const submit = (jobType: string, paras: JsonObject) =>
  ground.installation.submit(jobType, { cluster_id: cluster, ...paras });

const rebuild = (shard: number, { hostaddr, port }: HostPort) =>
  submit('rebuild_node', { shard_id: shard, rb_nodes: [{ hostaddr, port, need_backup: '0' }] });

async function switchOver(more: JsonObject = {}): Promise<number> {
  const { id, primary } = await shardAt(0);
  return submit('manual_switch', { shard_id: id, master_hostaddr: underscoreAddress(primary), ...more });
}

const reached = (job: number, key: string) =>
  ground.installation.when(
    job,
    key,
    ({ steps }) => steps.some(({ path, state }) => path.includes(key) && ['running', 'done'].includes(state)),
    timeout,
  );

/** Writes until the jobs have succeeded. Every node must have each acknowledged row. @returns whether the jobs overlapped */
async function expectDone(...jobs: readonly number[]): Promise<boolean> {
  const ending = Promise.all(jobs.map((job) => ground.installation.ended(job, timeout)));
  const acknowledged: { id: number }[] = [];
  const insert = () => `INSERT INTO t VALUES (${String((lastRow += 1))})`;
  while ((await Promise.race([ending, sleep(300)])) === undefined) {
    const [outcome] = await Promise.allSettled([ground.sql(cluster, insert())]);
    if (outcome.status === 'fulfilled') acknowledged.push({ id: lastRow });
  }
  const ends = await ending;
  expect(ends.flatMap(({ error }) => error?.message ?? [])).toEqual([]);
  const { comps, shards } = await ground.probe.cluster(cluster);
  for (const comp of comps.keys()) {
    const address = await ground.address(cluster, comp);
    await withPostgres(address, AbortSignal.timeout(timeout), (session) => session.query(insert()));
    acknowledged.push({ id: lastRow });
  }
  for (const node of shards.flatMap(({ primary, replicas }) => [primary, ...replicas]))
    await eventually(async () => {
      expect(
        await ground.probe.onStorage(node, (session) =>
          session.query('SELECT id FROM `postgres_$$_public`.t'),
        ),
      ).toEqual(expect.arrayContaining(acknowledged));
    });
  await expectHealthy(ground.installation.client);
  return ends.every((one) => ends.every((other) => (one.started_at ?? '') < (other.ended_at ?? '')));
}

test('a switchover does not promote a node whose removal it has passed', { timeout }, async () => {
  const { id, replica } = await shardAt(0);
  const adding = await submit('add_nodes', { shard_id: id, nodes: '1' });
  const deleting = await submit('delete_node', { hostaddr: replica.hostaddr, port: replica.port });
  await expectDone(adding, deleting, await switchOver());
});

test('a switchover to a node that waits for its rebuild is refused', { timeout }, async () => {
  const { id, replica } = await shardAt(0);
  const adding = await submit('add_comps', { comps: '1' });
  const rebuilding = await rebuild(id, replica);
  const switching = await switchOver({ assign_hostaddr: underscoreAddress(replica) });
  await expectDone(adding, rebuilding);
  expect((await ground.installation.ended(switching)).error?.message).toContain(`job ${String(rebuilding)}`);
});

test('a switchover runs beside add_comps', { timeout }, async () => {
  expect(await expectDone(await submit('add_comps', { comps: '1' }), await switchOver())).toBe(true);
});

test('a switchover runs beside rebuild_comp', { timeout }, async () => {
  const { id } = (await ground.probe.cluster(cluster)).comps[1] ?? expect.fail('there is one compute node');
  const job = await submit('rebuild_comp', { comp_id: id });
  await reached(job, 'remake');
  expect(await expectDone(job, await switchOver())).toBe(true);
});

test('a primary is restarted while add_shards copies from it', { timeout }, async () => {
  const { hostaddr, port } = (await shardAt(0)).primary;
  const adding = await submit('add_shards', { shards: '1', nodes: '3' });
  const restart = await ground.installation.submit('control_instance', {
    hostaddr,
    port,
    control: 'restart',
  });
  expect(await expectDone(adding, restart)).toBe(true);
});

test('two shards are repaired at once', { timeout }, async () => {
  const shards = [await shardAt(0), await shardAt(1)];
  const jobs = await Promise.all(shards.map(({ id, replica }) => rebuild(id, replica)));
  expect(await expectDone(...jobs)).toBe(true);
});

test(
  'a new manager finishes the rebuild of all replicas, and the switchover beside it',
  { timeout },
  async () => {
    const { id, replicas } = await shardAt(0);
    const rebuilding = await submit('rebuild_node', {
      shard_id: id,
      allow_pull_from_master: '1',
      rb_nodes: replicas.map(({ hostaddr, port }) => ({ hostaddr, port, need_backup: '0' })),
    });
    const switching = await switchOver();
    await reached(switching, 'catch_up');
    await ground.installation.killManager();
    await ground.installation.startManager();
    expect(await expectDone(rebuilding, switching)).toBe(true);
  },
);
