import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { ClusterJson, StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import { clusterScope } from '../../src/control/catalog/trust/credentials.ts';
import { valueOf } from '../support/clusters/cluster-messages.ts';
import { underscored } from '../support/clusters/written-cluster.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Reads from replicas in clusters that a manager has made, while its jobs run. */

const patiently = { timeout: 60_000 };
const wideRows = 3000;
const leftOut = 'SELECT max(left_out) FROM kluster.replicas';

let installation: TestInstallation;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.86', machines: 2 });
});
afterAll(() => installation.close());

/** Repeats the steps while `work` runs, and some more times. A step that throws fails it. */
async function during(work: () => Promise<unknown>, steps: readonly (() => Promise<void>)[]): Promise<void> {
  const state = { isWorking: true };
  const loops = steps.map(async (step) => {
    for (let more = 20; more > 0; more -= state.isWorking ? 0 : 1) await step().then(() => sleep(10));
  });
  await Promise.all([...loops, work().finally(() => (state.isWorking = false))]);
}

describe.each([
  { mode: 'rbr', shards: '2' },
  { mode: 'mgr', shards: '1' },
])('$mode', ({ mode, shards }) => {
  let id = 0;
  let cluster: ClusterJson;

  const nodes = (): readonly StorageNodeJson[] => cluster.shards[0]?.nodes ?? [];
  const replica = (): StorageNodeJson =>
    nodes().find(({ role }) => role === 'replica') ?? expect.unreachable();

  async function connect(
    purpose = 'application',
    at: { hostaddr: string; port: number } | undefined = cluster.comps[0],
  ): Promise<Client> {
    const login = await installation.account(clusterScope(clusterId(id)), purpose);
    const session = new Client({ host: at?.hostaddr, port: at?.port, ...login, database: 'postgres' });
    await session.connect();
    onTestFinished(() => session.end());
    return session;
  }

  async function primaryProcess(): Promise<number> {
    const [shard] = (await installation.client.cluster(String(id))).shards;
    return shard?.nodes.find(({ role }) => role === 'source')?.pid ?? expect.unreachable();
  }

  const awaitReplicas = (session: Client): Promise<void> =>
    expect.poll(() => valueOf(session, leftOut), patiently).toBeNull();
  const replicaReads = async (session: Client): Promise<number> =>
    Number(await valueOf(session, 'SELECT sum(reads) FROM kluster.replicas WHERE NOT is_primary'));

  beforeAll(async () => {
    const paras = { ha_mode: mode, shards, nodes: '3', comps: '1', dbcfg: '1' };
    id = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
    await installation.done('set_poolers', { cluster_id: String(id), install_pooler: '1' });
    cluster = await installation.client.cluster(String(id));
  });
  afterAll(() => installation.done('delete_cluster', { cluster_id: String(id) }));

  test('both ways to set a weight reach the compute node', async () => {
    const admin = await connect('compute_superuser');
    const { hostaddr, port, node_id: node } = replica();
    const weight = (): Promise<unknown> =>
      valueOf(admin, `SELECT ro_weight FROM pg_shard_node WHERE id = ${String(node)}`);
    const set = (paras: object) =>
      installation.emit({ job_type: 'set_ro_weight', paras: { hostaddr, port, ...paras } });
    expect(await set({ ro_weight: '-1' })).toMatchObject({ status: 'done' });
    await expect.poll(weight, patiently).toBe(-1);
    expect(await set({ ro_weight: '-2' })).toMatchObject({ status: 'failed' });
    const [comp] = cluster.comps;
    expect(await set({ ro_weight: '1', hostaddr: comp?.hostaddr, port: comp?.port })).toMatchObject({
      status: 'failed',
    });
    await admin.query('UPDATE pg_shard_node SET ro_weight = 0');
    await expect.poll(weight, patiently).toBe(0);
    await admin.query('ALTER DATABASE postgres SET kluster.read_from = replicas');
  });

  test('a cursor on a replica gives way to DDL, and goes on', async () => {
    const [owner, reader] = [await connect(), await connect()];
    await owner.query(
      `CREATE TABLE wide (id int PRIMARY KEY, n int, filler text) WITH (shard = ${String(cluster.shards[0]?.shard_id)})`,
    );
    await owner.query(
      `INSERT INTO wide SELECT id, 0, repeat('x', 5000) FROM generate_series(1, ${String(wideRows)}) AS id`,
    );
    await awaitReplicas(owner);
    const before = await replicaReads(owner);
    await reader.query('BEGIN; DECLARE rows CURSOR FOR SELECT * FROM wide ORDER BY id; MOVE 10 IN rows');
    expect(await replicaReads(owner)).toBe(before + 1);
    await owner.query('CREATE INDEX ON wide (n)');
    // Before the replica would end the statement itself (net_write_timeout).
    await expect.poll(() => valueOf(owner, leftOut), { timeout: 45_000 }).toBeNull();
    expect((await reader.query('MOVE ALL IN rows')).rowCount).toBe(wideRows - 10);
  });

  test('a compute node that the others could have given up reads from primaries', async () => {
    const session = await connect('compute_superuser');
    const worker = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'kluster member worker'";
    const pid = Number(await valueOf(session, worker));
    await awaitReplicas(session);
    process.kill(pid, 'SIGSTOP');
    onTestFinished(() => void process.kill(pid, 'SIGCONT'));
    await expect.poll(() => valueOf(session, leftOut), patiently).toContain('may lack DDL');
    const before = await replicaReads(session);
    expect(await valueOf(session, 'SELECT n FROM wide WHERE id = 1')).toBe(0);
    expect(await replicaReads(session)).toBe(before);
  });

  test('readers get no error, and writers see their rows, during jobs and a failover', async () => {
    const owner = await connect();
    const [source, target] = cluster.shards.map(({ shard_id: shard }) => String(shard));
    await owner.query(`CREATE TABLE counter (id int PRIMARY KEY, n int) WITH (shard = ${String(source)})`);
    await owner.query('INSERT INTO counter VALUES (1, 0), (2, 0)');
    await awaitReplicas(owner);
    const writers = [await connect(), await connect('application', cluster.proxies[0])];
    const readers = [await connect(), await connect()];
    const steps = [
      ...readers.map((reader) => async () => {
        expect(await valueOf(reader, 'SELECT count(*) FROM counter')).toBe('2');
      }),
      ...writers.map((writer, index) => async () => {
        const row = `WHERE id = ${String(index + 1)}`;
        // A write may fail during a switchover.
        const written = await valueOf(writer, `UPDATE counter SET n = n + 1 ${row} RETURNING n`).catch(
          () => null,
        );
        if (written === null) return;
        for (let turn = 0; turn < 15; turn += 1) {
          expect(await valueOf(writer, `SELECT n FROM counter ${row}`)).toBe(written);
          await sleep(10);
        }
      }),
    ];
    const { hostaddr, port } = replica();
    const ids = { cluster_id: String(id) };
    await during(async () => {
      await installation.done('control_instance', { hostaddr, port, control: 'restart' });
      await awaitReplicas(owner);
      await installation.done('manual_switch', {
        ...ids,
        shard_id: source,
        master_hostaddr: underscored(nodes().find(({ role }) => role === 'source') ?? expect.unreachable()),
        assign_hostaddr: underscored(replica()),
      });
      await awaitReplicas(owner);
      process.kill(await primaryProcess(), 'SIGKILL');
      await expect.poll(() => valueOf(owner, leftOut), patiently).not.toBeNull();
      await awaitReplicas(owner);
      if (target !== undefined) {
        const move = { src_shard_id: source, dst_shard_id: target, table_list: 'postgres.public.counter' };
        await installation.done('expand_cluster', {
          ...ids,
          ...move,
          reverse_window: '0',
          drop_old_table: '1',
        });
      }
      await awaitReplicas(owner);
      const before = await replicaReads(owner);
      await expect.poll(() => replicaReads(owner), patiently).toBeGreaterThan(before + 10);
    }, steps);
  });
});
