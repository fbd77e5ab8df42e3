import { stat, statfs, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { askDoctor, expectHealthy, isIdle } from '../../support/healthy.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { ProcessInstallation } from '../../support/installation-process.ts';

/** What can keep a shard from being copied, or from accepting DDL. */

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

let ground: PairGround;
let cluster: number;

beforeAll(async () => {
  const layout = { network: '127.0.193', machines: 1, metadataOnMachine: true };
  ground = await PairGround.of(await ProcessInstallation.start(await scratchDirectory(), layout));
  cluster = await ground.createCluster({ ha_mode: 'rbr', shards: '1', nodes: '3' });
  await ground.sql(
    cluster,
    'CREATE TABLE t (id int PRIMARY KEY, n int, old int)',
    'INSERT INTO t VALUES (1, 1, 1)',
  );
});
afterAll(() => ground.close());

const table = '`postgres_$$_public`.t';
const shard = async () => (await ground.probe.cluster(cluster)).shards[0] ?? expect.fail('there is no shard');
const replica = async () => (await shard()).replicas[0] ?? expect.fail('there is no replica');
const onPrimary = async (sql: string) =>
  ground.probe.onStorage((await shard()).primary, (session) => session.query(sql));
const valueAt = async (node: StorageNode, expression: string): Promise<string> =>
  textOf(await ground.probe.storageRow(node, `SELECT CAST(${expression} AS CHAR) AS value`), 'value');
const setVariable = (variable: string, value: string) =>
  ground.done('set_cluster_variable', { cluster_id: cluster, machine_type: 'storage', variable, value });
const rebuild = ({ shardId, hostaddr, port }: StorageNode) =>
  ground.run('rebuild_node', { cluster_id: cluster, shard_id: shardId, rb_nodes: [{ hostaddr, port }] });
const untilHealthy = () => expectHealthy(ground.installation.client, patience.timeout, isIdle);

test('nodes are added and rebuilt after the variables have changed that a clone compares', async () => {
  await setVariable('character_set_server', 'latin1');
  await setVariable('collation_server', 'latin1_bin');
  await setVariable('character_set_filesystem', 'utf8mb4');
  await ground.done('add_nodes', { cluster_id: cluster, nodes: '1' });
  expect((await rebuild(await replica())).error).toBeNull();
  const { replicas, id } = await shard();
  const state = `CONCAT_WS(' ', @@GLOBAL.collation_server, @@GLOBAL.character_set_filesystem, (SELECT n FROM ${table}))`;
  for (const node of replicas) expect(await valueAt(node, state)).toBe('latin1_bin utf8mb4 1');
  const { hostaddr, port } = replicas[2] ?? expect.fail('no node was added');
  await ground.done('delete_node', { cluster_id: cluster, shard_id: id, hostaddr, port });
});

async function expectRefusal(reason: string): Promise<void> {
  const node = await replica();
  const uuid = await valueAt(node, '@@server_uuid');
  const { error } = await rebuild(node);
  expect(error?.message).toContain(reason);
  expect(error?.kind).toBe('clone_refused');
  expect(await valueAt(node, '@@server_uuid')).toBe(uuid);
  expect(await replica()).toMatchObject({ status: 'active' });
}

test('a replica keeps its data if the source would refuse the clone', async () => {
  const { user } = await ground.probe.account(cluster, 'replication');
  await onPrimary(`REVOKE BACKUP_ADMIN ON *.* FROM ${user}`);
  await expectRefusal('lacks BACKUP_ADMIN');
  await onPrimary(`GRANT BACKUP_ADMIN ON *.* TO ${user}`);
});

test('another node is copied if the best one would refuse the clone', async () => {
  const { id, replicas } = await shard();
  const [{ hostaddr, port }, best] = [
    await replica(),
    replicas[1] ?? expect.fail('there is no other replica'),
  ];
  const setPacket = async (bytes: string) => {
    await ground.probe.onStorage(best, (session) =>
      session.query(`SET GLOBAL max_allowed_packet = ${bytes}`),
    );
  };
  const usual = await valueAt(best, '@@GLOBAL.max_allowed_packet');
  await setPacket('1048576');
  onTestFinished(() => setPacket(usual));
  await expectRefusal('max_allowed_packet');
  await ground.done('rebuild_node', {
    cluster_id: cluster,
    shard_id: id,
    rb_nodes: [{ hostaddr, port }],
    allow_pull_from_master: '1',
  });
});

async function inflate(file: string): Promise<void> {
  const [{ size }, { blocks, bsize }] = [await stat(file), await statfs(file)];
  // A hole in the file needs no space.
  await truncate(file, 2 * blocks * bsize);
  onTestFinished(() => truncate(file, size));
}

test('a replica keeps its data if its disk has no room for the copy', async () => {
  const source = (await shard()).replicas[1] ?? expect.fail('there is no other replica');
  const file = join(await valueAt(source, '@@datadir'), 'sys', 'sys_config.ibd');
  await inflate(file);
  await expectRefusal('free disk space there');
});

test('the temporary tables of the source need no room, and a collation that was replaced does not return', async () => {
  const source = (await shard()).replicas[1] ?? expect.fail('there is no other replica');
  await inflate(join(await valueAt(source, '@@datadir'), 'ibtmp1'));
  await setVariable('collation_server', 'latin1_bin');
  await setVariable('character_set_server', 'utf8mb4');
  const node = await replica();
  expect((await rebuild(node)).error).toBeNull();
  expect(await valueAt(node, '@@GLOBAL.collation_server')).toMatch(/^utf8mb4/);
});

test('an empty replica is shown, blocks no change of a variable, and gets all variables back', async () => {
  const { installation } = ground;
  const node = await replica();
  const step = `rebuild_node/wave_1/node_${String(node.id)}/clear_old_data`;
  const failed = async () =>
    (await installation.client.jobs({ job_type: 'rebuild_node', cluster })).jobs.filter(
      ({ status }) => status === 'failed',
    ).length;
  const before = await failed();
  await installation.killManager();
  await installation.startManager({
    mode: `fail:rebuild_node:${step}:after-run`,
    file: join(await scratchDirectory(), 'points'),
  });
  expect((await rebuild(node)).notes.join()).toContain('has no data any more');
  expect((await installation.client.status()).clusters[0]?.shards[0]?.state).not.toBe('healthy');
  // The manager's own attempt fails too.
  await expect.poll(failed, patience).toBeGreaterThan(before + 1);
  await setVariable('collation_server', 'latin1_general_ci');
  await installation.killManager();
  await installation.startManager();
  expect((await rebuild(node)).error).toBeNull();
  expect(await valueAt(node, '@@GLOBAL.collation_server')).toBe('latin1_general_ci');
  await untilHealthy();
});

test('the retries of an unfinished statement let other DDL pass', async () => {
  await ground.sql(
    cluster,
    'CREATE TABLE held (id int PRIMARY KEY, old int)',
    'INSERT INTO held VALUES (1, 1)',
  );
  const { hostaddr, port } = (await shard()).primary;
  const account = await ground.probe.account(cluster, 'management');
  const [brief, signal] = ["SET kluster.ddl_lock_timeout = '5s'", AbortSignal.timeout(patience.timeout)];
  await withMysql({ hostaddr, port, ...account }, signal, async (reader) => {
    await withPostgres(await ground.address(cluster), signal, async (session) => {
      for (const text of [brief, 'BEGIN', 'ALTER TABLE held DROP old']) await session.query(text);
      for (const text of ['BEGIN', 'SELECT id FROM `postgres_$$_public`.held']) await reader.query(text);
      await session.query('COMMIT');
    });
    // The first retry begins at the second look, and the looks are ten seconds apart.
    await sleep(21_000);
    expect(await ground.sql(cluster, brief, 'CREATE VIEW beside AS SELECT 1 AS a', 'TABLE beside')).toEqual([
      { a: 1 },
    ]);
  });
  await untilHealthy();
});

test('a shard that accepts no DDL has a finding and an alarm, until the cause is removed', async () => {
  const { client } = ground.installation;
  await onPrimary(`CREATE UNIQUE INDEX by_hand ON ${table} (old)`);
  await onPrimary('CREATE DATABASE by_hand');
  await onPrimary(
    `CREATE TABLE by_hand.child (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES ${table} (old))`,
  );
  await ground.sql(cluster, 'ALTER TABLE t DROP old');
  await expect(ground.sql(cluster, 'CREATE TABLE later (id int)')).rejects.toThrow('accepts no DDL');
  const { findings } = await askDoctor(client);
  expect(findings.find(({ what }) => what === 'ddl_blocked')?.why).toContain('postgres_$$_public.t');
  await expect
    .poll(async () => (await client.alarms()).alarms.map(({ type }) => type), patience)
    .toContain('ddl_blocked');
  await onPrimary('DROP DATABASE by_hand');
  await untilHealthy();
  await ground.sql(cluster, 'CREATE TABLE later (id int)');
});

const logSize = 'innodb_online_alter_log_max_size';

test('running nodes of an earlier version get the larger log for online changes', async () => {
  const { installation } = ground;
  const [earlier, chosen] = (await shard()).replicas;
  if (earlier === undefined || chosen === undefined) expect.fail('two replicas are needed');
  const large = String(2 ** 36);
  expect(await valueAt(earlier, `@@${logSize}`)).toBe(large);
  await installation.killAgent(earlier.hostaddr);
  await ground.probe.onStorage(earlier, (session) => session.query(`SET GLOBAL ${logSize} = DEFAULT`));
  await ground.probe.onStorage(chosen, (session) => session.query(`SET PERSIST ${logSize} = 134217728`));
  await installation.startAgent(earlier.hostaddr);
  await expect.poll(() => valueAt(earlier, `@@${logSize}`), patience).toBe(large);
  expect(await valueAt(chosen, `@@${logSize}`)).toBe('134217728');
});

test('the metadata server gets a replica after its collation has changed', async () => {
  await ground.probe.onMetadata((session) =>
    session.query("SET PERSIST collation_server = 'utf8mb4_general_ci'"),
  );
  await ground.done('add_nodes', { cluster_id: '-1', nodes: '1' });
});
