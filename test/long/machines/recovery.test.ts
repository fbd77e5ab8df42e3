import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { shutDownInstances } from '../../../src/agent/instances/shut-down.ts';
import type { HostPort, StorageNode } from '../../../src/base/core/model.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { readShardIdentity, readStorageRoutes } from '../../../src/base/engines/postgres/shards.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import {
  CatalogProbe,
  eventually,
  type ProbedCluster,
  type ProbedShard,
} from '../../support/catalog/catalog-probe.ts';
import { readKeys } from '../../../src/agent/trust/read-keys.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let installation: TestInstallation;
let probe: CatalogProbe;
let rbr: number;
let mgr: number;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.34', machines: 3 });
  probe = await CatalogProbe.open(installation.home);
  const order = { shards: '1', nodes: '3', comps: '1', dbcfg: '1' };
  const jobs = await Promise.all([
    installation.done('create_cluster', { ...order, ha_mode: 'rbr', fullsync_level: '2' }),
    installation.done('create_cluster', { ...order, ha_mode: 'mgr' }),
  ]);
  [rbr, mgr] = jobs.map((job) => Number(job.attachment?.['cluster_id'])) as [number, number];
  for (const id of [rbr, mgr]) {
    const { primary } = await onlyShard(id);
    await probe.onStorage(primary, async (session) => {
      await session.query('CREATE DATABASE kept');
      await session.query('CREATE TABLE kept.rows (id INT PRIMARY KEY AUTO_INCREMENT)');
      await session.query('INSERT INTO kept.rows VALUES ()');
    });
  }
});
afterAll(async () => {
  await probe?.close();
  await installation.close();
});

async function onlyShard(cluster: number): Promise<ProbedShard> {
  const [shard] = (await probe.cluster(cluster)).shards;
  if (shard === undefined) throw new Error(`cluster ${String(cluster)} has no shard`);
  return shard;
}

/** Process id of the server at this address. */
async function pidAt({ hostaddr, port }: HostPort): Promise<number> {
  const { clusters } = await installation.client.status();
  const nodes = clusters.flatMap(({ shards, comps }) => [
    ...shards.flatMap((shard) => shard.nodes),
    ...comps,
  ]);
  const pid = nodes.find((node) => node.hostaddr === hostaddr && node.port === port)?.pid;
  if (pid === undefined || pid === null) throw new Error(`no process at ${hostaddr}:${String(port)}`);
  return pid;
}

async function kill(...nodes: readonly HostPort[]): Promise<void> {
  for (const pid of await Promise.all(nodes.map(pidAt))) process.kill(pid, 'SIGKILL');
}

/** Adds a row on the recorded primary, and returns the number of rows on every node. */
async function writeAndCount(cluster: number): Promise<number> {
  const { primary, replicas } = await onlyShard(cluster);
  const count = async (node: StorageNode): Promise<number> =>
    Number(textOf(await probe.storageRow(node, 'SELECT COUNT(*) AS found FROM kept.rows'), 'found'));
  await probe.onStorage(primary, (session) => session.query('INSERT INTO kept.rows VALUES ()'));
  const found = await count(primary);
  await eventually(async () => {
    for (const replica of replicas) expect(await count(replica)).toBe(found);
  });
  return found;
}

/** Writes on the rbr primary while no replica can acknowledge. `told`: what the client is told in the end. */
async function writeWithoutAcknowledgement(): Promise<{ readonly told: Promise<'answered' | 'cut off'> }> {
  const { primary, replicas } = await onlyShard(rbr);
  for (const replica of replicas)
    await probe.onStorage(replica, (session) => session.query('STOP REPLICA IO_THREAD'));
  const { hostaddr, port } = primary;
  const address = { hostaddr, port, ...(await probe.account(rbr, 'management')) };
  const told = withMysql(address, AbortSignal.timeout(240_000), (session) =>
    session.query('INSERT INTO kept.rows VALUES ()'),
  ).then(
    () => 'answered' as const,
    () => 'cut off' as const,
  );
  const waiting =
    "SELECT VARIABLE_VALUE AS found FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_wait_sessions'";
  await eventually(async () => expect(textOf(await probe.storageRow(primary, waiting), 'found')).toBe('1'));
  return { told };
}

/** Checks that only the recorded primary accepts writes, and that the others replicate from it. */
async function expectRbrRoles(): Promise<void> {
  const { primary, replicas } = await onlyShard(rbr);
  expect(await probe.storageRow(primary, 'SELECT @@super_read_only AS closed')).toEqual({ closed: 0 });
  const acknowledged =
    'SELECT @@rpl_semi_sync_source_enabled AS enabled, @@rpl_semi_sync_source_wait_for_replica_count AS acks';
  expect(await probe.storageRow(primary, acknowledged)).toEqual({ enabled: 1, acks: 2 });
  for (const replica of replicas) {
    expect(await probe.storageRow(replica, 'SELECT @@super_read_only AS closed')).toEqual({ closed: 1 });
    expect(await probe.storageRow(replica, 'SHOW REPLICA STATUS')).toMatchObject({
      Source_Host: primary.hostaddr,
      Source_Port: primary.port,
      Replica_IO_Running: 'Yes',
      Replica_SQL_Running: 'Yes',
    });
  }
}

/** Checks that all members are ONLINE, and that only the recorded primary accepts writes. */
async function expectMgrRoles(): Promise<void> {
  const { primary, replicas } = await onlyShard(mgr);
  const members = await probe.onStorage(primary, (session) =>
    session.query(
      `SELECT MEMBER_HOST AS host, MEMBER_PORT AS port, MEMBER_STATE AS state, MEMBER_ROLE AS role
         FROM performance_schema.replication_group_members`,
    ),
  );
  expect(members.map((row) => textOf(row, 'state'))).toEqual(['ONLINE', 'ONLINE', 'ONLINE']);
  const leading = members.filter((row) => textOf(row, 'role') === 'PRIMARY');
  expect(leading).toMatchObject([{ host: primary.hostaddr, port: primary.port }]);
  for (const node of [primary, ...replicas]) {
    const row = await probe.storageRow(node, 'SELECT @@super_read_only AS closed');
    expect(row).toEqual({ closed: node === primary ? 0 : 1 });
  }
}

/** Checks that the compute node uses the recorded primary of the shard. */
async function expectComputeServes(cluster: ProbedCluster): Promise<void> {
  const [comp] = cluster.comps;
  if (comp === undefined) throw new Error('no compute node');
  const answer = await probe.onCompute(
    comp,
    async (session) => ({
      identity: await readShardIdentity(session, 'shard_1'),
      route: (await readStorageRoutes(session)).get('shard_1'),
    }),
    'compute_superuser',
  );
  expect(answer.identity).toMatchObject({ clusterName: cluster.name });
  const { hostaddr, port } = cluster.shards[0]?.primary ?? expect.fail('no shard');
  expect(answer.route).toEqual({ hostaddr, port });
}

describe('rbr', () => {
  it('takes writes again after kill -9 of the primary, with all data and acknowledgements', async () => {
    const before = await writeAndCount(rbr);
    const { primary } = await onlyShard(rbr);
    await kill(primary);
    await eventually(expectRbrRoles);
    expect(await writeAndCount(rbr)).toBe(before + 1);
  });

  it('both replicas follow again after kill -9', async () => {
    const before = await writeAndCount(rbr);
    await kill(...(await onlyShard(rbr)).replicas);
    await eventually(expectRbrRoles);
    expect(await writeAndCount(rbr)).toBe(before + 1);
  });

  it('a node that somebody has made writable becomes read-only again', async () => {
    const [replica] = (await onlyShard(rbr)).replicas;
    if (replica === undefined) throw new Error('no replica');
    await probe.onStorage(replica, (session) => session.query('SET GLOBAL super_read_only = OFF'));
    // No agent reports this. The manager finds it in the check that the end of another node causes.
    const [, other] = (await onlyShard(rbr)).replicas;
    if (other === undefined) throw new Error('no second replica');
    await kill(other);
    await eventually(expectRbrRoles);
  });
});

describe('mgr', () => {
  it('another member becomes the primary after kill -9, and the old one joins again', async () => {
    const before = await writeAndCount(mgr);
    await kill((await onlyShard(mgr)).primary);
    await eventually(expectMgrRoles, 60_000);
    expect(await writeAndCount(mgr)).toBe(before + 1);
    await eventually(async () => expectComputeServes(await probe.cluster(mgr)));
  });

  it('the group is founded again after kill -9 of all members, with all data', async () => {
    const before = await writeAndCount(mgr);
    const { primary, replicas } = await onlyShard(mgr);
    await kill(primary, ...replicas);
    await eventually(expectMgrRoles, 60_000);
    expect(await writeAndCount(mgr)).toBe(before + 1);
  });
});

describe('compute node and manager', () => {
  it('a compute node serves again after kill -9', async () => {
    const cluster = await probe.cluster(rbr);
    const [comp] = cluster.comps;
    if (comp === undefined) throw new Error('no compute node');
    await kill(comp);
    await eventually(() => expectComputeServes(cluster));
  });

  it('a starting manager repairs faults that happened without a manager', async () => {
    const { primary } = await onlyShard(rbr);
    const pid = await pidAt(primary);
    await installation.stopManager();
    await probe.close();
    process.kill(pid, 'SIGKILL');
    await installation.startManager();
    probe = await CatalogProbe.open(installation.home);
    await eventually(expectRbrRoles);
    await eventually(expectMgrRoles);
  });

  it('both clusters serve again after everything was stopped and started, and no commit was answered untruly', async () => {
    const before = { rbr: await writeAndCount(rbr), mgr: await writeAndCount(mgr) };
    await installation.stopManager();
    for (const { hostaddr } of installation.machines) await installation.stopAgent(hostaddr);
    const { told } = await writeWithoutAcknowledgement();
    const { localPassword } = (await readKeys(installation.home.secretFile)).keys;
    await probe.close();
    const directories = [
      ...installation.machines.map(({ stateDirectory }) => stateDirectory),
      installation.home.metadataDirectory,
    ];
    await Promise.all(
      directories.map((stateDirectory) =>
        shutDownInstances({ stateDirectory, localPassword, remove: false }),
      ),
    );
    expect(await told).toBe('cut off');
    await Promise.all(installation.machines.map(({ hostaddr }) => installation.startAgent(hostaddr)));
    await installation.startManager();
    probe = await CatalogProbe.open(installation.home);
    await eventually(expectRbrRoles, 60_000);
    await eventually(expectMgrRoles, 60_000);
    // The write may exist, because its client got no answer.
    expect([before.rbr + 1, before.rbr + 2]).toContain(await writeAndCount(rbr));
    expect(await writeAndCount(mgr)).toBe(before.mgr + 1);
    for (const id of [rbr, mgr]) await eventually(async () => expectComputeServes(await probe.cluster(id)));
  });
});
