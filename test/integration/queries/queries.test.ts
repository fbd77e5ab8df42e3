import { pino } from 'pino';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { instanceId } from '../../../src/base/core/ids.ts';
import type { Json } from '../../../src/base/core/json.ts';
import { colonAddress } from '../../../src/base/core/model.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { binaryLogs } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { ReaderOfLogs } from '../../../src/control/ha/act/purge-logs.ts';
import { BinaryLogRoom, type BinaryLogRoomOptions } from '../../../src/control/ha/watch/binary-log-room.ts';
import { answerImmediately } from '../../../src/control/http/immediate.ts';
import { immediateJobs } from '../../../src/main/job-types.ts';
import { countJobs } from '../../../src/control/queries/count-jobs.ts';
import { ArchiveStates } from '../../../src/control/queries/archive-states.ts';
import { LiveTopology } from '../../../src/control/queries/topology.ts';
import { FreezingProxy } from '../../support/fakes/freezing-proxy.ts';
import { management, startSmallCluster, type SmallCluster } from '../../support/clusters/small-cluster.ts';

let cluster: SmallCluster;
let topology: LiveTopology;
const place = { hostaddr: '127.0.0.1', agentPort: 25_602, storagePort: 25_611, computePort: 25_681 };
const signal = new AbortController().signal;

beforeAll(async () => {
  cluster = await startSmallCluster(place);
  topology = new LiveTopology(cluster.services, { metadataPid: () => 4711, archives: new ArchiveStates() });
});
afterAll(() => cluster.stop());

function ask(jobType: string, paras?: Json) {
  const query = immediateJobs.find((candidate) => candidate.jobType === jobType);
  if (query === undefined) throw new Error(`there is no query ${jobType}`);
  return answerImmediately(query, { services: cluster.services, paras, gone: signal });
}

const storageAddress = { hostaddr: place.hostaddr, port: String(place.storagePort) };
const computeAddress = { hostaddr: place.hostaddr, port: String(place.computePort) };

describe('queries', () => {
  it('describe the metadata cluster', async () => {
    expect(await ask('get_meta_mode', [])).toEqual({ mode: 'no_rep' });
    const { hostaddr, port } = cluster.metadata;
    expect(await ask('get_meta_summary')).toEqual({
      list_meta: [{ hostaddr, port: String(port), master: 'true', status: 'online' }],
    });
  });

  it('list machines once per host', async () => {
    expect(await ask('get_machine_summary')).toEqual({
      list_machine: [{ hostaddr: place.hostaddr, status: 'online' }],
    });
  });

  it('list clusters, every value a text', async () => {
    expect(await ask('get_cluster_summary')).toEqual({
      list_cluster: [
        {
          cluster_id: String(cluster.clusterId),
          cluster_name: cluster.clusterName,
          name: cluster.clusterName,
          nick_name: 'shop',
          ha_mode: 'no_rep',
          shards: '1',
          comps: '1',
          storage_offine: '0',
          computer_offine: '0',
        },
      ],
    });
  });

  it('describe one cluster', async () => {
    expect(await ask('get_cluster_detail', { cluster_name: cluster.clusterName })).toMatchObject({
      cluster_name: cluster.clusterName,
      nick_name: 'shop',
      shards: '1',
      comps: '1',
      list_shard: [
        {
          shard_name: 'shard_1',
          nodes: '1',
          list_node: [{ ...storageAddress, master: 'true', status: 'online' }],
        },
      ],
      list_comp: [{ ...computeAddress, status: 'online' }],
    });
  });

  it('allow a console to offer all functions at login', async () => {
    for (const paras of [undefined, {}, [], { cluster_name: '' }]) {
      expect(await ask('get_cluster_detail', paras)).toEqual({ work_mode: 'enterprise' });
    }
  });

  it('report an unknown cluster', async () => {
    const asked = ask('get_cluster_detail', { cluster_name: 'cluster_1_000009' });
    await expect(asked).rejects.toMatchObject({ kind: 'cluster_not_found', code: 70_503 });
  });

  it('list no backup storage while there is none', async () => {
    expect(await ask('get_backup_storage')).toEqual({ list_backup_storage: [] });
  });
});

describe('get_variable', () => {
  it('reads a storage node', async () => {
    expect(await ask('get_variable', { ...storageAddress, variable: 'port' })).toEqual({
      result: 'true',
      value: String(place.storagePort),
    });
    expect(await ask('get_variable', { ...storageAddress, variable: 'SYNC_BINLOG' })).toMatchObject({
      value: '1',
    });
  });

  it('reads a compute node', async () => {
    expect(await ask('get_variable', { ...computeAddress, variable: 'port' })).toEqual({
      result: 'true',
      value: String(place.computePort),
    });
    expect(await ask('get_variable', { ...computeAddress, variable: 'Fsync' })).toMatchObject({
      value: 'on',
    });
  });

  it.each([
    ['no such variable', { ...storageAddress, variable: "x' OR '1'='1" }, /has no variable/],
    ['no such setting', { ...computeAddress, variable: 'no_such_thing' }, /has no variable/],
    ['no such node', { hostaddr: place.hostaddr, port: '25999', variable: 'port' }, /127\.0\.0\.1:25999/],
  ])('reports %s with code 70108', async (_what, paras, reason) => {
    const failure = await ask('get_variable', paras).catch((error: unknown) => error);
    expect(failure).toMatchObject({
      code: 70_108,
      kind: 'variable_read',
      message: expect.stringMatching(reason),
    });
  });

  it('names the missing parameters', async () => {
    await expect(ask('get_variable', {})).rejects.toMatchObject({ code: 70_108, kind: 'invalid_parameters' });
  });
});

describe('binary logs on a disk with too little room', () => {
  const source = { hostaddr: place.hostaddr, port: place.storagePort, ...management };
  const logs = async (): Promise<number> => (await withMysql(source, signal, binaryLogs)).length;
  const writeTwoLogs = (database: string): Promise<void> =>
    withMysql(source, signal, async (session) => {
      await session.execute('SET GLOBAL super_read_only = OFF');
      for (const name of [`${database}_1`, `${database}_2`]) {
        await session.query(`CREATE DATABASE ${name}`);
        await session.query('FLUSH BINARY LOGS');
      }
      await session.execute('SET GLOBAL super_read_only = ON');
    });

  const roomWith = (options: Partial<BinaryLogRoomOptions>, ...readers: readonly ReaderOfLogs[]) =>
    new BinaryLogRoom({
      ...cluster.services,
      leastMb: () => 0,
      readers: () => Promise.resolve(() => readers),
      ...options,
    });
  const takeAlarms = () =>
    cluster.services.catalog.database.write(async (sql) => {
      const alarms = await cluster.services.catalog.alarms.list(sql, { limit: 9 });
      await sql.execute('DELETE FROM cluster_alarm_info');
      return alarms.map(({ message }) => message);
    });

  it('stay for a reader, also after their expiry, and go with an alarm before the disk is full', async () => {
    const expireAfter = (seconds: number) =>
      withMysql(source, signal, (session) =>
        session.query(`SET GLOBAL binlog_expire_logs_seconds = ${String(seconds)}`),
      );
    const slow = { name: 'the archive', has: 0 };
    await expireAfter(1);
    await writeTwoLogs('expired');
    await pause(2000);
    await writeTwoLogs('read');
    const count = await logs();
    expect(count).toBeGreaterThan(4);
    await roomWith({ free: 1 }, slow).check(signal);
    expect(await logs()).toBe(count);
    await roomWith({ free: 0 }, { ...slow, has: Date.now() + 70_000 }).check(signal);
    expect(await logs()).toBeLessThanOrEqual(3);
    expect(await takeAlarms()).toEqual([]);
    await expireAfter(604_800);
    await writeTwoLogs('lost');
    await roomWith({ free: 1, leastMb: (totalMb) => totalMb }, slow).check(signal);
    expect(await logs()).toBe(1);
    expect(await takeAlarms()).toEqual([expect.stringContaining('needed by the archive')]);
  });

  it('are deleted early, but not while a node needs them', async () => {
    const { services, clusterId } = cluster;
    const { catalog } = services;
    // The same server behind a proxy. As a replica it has all data until the proxy is frozen.
    const replica = await FreezingProxy.start(source);
    const [node] = await catalog.database.read((sql) => catalog.storageNodes.list(sql, { clusterId }));
    if (node === undefined) throw new Error('the cluster has a storage node');
    const other = {
      ...node,
      instanceId: instanceId('shop-replica'),
      ...replica.at,
      memberState: 'replica',
      memoryMb: 256,
      monitor: management,
    } as const;
    const id = await catalog.database.write((sql) => catalog.storageNodes.insert(sql, other));
    const room = roomWith({ free: 1 });
    await writeTwoLogs('seen');
    await roomWith({ free: 0 }).check(signal);
    expect(await logs()).toBeGreaterThan(2);
    await room.check(signal);
    expect(await logs()).toBe(1);

    await replica.stop();
    const said: string[] = [];
    const logger = pino({ level: 'debug' }, { write: (line) => said.push(line) });
    const calm = roomWith({ logger, free: 0 });
    for (const _ of [1, 2]) await calm.check(signal);
    // The second time, the disk has enough space and the nodes have just been asked.
    expect(said.filter((line) => line.includes(colonAddress(other)))).toHaveLength(1);
    await writeTwoLogs('unseen');
    await room.check(signal);
    expect(await logs()).toBe(3);
    // A newly started manager does not know yet what the node has.
    await roomWith({ free: 1 }).check(signal);
    expect(await logs()).toBe(3);
    await roomWith({ free: 1, awayMs: 0 }).check(signal);
    expect(await takeAlarms()).toEqual([expect.stringContaining('needed by the node')]);
    expect(await logs()).toBe(1);
    await catalog.database.write((sql) => catalog.storageNodes.remove(sql, id));
  });
});

describe('status', () => {
  it('combines the catalog with the processes reported by the agents', async () => {
    expect(await topology.status(signal)).toMatchObject({
      may_fail: { machines: 0 },
      metadata: {
        mode: 'no_rep',
        state: null,
        reason: null,
        nodes: [{ ...cluster.metadata, role: 'source', pid: 4711 }],
      },
      machines: [{ hostaddr: place.hostaddr, roles: ['storage', 'computer'], status: 'online' }],
      clusters: [
        {
          cluster_id: cluster.clusterId,
          cluster_name: cluster.clusterName,
          nick_name: 'shop',
          ha_mode: 'no_rep',
          shards: [
            {
              shard_id: expect.any(Number),
              shard_name: 'shard_1',
              state: null,
              reason: null,
              archive: null,
              nodes: [
                {
                  node_id: expect.any(Number),
                  hostaddr: place.hostaddr,
                  port: place.storagePort,
                  role: 'source',
                  status: 'active',
                  pid: cluster.storage.pid,
                  datadir: cluster.storage.datadir,
                },
              ],
            },
          ],
          comps: [
            {
              comp_id: expect.any(Number),
              comp_name: expect.stringMatching(/^comp\d+$/),
              hostaddr: place.hostaddr,
              port: place.computePort,
              status: 'active',
              pid: cluster.compute.pid,
              datadir: cluster.compute.datadir,
            },
          ],
        },
      ],
    });
    expect(cluster.storage.pid).toBeGreaterThan(1);
  });

  it.each([['id'], ['name'], ['nick name']])('finds a cluster by its %s', async (by) => {
    const key = { id: String(cluster.clusterId), name: cluster.clusterName }[by] ?? 'shop';
    expect(await topology.cluster(key, signal)).toMatchObject({ cluster_id: cluster.clusterId });
  });

  it('refuses an ambiguous nick name, and names the ids', async () => {
    const { catalog } = cluster.services;
    const twin = await catalog.clusters.insert({ name: 'cluster_1_000002', nickName: 'shop', haMode: 'rbr' });
    try {
      await expect(topology.cluster('shop', signal)).rejects.toThrow(
        new RegExp(`${String(cluster.clusterId)}, ${String(twin)}`),
      );
      expect(await topology.clusters(signal)).toHaveLength(2);
    } finally {
      await catalog.clusters.removeByName('cluster_1_000002');
    }
  });

  it('counts the jobs for /metrics', async () => {
    const { catalog } = cluster.services;
    await catalog.database.write((sql) =>
      sql.execute(
        "INSERT INTO cluster_general_job_log (job_type, status, user_name) VALUES ('create_cluster', 'done', 'dba')",
      ),
    );
    expect(await countJobs(catalog, signal)).toEqual([
      { jobType: 'create_cluster', status: 'done', count: 1 },
    ]);
  });

  it('marks the data of a silent agent as unknown after a short wait', async () => {
    await cluster.silenceAgent();
    const started = performance.now();
    const status = await topology.status(signal);
    expect(performance.now() - started).toBeLessThan(10_000);
    expect(status.machines).toMatchObject([{ status: 'offline' }]);
    expect(status.clusters[0]?.shards[0]?.nodes).toMatchObject([
      { status: 'unreachable', pid: null, datadir: null, role: 'source' },
    ]);
    expect(await ask('get_machine_summary')).toEqual({
      list_machine: [{ hostaddr: place.hostaddr, status: 'offline' }],
    });
  });
});
