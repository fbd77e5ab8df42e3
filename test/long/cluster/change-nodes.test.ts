import { spawn } from 'node:child_process';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { ClusterJson, JobJson, StorageNodeJson } from '../../../src/base/core/api/rest-types.ts';
import { clusterScope, type Credential } from '../../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { acceptsPassword } from '../../../src/base/engines/mysql/password-change.ts';
import { liftCloneLimit } from '../../../src/base/engines/mysql/local-clone.ts';
import { withLocalMysql } from '../../../src/base/engines/mysql/session/local-session.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { numberOf, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { succeeds } from '../../support/command-line.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';

/** In ms; for copies and restarts on a busy machine. */
const testMs = 240_000;

let installation: TestInstallation;
/** Directory of backup storages; they are registered until the installation ends. */
let backups: string;
let management: Credential;

beforeAll(async () => {
  backups = await ownDirectory();
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.39', machines: 4 });
  await installation.done('create_cluster', {
    ha_mode: 'rbr',
    shards: '1',
    nodes: '3',
    comps: '1',
    dbcfg: '1',
  });
  management = await installation.account(clusterScope(clusterId(1)), 'management');
  await on(await source(), async (session) => {
    await session.query('CREATE DATABASE app');
    await session.query('CREATE TABLE app.t (id INT PRIMARY KEY)');
    await session.query('INSERT INTO app.t VALUES (1), (2), (3)');
  });
}, testMs);
afterAll(() => installation?.close());

async function cluster(): Promise<ClusterJson> {
  const [found] = (await installation.client.status()).clusters;
  if (found === undefined) throw new Error('there is no cluster');
  return found;
}

async function nodes(): Promise<readonly StorageNodeJson[]> {
  return (await cluster()).shards[0]?.nodes ?? [];
}

async function source(): Promise<StorageNodeJson> {
  const found = (await nodes()).find(({ role }) => role === 'source');
  if (found === undefined) throw new Error('no primary is recorded');
  return found;
}

async function replicas(): Promise<readonly StorageNodeJson[]> {
  return (await nodes()).filter(({ role }) => role === 'replica');
}

function on<T>(at: StorageNodeJson, run: (session: SqlSession) => Promise<T>): Promise<T> {
  const { hostaddr, port } = at;
  return withMysql(
    { hostaddr, port, ...management, connectTimeoutMs: 15_000 },
    AbortSignal.timeout(20_000),
    run,
  );
}

const rows = (at: StorageNodeJson, statement: string): Promise<readonly SqlRow[]> =>
  on(at, (session) => session.query(statement));

async function count(at: StorageNodeJson): Promise<number> {
  const [row] = await rows(at, 'SELECT COUNT(*) AS found FROM app.t');
  return row === undefined ? -1 : numberOf(row, 'found');
}

/** Checks that this number of replicas acknowledges a write, and that all of them have it. */
async function expectReplicated(expected: number): Promise<void> {
  const primary = await source();
  await rows(primary, 'INSERT INTO app.t SELECT MAX(id) + 1 FROM app.t');
  const written = await count(primary);
  const others = await replicas();
  expect(others).toHaveLength(expected);
  for (const replica of others) {
    await expect.poll(() => count(replica), { timeout: 30_000 }).toBe(written);
    const [state] = await rows(replica, 'SELECT @@GLOBAL.super_read_only AS closed');
    expect(state).toEqual({ closed: 1 });
  }
  await expect.poll(() => acknowledging(primary), { timeout: 30_000 }).toBe(expected);
}

async function acknowledging(primary: StorageNodeJson): Promise<number> {
  const [row] = await rows(primary, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_clients'");
  return row === undefined ? -1 : numberOf(row, 'Value');
}

const address = ({ hostaddr, port }: StorageNodeJson) => ({ hostaddr, port: String(port) });
const key = ({ hostaddr, port }: StorageNodeJson): string => `${hostaddr}_${String(port)}`;

interface NodeEntry {
  readonly status: string;
  readonly step: string;
  readonly errant_files: readonly string[];
  readonly backup_storage?: string;
  readonly backup?: string;
}

function entryOf(job: JobJson, node: StorageNodeJson): NodeEntry {
  return job.attachment?.[key(node)] as unknown as NodeEntry;
}

/** Runs the server that the command line suggests, and reads one value of the old data. */
async function readOldData(commandLine: string, directory: string): Promise<unknown> {
  const [file = '', ...args] = commandLine.split(' ');
  const server = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  let log = '';
  server.stderr.on('data', (part: Buffer) => (log += part.toString()));
  const ended = new Promise((resolve) => server.once('close', resolve));
  try {
    const read = (session: SqlSession) => session.query('SELECT note FROM only_here.orders');
    const login = { socket: join(directory, 'mysqld.sock'), user: 'root', password: '' };
    return await vi.waitFor(() => withLocalMysql(login, AbortSignal.timeout(20_000), read), 60_000);
  } catch (error) {
    throw new Error(`the old data cannot be read: ${log}`, { cause: error });
  } finally {
    server.kill('SIGKILL');
    await ended;
  }
}

describe('rebuild_node', { timeout: testMs }, () => {
  it('deletes nothing when the old data cannot be stored', async () => {
    const path = join(backups, 'old');
    await installation.done('create_backup_storage', { name: 'old', stype: 'LOCAL', path });
    await rm(path, { recursive: true, force: true });
    await writeFile(path, 'no directory');
    const [replica] = await replicas();
    if (replica === undefined) throw new Error('no replica');
    const job = await installation.run('rebuild_node', {
      cluster_id: '1',
      shard_id: '1',
      rb_nodes: [{ ...address(replica), need_backup: '1', hdfs_host: 'old' }],
    });
    expect(job).toMatchObject({ status: 'failed', error: { kind: 'vault_refused' } });
    expect(job.steps.find(({ path }) => path.endsWith('clear_old_data'))).toMatchObject({ state: 'skipped' });
    await rm(path);
    await expectReplicated(2);
  });

  it("saves the node's own transactions and its old data, copies it from another replica, and uses it again", async () => {
    const [broken] = await replicas();
    if (broken === undefined) throw new Error('no replica');
    await on(broken, async (session) => {
      await session.query('SET GLOBAL super_read_only = OFF');
      await session.query('CREATE DATABASE only_here');
      await session.query('CREATE TABLE only_here.orders (id INT PRIMARY KEY, note VARCHAR(40))');
      await session.query("INSERT INTO only_here.orders VALUES (1, 'a write that nobody else has')");
    });
    const job = await installation.done('rebuild_node', {
      cluster_id: '1',
      shard_id: '1',
      rb_nodes: [{ ...address(broken), need_backup: '1', hdfs_host: 'null:null' }],
      allow_pull_from_master: '0',
    });
    const entry = entryOf(job, broken);
    expect(entry).toMatchObject({ status: 'done', step: 'done' });
    expect(job.attachment?.['job_step']).toContain(entry.step);
    expect(entry.errant_files).toHaveLength(1);
    expect(await readFile(entry.errant_files[0] ?? '', 'utf8')).toContain('a write that nobody else has');
    expect(job.notes.join()).toContain(entry.errant_files[0]);
    expect(await rows(broken, "SHOW DATABASES LIKE 'only_here'")).toEqual([]);
    await expectReplicated(2);
    const { backup = '', backup_storage: storage = '' } = entry;
    const directory = join(await ownDirectory(), 'old');
    const options = ['--storage', storage, '--backup', backup, '--directory', directory];
    const said = await succeeds(installation.home.directory, 'fetch-old-data', ...options);
    const suggested = said.trim().split('\n').at(-1) ?? '';
    expect(await readOldData(suggested, directory)).toEqual([{ note: 'a write that nobody else has' }]);
  });

  it('rebuilds all replicas at once, one after the other, from the primary; a dead one too', async () => {
    const [dead, other] = await replicas();
    if (dead === undefined || other === undefined || dead.pid === null)
      throw new Error('two replicas wanted');
    // Its data are deleted, so it can never start again.
    const { dataDirectory } = installation.machine(dead.hostaddr);
    const instance = (await readdir(dataDirectory)).find((name) => name.startsWith('cluster1-shard1-'));
    await rm(join(dataDirectory, instance ?? '', 'data', 'mysql.ibd'));
    process.kill(dead.pid, 'SIGKILL');
    await rows(await source(), 'INSERT INTO app.t VALUES (1000)');
    const job = await installation.done('rebuild_node', {
      cluster_id: '1',
      shard_id: '1',
      rb_nodes: [dead, other].map((node) => ({ ...address(node), pv_limit: '500' })),
      allow_pull_from_master: '1',
      allow_replica_delay: '15',
    });
    expect(entryOf(job, other)).toMatchObject({ status: 'done', errant_files: [] });
    const begun = (step: string): string =>
      job.steps.find(({ path }) => path.endsWith(step))?.started_at ?? '';
    expect(begun('wave_2/node_3/clear_old_data') > begun('wave_1/node_2/rebuild_sync')).toBe(true);
    await expectReplicated(2);
  });

  it('refuses the primary, nodes of elsewhere, a backup, and a shard without a source', async () => {
    const primary = await source();
    const [replica, other] = await replicas();
    if (replica === undefined || other === undefined) throw new Error('two replicas wanted');
    const refused = (nodesGiven: readonly Record<string, string>[]): Promise<unknown> =>
      installation.submit('rebuild_node', { cluster_id: '1', shard_id: '1', rb_nodes: nodesGiven });
    await expect(refused([address(primary)])).rejects.toThrow(/70041.*primary/s);
    await expect(refused([{ hostaddr: '127.0.0.9', port: '1' }])).rejects.toThrow(
      /must be a node of shard_1/,
    );
    await expect(refused([])).rejects.toThrow(/at least one node/);
    await expect(
      refused([{ ...address(replica), need_backup: '1', hdfs_host: '10.0.0.1:9870' }]),
    ).rejects.toThrow(/must be the name or the ip:port.*registered: old/s);
    const job = await installation.run('rebuild_node', {
      cluster_id: '1',
      shard_id: '1',
      rb_nodes: [address(replica), address(other)],
    });
    expect(job).toMatchObject({ status: 'failed', error: { kind: 'no_clone_source', code: 70_042 } });
    await expectReplicated(2);
  });
});

describe('set_cluster_variable', { timeout: testMs }, () => {
  const backlog = async (): Promise<readonly unknown[]> => {
    const found: unknown[] = [];
    for (const node of await nodes())
      found.push((await rows(node, 'SELECT @@back_log AS found'))[0]?.['found']);
    return found;
  };

  it('sets a variable that needs a restart on every storage node, and moves the primary away first', async () => {
    const before = await source();
    const job = await installation.done('set_cluster_variable', {
      cluster_id: '1',
      machine_type: 'storage',
      variable: 'back_log',
      value: '123',
    });
    expect(job.attachment).toEqual({ cluster_id: '1', restart: '1' });
    expect(await backlog()).toEqual([123, 123, 123]);
    expect(key(await source())).not.toBe(key(before));
    await expectReplicated(2);
  });

  it('sets another one without a restart, and a setting of the compute nodes', async () => {
    const pids = (await nodes()).map(({ pid }) => pid);
    const paras = { cluster_id: '1', machine_type: 'storage', variable: 'long_query_time', value: '7.5' };
    expect((await installation.done('set_cluster_variable', paras)).attachment).toMatchObject({
      restart: '0',
    });
    for (const node of await nodes()) {
      expect(Number((await rows(node, 'SELECT @@GLOBAL.long_query_time AS found'))[0]?.['found'])).toBe(7.5);
    }
    expect((await nodes()).map(({ pid }) => pid)).toEqual(pids);
    const setting = {
      cluster_id: '1',
      machine_type: 'computer',
      variable: 'max_worker_processes',
      value: '9',
    };
    await installation.done('set_cluster_variable', setting);
    const superuser = await installation.account(clusterScope(clusterId(1)), 'compute_superuser');
    const [comp] = (await cluster()).comps;
    if (comp === undefined) throw new Error('no compute node');
    const { hostaddr, port } = comp;
    const found = await withPostgres(
      { hostaddr, port, ...superuser },
      AbortSignal.timeout(20_000),
      (session) => session.query('SHOW max_worker_processes'),
    );
    expect(found).toEqual([{ max_worker_processes: '9' }]);
  });

  it('puts the old value back when a server does not start with the new one', async () => {
    const former = await backlog();
    const paras = {
      cluster_id: '1',
      machine_type: 'storage',
      variable: 'lower_case_table_names',
      value: '1',
    };
    const job = await installation.run('set_cluster_variable', paras);
    expect(job).toMatchObject({ status: 'failed', error: { kind: 'instance_start_failed' } });
    expect(await backlog()).toEqual(former);
    await expectReplicated(2);
  });

  it('refuses variables that the manager controls, and unknown ones', async () => {
    const paras = { cluster_id: '1', machine_type: 'storage', value: '0' };
    await expect(
      installation.submit('set_cluster_variable', { ...paras, variable: 'sync_binlog' }),
    ).rejects.toThrow(/70109.*acknowledged writes/s);
    const job = await installation.run('set_cluster_variable', { ...paras, variable: 'no_such_variable' });
    expect(job).toMatchObject({ status: 'failed', error: { kind: 'variable_write' } });
  });
});

describe('failover_drill', { timeout: testMs }, () => {
  it('is refused without the name of the cluster', async () => {
    const paras = { cluster_id: '1', shard_id: '1', confirm: 'another' };
    await expect(installation.submit('failover_drill', paras)).rejects.toThrow(
      /must be the name of the cluster/,
    );
  });

  it('kills the primary, loses no acknowledged write, and leaves a healthy shard', async () => {
    const before = await source();
    const { nick_name: confirm } = await cluster();
    const job = await installation.done('failover_drill', { cluster_id: '1', shard_id: '1', confirm });
    expect(job.attachment).toMatchObject({ lost_writes: 0, outage_ms: expect.any(Number) });
    expect(Number(job.attachment?.['outage_ms'])).toBeGreaterThan(0);
    expect((await source()).node_id).not.toBe(before.node_id);
    await expectReplicated(2);
  });
});

/** Runs `work` while each node makes a slow copy of its data, as for a backup. */
async function whileCopied<T>(work: () => Promise<T>): Promise<T> {
  const [copied, directory] = [await nodes(), await scratchDirectory()];
  for (const node of copied) await rows(node, 'SET GLOBAL clone_max_data_bandwidth = 1');
  const copies = Promise.all(
    copied.map(({ hostaddr, port }, index) =>
      withMysql(
        { hostaddr, port, ...management, statementTimeoutMs: testMs },
        AbortSignal.timeout(testMs),
        (session) => session.query(`CLONE LOCAL DATA DIRECTORY = '${join(directory, String(index))}'`),
      ),
    ),
  );
  const workThenHurry = async (): Promise<T> => {
    try {
      return await work();
    } finally {
      for (const node of copied) await on(node, liftCloneLimit);
    }
  };
  const [result] = await Promise.all([workThenHurry(), copies]);
  return result;
}

describe('add_nodes and delete_node', { timeout: testMs }, () => {
  it('adds nodes that have all data, acknowledge commits, and are known to all', async () => {
    const job = await whileCopied(() => installation.done('add_nodes', { cluster_id: '1', nodes: '2' }));
    // The new nodes wait for a busy donor. Their steps do not fail.
    expect(job.steps.filter(({ attempt }) => attempt > 1)).toEqual([]);
    const shape = job.attachment as unknown as {
      readonly storage_state: string;
      readonly shard_hosts: readonly Record<string, string>[];
      readonly list_shard: readonly { readonly list_node: readonly Record<string, string>[] }[];
    };
    expect(shape).toMatchObject({ cluster_id: '1', shard_id: '-2', nodes: '2', storage_state: 'done' });
    expect(shape.shard_hosts[0]?.['1']?.split(';')).toHaveLength(3);
    const ids = shape.list_shard[0]?.list_node.map((node) => node['node_id']);
    expect(ids).toEqual((await nodes()).slice(3).map(({ node_id: id }) => String(id)));
    expect((await nodes()).map(({ status }) => status)).toEqual(Array.from({ length: 5 }, () => 'active'));
    await expectReplicated(4);
    // New nodes have the variables that were set on the shard.
    for (const node of await nodes()) {
      expect((await rows(node, 'SELECT @@back_log AS found'))[0]?.['found']).toBe(123);
    }
  });

  it('deletes nodes, and refuses to delete the primary or more than commits can do without', async () => {
    const [gone, other, last, kept] = await replicas();
    if (gone === undefined || other === undefined || last === undefined || kept === undefined)
      throw new Error('four replicas wanted');
    const given = (node: StorageNodeJson) => ({ cluster_id: '1', shard_id: '1', ...address(node) });
    const primary = await source();
    await expect(installation.submit('delete_node', given(primary))).rejects.toThrow(/70172.*primary/s);
    const job = await installation.done('delete_node', given(gone));
    expect(job.attachment).toMatchObject({ storage_state: 'done', shard_id: '1' });
    expect((await nodes()).map(key)).not.toContain(key(gone));
    await expect(rows(gone, 'SELECT 1')).rejects.toThrow(/ECONNREFUSED/);
    await installation.done('delete_nodes', given(other));
    await installation.done('delete_node', given(last));
    await expectReplicated(1);
    await expect(installation.submit('delete_node', given(kept))).rejects.toThrow(/70007.*at least 2 nodes/s);
    await expect(
      installation.submit('delete_node', { ...given(kept), hostaddr: '127.0.0.9' }),
    ).rejects.toThrow(/70173/);
    const drill = { cluster_id: '1', shard_id: '1', confirm: (await cluster()).nick_name };
    await expect(installation.submit('failover_drill', drill)).rejects.toThrow(/70027.*at least 3 nodes/s);
  });
});

describe('rotate_passwords', { timeout: testMs }, () => {
  it('changes them without a failed statement; the old ones end', async () => {
    const scope = clusterScope(clusterId(1));
    const purposes = ['management', 'replication', 'compute', 'monitor'];
    const former = await Promise.all(purposes.map((purpose) => installation.account(scope, purpose)));
    const formerSuperuser = await installation.account(scope, 'compute_superuser');
    const [comp] = (await cluster()).comps;
    if (comp === undefined) throw new Error('no compute node');
    const at = { hostaddr: comp.hostaddr, port: comp.port };
    const application = await installation.account(scope, 'application');
    const signal = AbortSignal.timeout(testMs);
    const work = { isOver: false, written: 0 };
    const writing = withPostgres({ ...at, ...application }, signal, async (session) => {
      await session.query('CREATE TABLE during_change (id int PRIMARY KEY)');
      while (!work.isOver) {
        await session.execute('INSERT INTO during_change VALUES ($1)', [work.written]);
        work.written += 1;
      }
      await session.query('ALTER TABLE during_change ADD COLUMN after_it text');
      return session.query('SELECT count(*)::int AS found FROM during_change');
    });
    const job = installation.done('rotate_passwords', { cluster_id: '1' }).finally(() => {
      work.isOver = true;
    });
    const [, found] = await Promise.all([job, writing]);
    expect(found).toEqual([{ found: work.written }]);
    expect(work.written).toBeGreaterThan(10);
    management = await installation.account(scope, 'management');
    for (const node of await nodes()) {
      for (const login of former) {
        const address = { hostaddr: node.hostaddr, port: node.port, ...login };
        expect(await acceptsPassword(address, signal)).toBe(false);
      }
    }
    const asFormer = withPostgres({ ...at, ...formerSuperuser }, signal, (session) =>
      session.query('SELECT 1'),
    );
    await expect(asFormer).rejects.toThrow(/password authentication failed/);
    await expectReplicated((await replicas()).length);
  });
});
