import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { AgentClient } from '../../../src/base/client/agent.ts';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { findMysql, type MysqlInstallation } from '../../../src/base/engines/installation/installation.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { installationSecret } from '../../../src/control/manager/secrets.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { askDoctor, expectHealthy } from '../../support/healthy.ts';
import { TestInstallation, type TestMachine } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';
import { mysqlChoice, olderMysql, type MysqlChoice } from '../../support/update/mysql-versions.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

let older: MysqlInstallation;
let newer: MysqlInstallation;
/** Of the first two machines. The third one has only the newer version. */
let choice: MysqlChoice;
let installation: TestInstallation;
let probe: CatalogProbe;
/** With one node of the older version. */
let source: string;

const machine = (number: number): TestMachine => installation.machine(`127.0.184.1${String(number)}`);
const on = (...numbers: readonly number[]) => ({
  storage_iplists: numbers.map((number) => machine(number).hostaddr),
});

beforeAll(async () => {
  [older, newer] = [await olderMysql(), await findMysql()];
  choice = await mysqlChoice([older]);
  const mysql = [choice.directory, choice.directory, newer.directory];
  const layout = { network: '127.0.184', machines: 3, metadataOnMachine: true, mysql };
  installation = await TestInstallation.prepare(await scratchDirectory(), layout);
  for (const { hostaddr } of installation.machines) await installation.startAgent(hostaddr);
  await installation.startManager();
  for (const number of [1, 2]) await installation.register(machine(number));
  probe = await CatalogProbe.open(installation.home);
  const path = join(await ownDirectory(), 'backups');
  await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path });
  source = await createCluster();
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

const small = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };

async function createCluster(more: Record<string, unknown> = {}): Promise<string> {
  const job = await installation.done('create_cluster', { ...small, ...more });
  return String(Number(job.attachment?.['cluster_id']));
}

/** The column `v` of the last statement. */
async function query(cluster: string, ...statements: readonly string[]): Promise<string> {
  const [comp] = (await probe.cluster(Number(cluster))).comps;
  if (comp === undefined) throw new Error('the cluster has no compute node');
  return probe.onCompute(comp, async (session) => {
    let last = '';
    for (const statement of statements)
      last = (await session.query(statement)).map((row) => textOf(row, 'v')).join();
    return last;
  });
}

const nodesOf = async (cluster: string): Promise<readonly StorageNode[]> =>
  (await probe.cluster(Number(cluster))).shards.flatMap(({ primary, replicas }) => [primary, ...replicas]);

async function agentOf({ hostaddr, agentPort: port }: StorageNode): Promise<AgentClient> {
  return new AgentClient({
    hostaddr,
    port,
    secret: await installationSecret(installation.home),
    epoch: () => 1,
  });
}

async function versionsOf(cluster: string): Promise<readonly string[]> {
  const views = (await nodesOf(cluster)).map(async (node) => (await agentOf(node)).instance(node.instanceId));
  return (await Promise.all(views)).map(({ engineVersion }) => engineVersion);
}

/** As an update that stops after this node. */
async function updateNode(node: StorageNode | undefined): Promise<void> {
  if (node === undefined) throw new Error('there is no such node');
  const at = { hostaddr: node.hostaddr, port: String(node.port), machine_type: 'storage' };
  await installation.done('control_instance', { ...at, control: 'stop' });
  await (await agentOf(node)).setVersion(node.instanceId, newer.version);
  await installation.done('control_instance', { ...at, control: 'start' });
}

async function expectRefused(jobType: string, paras: Record<string, unknown>, text: string): Promise<void> {
  const job = await installation.run(jobType, paras);
  expect(job.error?.message).toContain(text);
}

test('a machine that shares no series with the others is refused, until they have its version', async () => {
  await expect(installation.register(machine(3))).rejects.toThrow(`kluster setup --mysql ${older.version}`);
  await choice.add(newer);
  await installation.register(machine(3));
  const { clean, notices = [] } = await askDoctor(installation.client);
  expect(clean).toBe(true);
  expect(
    notices.filter(({ what }) => what !== 'machine_stops_shard').map(({ what, where }) => `${what} ${where}`),
  ).toEqual(['version_unused cluster -1', `version_unused cluster ${source}`]);
});

test('new and rebuilt nodes get the version of their shard, although a newer one is installed', async () => {
  const replicated = { ha_mode: 'rbr', nodes: '3', mysql_version: '8.4' };
  const command = `run \`kluster setup --mysql ${older.version}\` there`;
  await expectRefused('create_cluster', { ...small, ...replicated }, command);
  const cluster = await createCluster({ ...replicated, ...on(1, 2) });
  await expectRefused('add_nodes', { cluster_id: cluster, nodes: '1', ...on(3) }, command);

  const replica = (await nodesOf(cluster)).find(({ memberState }) => memberState === 'replica');
  await updateNode(replica);
  await eventually(async () => {
    expect((await askDoctor(installation.client)).findings.map(({ what }) => what)).toEqual(['series_mixed']);
  }, 60_000);
  await installation.done('add_nodes', { cluster_id: cluster, nodes: '1', ...on(2) });
  await installation.done('rebuild_node', {
    cluster_id: cluster,
    shard_id: String(replica?.shardId),
    rb_nodes: [{ hostaddr: replica?.hostaddr, port: String(replica?.port) }],
  });
  expect(await versionsOf(cluster)).toEqual(Array.from({ length: 4 }, () => older.version));
  await expectHealthy(installation.client);
  await installation.done('delete_cluster', { cluster_id: cluster });

  const grown = await createCluster({ mysql_version: older.version });
  await installation.done('add_shards', { cluster_id: grown, shards: '1', nodes: '1' });
  expect(await versionsOf(grown)).toEqual([older.version, older.version]);
  await installation.done('delete_cluster', { cluster_id: grown });
});

test('a backup of the older version is restored with the logs of both, but not into the older version', async () => {
  const content = 'SELECT id::text AS v FROM t ORDER BY id';
  const backUp = () => installation.done('manual_backup_cluster', { cluster_id: source, urgent: '1' });
  await query(source, 'CREATE TABLE t (id int PRIMARY KEY)', 'INSERT INTO t VALUES (1)');
  await backUp();
  await query(source, 'INSERT INTO t VALUES (2)');
  const before = await timeAfterCommits();
  await updateNode((await nodesOf(source))[0]);
  await eventually(() => query(source, 'INSERT INTO t VALUES (3) ON CONFLICT DO NOTHING'), 60_000);
  const after = await timeAfterCommits();
  const restore = (target: string, time: string) => ({
    src_cluster_id: source,
    dst_cluster_id: target,
    restore_time: time,
  });

  const old = await createCluster({ mysql_version: '8.4' });
  await expectRefused('cluster_restore', restore(old, after), `cannot apply the changes of ${newer.version}`);
  await installation.done('cluster_restore', restore(old, before));
  expect(await query(old, content)).toBe('1,2');
  await installation.done('delete_cluster', { cluster_id: old });

  const target = await createCluster();
  expect(await versionsOf(target)).toEqual([newer.version]);
  await installation.done('cluster_restore', restore(target, after));
  expect(await query(target, 'INSERT INTO t VALUES (4)', content)).toBe('1,2,3,4');
  await installation.done('verify_backup', { cluster_id: source });
  await backUp();
  await installation.done('verify_backup', { cluster_id: source });
});
