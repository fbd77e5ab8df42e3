import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isJsonObject, type Json, type JsonObject } from '../../src/base/core/json.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { readHomeConfig, writeHomeConfig } from '../../src/control/manager/home-config.ts';
import { CatalogProbe } from '../support/catalog/catalog-probe.ts';
import { readJobPage, type ChangingJob } from '../support/api/console-job-pages.ts';
import { readClusterPage } from '../support/fakes/console-model.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Sends the requests of the existing web console, and reads the replies of get_status like its pages. */

const network = '127.0.42';
const [first, second] = [`${network}.11`, `${network}.12`];

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: string;

beforeAll(async () => {
  installation = await TestInstallation.prepare(await scratchDirectory(), { network, machines: 2 });
  const config = await readHomeConfig(installation.home);
  if (config === undefined) throw new Error('the home has no configuration');
  await writeHomeConfig(installation.home, { ...config, applicationPassword: 'user name' });
  for (const machine of installation.machines) await installation.startAgent(machine.hostaddr);
  await installation.startManager();
  for (const machine of installation.machines) await installation.register(machine);
  probe = await CatalogProbe.open(installation.home);
});
afterAll(async () => {
  await probe?.close();
  await installation.close();
});

/** PHP sends `{}` as `[]`. */
const envelope = (jobType: string, paras: Json, jobId = ''): JsonObject => ({
  version: '1.0',
  job_id: jobId,
  job_type: jobType,
  timestamp: '1435749309',
  user_name: 'super_dba',
  paras,
});

/** Submits a request, polls until the end, and reads every reply like a page. */
async function followed(
  jobType: string,
  paras: JsonObject,
  read: (reply: JsonObject) => void,
): Promise<JsonObject> {
  const accepted = await installation.emit(envelope(jobType, paras));
  expect(accepted).toMatchObject({ attachment: null, status: 'accept' });
  for (let poll = 0; poll < 3000; poll += 1) {
    const reply = (await installation.emit(
      envelope('get_status', [], String(accepted['job_id'])),
    )) as JsonObject;
    read(reply);
    if (reply['status'] !== 'ongoing') {
      expect([jobType, reply['status'], reply['error_info']]).toEqual([jobType, 'done', expect.any(String)]);
      return reply;
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`${jobType} does not end`);
}

const changed = (jobType: ChangingJob, paras: JsonObject): Promise<JsonObject> =>
  followed(jobType, { cluster_id: cluster, nick_name: 'uitest', ...paras }, (reply) =>
    readJobPage(jobType, reply),
  );

it('the reply at login allows the console to offer all functions', async () => {
  expect(await installation.emit(envelope('get_cluster_detail', [], '0'))).toMatchObject({
    attachment: { work_mode: 'enterprise' },
    status: 'done',
  });
});

describe('a cluster of the console', () => {
  it('is created, and the console can log in to it with the user name as password', async () => {
    const reply = await followed(
      'create_cluster',
      {
        comps: '1',
        shards: '1',
        nodes: '3',
        innodb_size: '64',
        install_proxysql: '0',
        cpu_limit_mode: 'quota',
        ha_mode: 'rbr',
        nick_name: 'uitest',
        fullsync_level: '1',
        data_storage_MB: '1024',
        log_storage_MB: '1024',
        conf_degrade_state: 'OFF',
        conf_degrade_time: '0',
        max_storage_size: '20',
        max_connections: '6',
        cpu_cores: '8',
        dbcfg: '1',
        storage_iplists: [],
        computer_iplists: [],
      },
      (page) => void readClusterPage('create', page),
    );
    expect(reply).toMatchObject({ attachment: { computer_user: 'abc' } });
    const attachment = isJsonObject(reply['attachment']) ? reply['attachment'] : {};
    cluster = attachment['cluster_id'] as string;
    const [comp] = await probe.rows('SELECT hostaddr, port, user_name, passwd FROM comp_nodes');
    expect(comp).toMatchObject({ user_name: 'abc', passwd: 'abc' });
    const address = { hostaddr: String(comp?.['hostaddr']), port: Number(comp?.['port']) };
    const account = { user: 'abc', password: 'abc', database: 'postgres' };
    await withPostgres({ ...address, ...account }, AbortSignal.timeout(10_000), async (session) => {
      expect(await session.query('SELECT current_user AS name')).toEqual([{ name: 'abc' }]);
    });
  });

  it('gets a shard of two nodes, with a remark, and a third node', async () => {
    const reply = await changed('add_shards', { shards: '1', nodes: '2', storage_iplists: [] });
    expect(reply).toMatchObject({ attachment: { notes: [expect.stringMatching(/2 nodes: while one/)] } });
    const { shards } = await probe.cluster(Number(cluster));
    await changed('add_nodes', { shard_id: String(shards[1]?.id), nodes: '1' });
    await changed('add_comps', { comps: '1', computer_iplists: [] });
  });

  it('has its replicas rebuilt and its primary moved', async () => {
    const [shard] = (await probe.cluster(Number(cluster))).shards;
    const [replica] = shard?.replicas ?? [];
    if (shard === undefined || replica === undefined) throw new Error('no replica');
    const node = { hostaddr: replica.hostaddr, port: String(replica.port) };
    await changed('rebuild_node', {
      shard_id: String(shard.id),
      allow_pull_from_master: '1',
      allow_replica_delay: '15',
      rb_nodes: [{ ...node, need_backup: '0', hdfs_host: '', pv_limit: '10' }],
    });
    const { primary } = shard;
    const reply = await changed('manual_switch', {
      shard_id: String(shard.id),
      master_hostaddr: `${primary.hostaddr}_${String(primary.port)}`,
      assign_hostaddr: `${node.hostaddr}_${node.port}`,
    });
    expect(reply).toMatchObject({ attachment: { new_master_host: `${node.hostaddr}_${node.port}` } });
  });

  it('shrinks, and is deleted', async () => {
    const { shards, comps } = await probe.cluster(Number(cluster));
    const [replica] = shards[1]?.replicas ?? [];
    if (replica === undefined) throw new Error('no replica');
    const shard = { shard_id: String(shards[1]?.id) };
    await changed('delete_node', { ...shard, hostaddr: replica.hostaddr, port: String(replica.port) });
    await changed('delete_shard', shard);
    await changed('delete_comp', { comp_id: String(comps[1]?.id) });
    const paras = { cluster_id: cluster, nick_name: 'uitest' };
    await followed('delete_cluster', paras, (page) => void readClusterPage('delete', page));
  });
});

it('a machine gets no new nodes after delete_machine was accepted', async () => {
  const leaving = await installation.submit('delete_machine', { hostaddr: first, machine_type: 'storage' });
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  const made = await installation.done('create_cluster', paras);
  expect((await installation.ended(leaving)).status).toBe('done');
  const { shards } = await probe.cluster(Number(made.attachment?.['cluster_id']));
  expect(shards.map(({ primary }) => primary.hostaddr)).toEqual([second, second]);
});
