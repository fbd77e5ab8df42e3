import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JobJson } from '../../src/base/core/api/rest-types.ts';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import type { HostPort, StorageNode } from '../../src/base/core/model.ts';
import { numberOf, textOf } from '../../src/base/engines/sql.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { succeeds } from '../support/command-line.ts';
import { askDoctor, expectHealthy } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** One cluster with two shards, two compute nodes and poolers changes its size again and again. */

const timeout = 400_000;
const patient = { timeout: 60_000 };
const password = 'An0ther-Secret';

let installation: TestInstallation;
let probe: CatalogProbe;
let written = 0;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.157',
    machines: 4,
  });
  probe = await CatalogProbe.open(installation.home);
  const shape = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1', install_pooler: '1' };
  await installation.done('create_cluster', { ...shape, max_connections: '10', computer_password: password });
  const { shards, comps } = await probe.cluster(1);
  for (const comp of comps.slice(0, 1)) {
    const session = await connect(comp);
    for (const [index, { id }] of shards.entries())
      await session.query(
        `CREATE TABLE audit${String(index)} (id int PRIMARY KEY) WITH (shard = ${String(id)})`,
      );
    await session.end();
  }
}, timeout);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function connect({ hostaddr: host, port }: HostPort): Promise<Client> {
  const session = new Client({ host, port, user: 'abc', password, database: 'postgres' });
  // The running statement fails with the same error.
  session.on('error', () => undefined);
  await session.connect();
  return session;
}

const resize = (sizes: Record<string, string>): Promise<JobJson> =>
  installation.done('resize_cluster', { cluster_id: '1', ...sizes });

const storageNodes = async (): Promise<readonly StorageNode[]> =>
  (await probe.cluster(1)).shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);

const poolers = async (): Promise<readonly HostPort[]> =>
  (await probe.rows('SELECT hostaddr, port FROM kluster_poolers')).map((row) => ({
    hostaddr: textOf(row, 'hostaddr'),
    port: numberOf(row, 'port'),
  }));

const address = ({ hostaddr, port }: HostPort) => ({ hostaddr, port: String(port) });

/** The different values that the storage nodes have. */
async function onStorage(expression: string): Promise<readonly number[]> {
  const rows = (await storageNodes()).map((node) => probe.storageRow(node, `SELECT ${expression} AS n`));
  return [...new Set((await Promise.all(rows)).map((row) => numberOf(row, 'n')))];
}

const poolsMb = (): Promise<readonly number[]> => onStorage('@@innodb_buffer_pool_size DIV 1048576');

/** The value of each compute node. */
async function onCompute(name: string): Promise<readonly string[]> {
  const values: string[] = [];
  for (const comp of (await probe.cluster(1)).comps) {
    const session = await connect(comp);
    const { rows } = await session.query<{ value: string }>('SELECT current_setting($1) AS value', [name]);
    values.push(...rows.map(({ value }) => value));
    await session.end();
  }
  return values;
}

async function pids(kind: 'storage' | 'compute'): Promise<readonly unknown[]> {
  const [cluster] = (await installation.client.status()).clusters;
  const nodes = kind === 'storage' ? cluster?.shards.flatMap((shard) => shard.nodes) : cluster?.comps;
  return (nodes ?? []).map(({ pid }) => pid);
}

/**
 * Writes to both shards through each pooler while `work` runs, and checks that every acknowledged row is there.
 * @returns the errors that the writers got
 */
async function whileWriting(work: () => Promise<unknown>): Promise<readonly string[]> {
  const acknowledged: number[] = [];
  const failures: string[] = [];
  const state = { isOn: true };
  const sessions = await Promise.all((await poolers()).map(connect));
  const writers = sessions.map(async (session) => {
    while (state.isOn) {
      written += 1;
      const id = written;
      try {
        await session.query('BEGIN');
        await session.query('INSERT INTO audit0 VALUES ($1)', [id]);
        await session.query('INSERT INTO audit1 VALUES ($1)', [id]);
        await session.query('COMMIT');
        acknowledged.push(id);
      } catch (error) {
        failures.push(errorText(error));
        await session.query('ROLLBACK');
      }
      await sleep(20);
    }
  });
  try {
    await work();
    const before = acknowledged.length;
    await expect.poll(() => acknowledged.length, patient).toBeGreaterThan(before + 10);
  } finally {
    state.isOn = false;
    await Promise.all(writers);
  }
  for (const session of sessions) {
    const { rows } = await session.query<{ id: number }>('SELECT id FROM audit0 JOIN audit1 USING (id)');
    const present = new Set(rows.map(({ id }) => id));
    expect(acknowledged.filter((id) => !present.has(id))).toEqual([]);
    await session.end();
  }
  return failures;
}

/** Opens this number of sessions on each compute node at the same time. Each commits on both shards. */
async function fill(each: number): Promise<void> {
  const sessions: Client[] = [];
  try {
    for (const comp of (await probe.cluster(1)).comps)
      for (let opened = 0; opened < each; opened += 1) {
        const session = await connect(comp);
        sessions.push(session);
        written += 1;
        await session.query(
          `INSERT INTO audit0 VALUES (${String(written)}); INSERT INTO audit1 VALUES (${String(written)})`,
        );
      }
  } finally {
    await Promise.all(sessions.map((session) => session.end()));
  }
}

const limitFindings = async (): Promise<readonly string[]> =>
  (await askDoctor(installation.client)).findings.flatMap(({ what, why }) =>
    what === 'limit_out_of_step' ? [why] : [],
  );

describe('resize_cluster', { timeout }, () => {
  it('refuses what the machines do not have, and says in its preview what would change', async () => {
    for (const [sizes, reason] of [
      [{ innodb_size: '8TB' }, /are not reserved|redo log/],
      [{ cpu_cores: '1000' }, /cannot get 1000/],
    ] as const) {
      const job = await installation.run('resize_cluster', { cluster_id: '1', ...sizes });
      expect(job.error).toMatchObject({ kind: 'resize_refused', message: expect.stringMatching(reason) });
    }
    const options = ['--cluster-id', '1', '--innodb-size', '128MB', '--max-connections', '60', '--dry-run'];
    const said = await succeeds(installation.home.directory, 'resize', ...options);
    expect(said).toContain('innodb_buffer_pool_size from 32 MiB to 128 MiB, max_connections from 80 to 380');
    expect(said).toMatch(
      /restart \S+ max_connections from 20 to 70, max_prepared_transactions from 20 to 70/,
    );
    expect(said).toContain('connections from 10 to 35');
    expect(await poolsMb()).toEqual([32]);
  });

  it('grows while applications write, replaces earlier values, and then serves all the sessions', async () => {
    const [node] = await storageNodes();
    const [comp] = (await probe.cluster(1)).comps;
    if (node === undefined || comp === undefined) expect.fail('the cluster has no nodes');
    for (const [at, variable, value] of [
      [node, 'max_connections', '45'],
      [comp, 'shared_buffers', '20MB'],
    ] as const)
      await installation.client.submit({
        job_type: 'set_variable',
        paras: { ...address(at), variable, value },
      });
    const before = await pids('storage');
    const failures = await whileWriting(async () => {
      const job = await resize({ innodb_size: '128M', max_connections: '60', shared_buffers: '64MB' });
      expect(job.attachment).toMatchObject({ changed_nodes: '8', restarted_nodes: '2' });
      expect(job.notes.join()).toContain('loses its own value of max_connections (45)');
    });
    expect(failures).toEqual([]);
    expect(await pids('storage')).toEqual(before);
    expect(await poolsMb()).toEqual([128]);
    expect(await onStorage('@@max_connections')).toEqual([380]);
    expect(await onCompute('shared_buffers')).toEqual(['64MB', '64MB']);
    expect(await onCompute('max_prepared_transactions')).toEqual(['70', '70']);
    // The writers have left one connection of each pooler.
    await fill(59);
    expect(await probe.rows('SELECT DISTINCT memory_mb FROM kluster_instances ORDER BY 1')).toEqual([
      { memory_mb: 96 },
      { memory_mb: 328 },
    ]);
    expect(await probe.rows('SELECT DISTINCT max_conns FROM comp_nodes')).toEqual([{ max_conns: 60 }]);
    await expectHealthy(installation.client);
  });

  it('does nothing the second time', async () => {
    const before = await pids('compute');
    const job = await resize({ innodb_size: '128M', max_connections: '60', shared_buffers: '64MB' });
    expect(job.attachment).toMatchObject({ changed_nodes: '0' });
    expect(await pids('compute')).toEqual(before);
  });

  it('puts all nodes back when it is cancelled', async () => {
    const id = await installation.submit('resize_cluster', {
      cluster_id: '1',
      innodb_size: '64M',
      max_connections: '80',
    });
    const isOneRestarted = async (): Promise<boolean> =>
      (await installation.client.job(id)).steps.some(
        ({ path, state }) => path.includes('computers') && state === 'done',
      );
    await expect.poll(isOneRestarted, patient).toBe(true);
    await installation.client.cancel(id);
    const job = await installation.ended(id);
    expect(job).toMatchObject({ status: 'failed', error: { kind: 'job_cancelled' } });
    expect(job.error?.message).not.toContain('Not undone');
    expect(await poolsMb()).toEqual([128]);
    expect(await onStorage('@@max_connections')).toEqual([380]);
    expect(await onCompute('max_connections')).toEqual(['70', '70']);
    await expectHealthy(installation.client);
  });

  it('shrinks with restarts of all nodes, and loses no write', async () => {
    const failures = await whileWriting(async () => {
      const job = await resize({ innodb_size: '48M', max_connections: '30' });
      expect(job.attachment).toMatchObject({ restarted_nodes: '8' });
    });
    // A switchover ends the transactions that are open on the old primary, one of each writer.
    expect(failures.length).toBeLessThanOrEqual(4);
    expect(await poolsMb()).toEqual([48]);
    expect(await onStorage('@@max_connections')).toEqual([200]);
    await expectHealthy(installation.client);
  });

  it('raises the other limits with max_connections of set_variable and set_cluster_variable', async () => {
    const [comp] = (await probe.cluster(1)).comps;
    if (comp === undefined) expect.fail('the cluster has no compute node');
    const paras = { ...address(comp), variable: 'max_connections', value: '100' };
    await installation.client.submit({ job_type: 'set_variable', paras });
    expect(await onStorage('@@max_connections')).toEqual([380]);
    const all = { cluster_id: '1', machine_type: 'computer', variable: 'max_connections', value: '50' };
    await installation.done('set_cluster_variable', all);
    expect(await onCompute('max_connections')).toEqual(['50', '50']);
    expect(await onCompute('max_prepared_transactions')).toEqual(['50', '50']);
    expect(await onStorage('@@max_connections')).toEqual([260]);
  });

  it('lets the doctor name a limit that is out of step, and repairs it', async () => {
    const paras = { cluster_id: '1', machine_type: 'storage', variable: 'max_connections', value: '60' };
    await installation.done('set_cluster_variable', paras);
    expect(await limitFindings()).toContain(
      'max_connections is 60, but the 80 sessions of the compute nodes need 100',
    );
    expect((await resize({})).attachment).toMatchObject({ restarted_nodes: '0' });
    expect(await limitFindings()).toEqual([]);
  });

  it('gives nodes that are added or rebuilt the present size', async () => {
    await resize({ cpu_cores: '1.5', machine_type: 'computer' });
    await installation.done('add_comps', { cluster_id: '1', comps: '1' });
    await installation.done('add_nodes', { cluster_id: '1', shard_id: '1', nodes: '1' });
    const [replica] = (await probe.cluster(1)).shards[1]?.replicas ?? [];
    if (replica === undefined) expect.fail('the shard has no replica');
    await installation.done('rebuild_node', { cluster_id: '1', shard_id: '2', rb_nodes: [address(replica)] });
    await installation.done('add_shards', { cluster_id: '1', shards: '1', nodes: '3' });
    expect(await poolsMb()).toEqual([48]);
    expect(await onStorage('@@max_connections')).toEqual([380]);
    expect(await onCompute('shared_buffers')).toEqual(['64MB', '64MB', '64MB']);
    expect(await probe.rows('SELECT DISTINCT cpu_cores FROM comp_nodes')).toEqual([{ cpu_cores: 2 }]);
    expect(await probe.rows('SELECT DISTINCT cpu_cores FROM shard_nodes')).toEqual([{ cpu_cores: 0 }]);
    await expectHealthy(installation.client);
  });

  it('raises the limit of the metadata server for many sessions', async () => {
    await resize({ max_connections: '700' });
    expect(await probe.rows('SELECT @@max_connections AS most')).toEqual([{ most: 4400 }]);
    await expectHealthy(installation.client);
  });
});

describe('shards without a replica to spare', { timeout }, () => {
  it.each([
    ['commits on shard_1 wait', { ha_mode: 'rbr', nodes: '3', fullsync_level: '2' }],
    ['shard_1 has one node', { ha_mode: 'no_rep', nodes: '1', install_proxysql: '1' }],
  ])('restart, and the job says: %s', async (said, shape) => {
    const paras = { ...shape, shards: '1', comps: '1', dbcfg: '1', computer_password: password };
    const id = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
    const [comp] = (await probe.cluster(id)).comps;
    const session = await connect(comp ?? expect.fail('the cluster has no compute node'));
    await session.query('CREATE TABLE audit (id int PRIMARY KEY)');
    const state = { isOn: true };
    const resizing = installation
      .done('resize_cluster', { cluster_id: String(id), innodb_size: '48M' })
      .finally(() => (state.isOn = false));
    const acknowledged: number[] = [];
    for (let next = 0; state.isOn; next += 1) {
      const insert = session.query('INSERT INTO audit VALUES ($1)', [next]);
      if ((await insert.catch(() => null)) !== null) acknowledged.push(next);
      await sleep(20);
    }
    expect((await resizing).notes.join()).toContain(said);
    const { rows } = await session.query('SELECT id FROM audit WHERE id = ANY ($1)', [acknowledged]);
    expect(rows).toHaveLength(acknowledged.length);
    await session.end();
    await expectHealthy(installation.client);
    await installation.done('delete_cluster', { cluster_id: String(id) });
  });
});
