import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { pause } from '../../../src/base/core/timing.ts';
import { binaryLogs } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { type SqlSession, numberOf } from '../../../src/base/engines/sql.ts';
import { limitComputeAccounts } from '../../../src/control/catalog/account-limits.ts';
import type { Catalog } from '../../../src/control/catalog/catalog.ts';
import { listenForChanges } from '../../../src/control/catalog/database/listener.ts';
import { commitLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { type ReaderOfLogs, takeOverExpiry } from '../../../src/control/ha/act/purge-logs.ts';
import { BinaryLogRoom, type BinaryLogRoomOptions } from '../../../src/control/ha/watch/binary-log-room.ts';
import { OldDecisions } from '../../../src/control/ha/watch/forget-decisions.ts';
import { isStaleEpoch } from '../../../src/control/jobs/environment.ts';
import { forgetHistory } from '../../../src/control/manager/retention.ts';
import { surveyReplacement } from '../../../src/features/machines/missions/replace/survey.ts';
import { readFleet } from '../../../src/features/machines/queries/fleet.ts';
import { makeCluster, newMachine } from '../../support/catalog/catalog-fixtures.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { management, startSmallCluster, type SmallCluster } from '../../support/clusters/small-cluster.ts';
import { computeNodeId, instanceId } from '../../../src/base/core/ids.ts';
import { StandbyCommit } from '../../../src/features/standby/engines/mysql/follow/standby-commit.ts';
import { startMetadataServer } from '../../support/metadata-server.ts';

const place = { hostaddr: '127.0.0.1', agentPort: 25_632, storagePort: 25_635, computePort: 25_691 };
const signal = new AbortController().signal;

let cluster: SmallCluster;
let catalog: Catalog;
let compId = 0;
let log = '';

beforeAll(async () => {
  cluster = await startSmallCluster(place);
  ({ catalog } = cluster.services);
  const [comp = expect.fail('no compute node')] = await catalog.readComputeNodes({});
  await catalog.clusterLogs.addComputeNode(cluster.clusterName, comp.id);
  [compId, log] = [comp.id, commitLogTable(cluster.clusterName)];
  await onStorage(
    all('SET GLOBAL read_only = OFF', 'CREATE DATABASE shop', 'CREATE TABLE shop.t (id SERIAL PRIMARY KEY)'),
  );
}, 180_000);
afterAll(() => cluster?.stop());

const all =
  (...statements: readonly string[]) =>
  async (session: SqlSession): Promise<void> => {
    for (const statement of statements) await session.query(statement);
  };
const onStorage = <T>(run: (session: SqlSession) => Promise<T>): Promise<T> =>
  withMysql({ hostaddr: place.hostaddr, port: place.storagePort, ...management }, signal, run);
const change = (...statements: readonly string[]): Promise<void> =>
  catalog.database.administer(all(...statements));
const numbers = (text: string): Promise<readonly number[]> =>
  catalog.database.peek((sql) => sql.rows(text, [], (row) => numberOf(row, 'n')));

describe('binary logs', () => {
  const full = { leastMb: (totalMb: number) => totalMb };
  const logs = async (): Promise<number> => (await onStorage(binaryLogs)).length;
  const writeLogs = (count: number): Promise<void> =>
    onStorage(
      all(
        ...Array.from({ length: count }, () => ['INSERT INTO shop.t VALUES ()', 'FLUSH BINARY LOGS']).flat(),
      ),
    );
  const roomWith = (options: Partial<BinaryLogRoomOptions>, ...readers: readonly ReaderOfLogs[]) =>
    new BinaryLogRoom({
      ...cluster.services,
      free: 1,
      leastMb: () => 0,
      readers: () => Promise.resolve(() => readers),
      ...options,
    });
  const alarms = async (): Promise<string> =>
    (await catalog.database.read((sql) => catalog.alarms.list(sql, { limit: 9 })))
      .map(({ message }) => message)
      .join();

  beforeEach(async () => {
    await change('DELETE FROM cluster_alarm_info');
    await writeLogs(2);
  });

  it('of a large backlog are deleted in one round', async () => {
    await writeLogs(100);
    await roomWith({}).check(signal);
    expect(await logs()).toBe(1);
  });

  it('are deleted exactly up to the position of a reader', async () => {
    const { executed } = await onStorage(takeOverExpiry);
    await writeLogs(3);
    await roomWith({}, { name: 'a way back', has: executed }).check(signal);
    expect([await logs(), await alarms()]).toEqual([4, '']);
  });

  it('leave a full disk although the metadata server cannot store the alarm, as when it shares this disk', async () => {
    await change('SET GLOBAL super_read_only = ON');
    try {
      await roomWith(full, { name: 'the archive', has: 0 }).check(signal);
      expect(await logs()).toBe(1);
    } finally {
      await change('SET GLOBAL read_only = OFF');
    }
  });

  it('that a second reader loses raise an alarm with its name', async () => {
    await roomWith(full, { name: 'job 7', has: 0 }).check(signal);
    await writeLogs(2);
    await roomWith(full, { name: 'the archive', has: 0 }).check(signal);
    expect(await logs()).toBe(1);
    expect(await alarms()).toContain('the archive');
  });

  it('raise no alarm about an archive that is up to date', async () => {
    await pause(1500);
    await roomWith(full, { name: 'the archive', has: Date.now() }).check(signal);
    expect(await alarms()).toBe('');
  });

  it('stay for a replica that lags, but not for one that waits for a copy', async () => {
    const empty = await startMetadataServer({ hasLogs: true });
    onTestFinished(() => empty.stop());
    await (
      await empty.emptyDatabase()
    ).administer(
      all(
        `CREATE USER ${management.user} IDENTIFIED BY '${management.password}'`,
        `GRANT ALL ON *.* TO ${management.user}`,
      ),
    );
    const [node = expect.fail('no node')] = await catalog.readStorageNodes({});
    const replica = {
      ...node,
      port: empty.port,
      instanceId: instanceId('empty'),
      memoryMb: 256,
      monitor: management,
    };
    for (const status of ['active', 'creating'] as const) {
      const id = await catalog.database.write((sql) =>
        catalog.storageNodes.insert(sql, { ...replica, memberState: 'replica', status }),
      );
      await roomWith(full).check(signal);
      await catalog.database.write((sql) => catalog.storageNodes.remove(sql, id));
      expect([status, (await logs()) > 1]).toEqual([status, status === 'active']);
    }
  });

  it('stay for a reader that has nothing yet', async () => {
    await roomWith({}, { name: 'a way back', has: GtidSet.empty }).check(signal);
    expect(await logs()).toBeGreaterThanOrEqual(3);
  });

  it.each(['OFF', '0'])('never expire if an operator has set the automatic purge to %s', async (value) => {
    await onStorage(all(`SET PERSIST binlog_expire_logs_auto_purge = ${value}`));
    const { expiryMs } = await onStorage(takeOverExpiry);
    await onStorage(all('RESET PERSIST binlog_expire_logs_auto_purge'));
    expect(expiryMs).toBe(Infinity);
  });

  it('stay for a reader during a restart, although the automatic purge was once persisted', async () => {
    await onStorage(
      all('SET PERSIST binlog_expire_logs_auto_purge = ON', 'SET PERSIST binlog_expire_logs_seconds = 1'),
    );
    await roomWith({}, { name: 'the archive', has: 0 }).check(signal);
    const before = await logs();
    await pause(2000);
    const agent = cluster.services.agents.of(place);
    await agent.stop(cluster.storage.instanceId, 'fast');
    await agent.start(cluster.storage.instanceId);
    await onStorage(all('SET GLOBAL read_only = OFF'));
    expect(await logs()).toBeGreaterThanOrEqual(before);
  }, 120_000);
});

describe('decisions', () => {
  const insert = (number: number | bigint, hoursAgo: number, decision = 'commit'): string =>
    `INSERT INTO ${log} (comp_node_id, txn_id, next_txn_cmd, prepare_ts)
     VALUES (${String(compId)}, ${String(number)}, '${decision}', NOW() - INTERVAL ${String(hoursAgo)} HOUR)`;
  const left = () => numbers(`SELECT txn_id & 255 AS n FROM ${log} ORDER BY id`);

  /** The second round deletes what the first has found. Without archives it need not wait three minutes. */
  async function forget(unarchivedSeconds: number | null = null): Promise<void> {
    const old = new OldDecisions(catalog, { id: cluster.clusterId, name: cluster.clusterName });
    await old.round({ keptSeconds: 3600, unarchivedSeconds }, signal);
    await old.round({ keptSeconds: 3600, unarchivedSeconds: null }, signal);
  }

  beforeEach(() => change(`DELETE FROM ${log}`));

  it('of both kinds are deleted when their compute node is idle', async () => {
    await change(insert(1, 2), insert(2, 2, 'abort'), insert(3, 0));
    await forget();
    expect(await left()).toEqual([3]);
  });

  it('stay for a prepared branch whose number is too large for a double', async () => {
    const base = 1_800_000_000n << 32n;
    const branch = `'${String(compId)}-1800000000-2'`;
    await change(insert(base + 1n, 2), insert(base + 2n, 2), insert(base + 3n, 2));
    await onStorage(
      all(`XA START ${branch}`, 'INSERT INTO shop.t VALUES ()', `XA END ${branch}`, `XA PREPARE ${branch}`),
    );
    await forget();
    await onStorage(all(`XA COMMIT ${branch}`));
    expect(await left()).toEqual([2]);
  });

  it.each([2, 10])('stay while the archive of a shard lacks them since %i days', async (days) => {
    await change(insert(1, 24 * (days + 1)), insert(2, 24 * (days - 1)));
    await forget(days * 86_400);
    expect(await left()).toEqual([2]);
  });

  it('of a deleted compute node keep its partition until they are old', async () => {
    const { clusterLogs, database } = catalog;
    const gone = computeNodeId(900);
    const deciders = () => database.peek((sql) => clusterLogs.deciders(sql, cluster.clusterName));
    await clusterLogs.addComputeNode(cluster.clusterName, gone);
    await change(insert(1, 2), `UPDATE ${log} SET comp_node_id = 900`);
    await clusterLogs.dropComputeNode(cluster.clusterName, gone);
    expect(await deciders()).toContain(gone);
    await forget();
    expect([await left(), await deciders()]).toEqual([[], [compId]]);
  });

  it('to abort stay only while the follower of a standby may ask for them', async () => {
    await change(
      insert(1, 5, 'abort'),
      insert(2, 4),
      insert(3, 3, 'abort'),
      `UPDATE ${log} SET comp_node_id = 0`,
    );
    await catalog.database.administer(async (session) => {
      await StandbyCommit.open(session, log);
      await forget();
      expect(await left()).toEqual([3]);
      await session.query('DO RELEASE_ALL_LOCKS()');
    });
    await forget();
    expect(await left()).toEqual([]);
  });

  it('are deleted behind one from a time when the clock was ahead', async () => {
    await change(insert(1, -24 * 365), insert(2, 5));
    await forget();
    expect(await left()).toEqual([1]);
  });

  it('are deleted while the next one is not committed yet', async () => {
    await change(insert(1, 5), insert(2, 5));
    await catalog.database.administer(async (session) => {
      await all('BEGIN', insert(3, 0))(session);
      await forget();
    });
    expect(await left()).toEqual([]);
  }, 60_000);
});

it('pairs that ended long ago are deleted', async () => {
  const old = 'NOW() - INTERVAL 200 DAY';
  await change(
    `INSERT INTO cluster_rcr_infos (id, status, update_ts) VALUES (1, 'deleted', ${old}), (2, 'deleted', NOW()), (3, 'running', ${old})`,
    'INSERT INTO cluster_rcr_meta_sync (rcr_infos_id, update_ts) SELECT id, update_ts FROM cluster_rcr_infos',
  );
  await forgetHistory(catalog, { jobDays: 90, eventDays: 30, alarmDays: 90, auditDays: 0 }, signal);
  expect(
    await numbers(
      'SELECT id AS n FROM cluster_rcr_infos UNION ALL SELECT rcr_infos_id FROM cluster_rcr_meta_sync ORDER BY n',
    ),
  ).toEqual([2, 2, 3, 3]);
});

it('old failovers are deleted although the deletion of old alarms fails', async () => {
  await change(
    'INSERT INTO rbr_consfailover (id, timestamp) VALUES (1, NOW() - INTERVAL 200 DAY)',
    'RENAME TABLE cluster_alarm_push_log TO away',
  );
  await Promise.allSettled([
    forgetHistory(catalog, { jobDays: 90, eventDays: 30, alarmDays: 90, auditDays: 0 }, signal),
  ]);
  await change('RENAME TABLE away TO cluster_alarm_push_log');
  expect(await numbers('SELECT id AS n FROM rbr_consfailover')).toEqual([]);
});

describe('the limit of a cluster', () => {
  const user = (): string => `kluster_compute_${String(cluster.clusterId)}`;
  async function limit(): Promise<number | undefined> {
    await limitComputeAccounts(catalog.database, 1000, signal);
    return (await numbers(`SELECT max_user_connections AS n FROM mysql.user WHERE User = '${user()}'`))[0];
  }

  beforeAll(() => change(`CREATE USER IF NOT EXISTS ${user()}`));

  it('leaves connections to the manager, also if it is the only cluster', async () => {
    await change('SET GLOBAL max_connections = 400');
    expect(await limit()).toBeLessThan(400);
  });

  it('does not fall because of a tiny cluster, if the server has room for both', async () => {
    await change('SET GLOBAL max_connections = 4000', 'UPDATE comp_nodes SET max_conns = 1800');
    const alone = await limit();
    const host = '127.0.152.9';
    for (const machineType of ['storage', 'computer'] as const)
      await catalog.database.write((sql) =>
        catalog.machines.insert(sql, newMachine({ hostaddr: host, machineType })),
      );
    const { id } = await makeCluster(catalog, { host, haMode: 'rbr', name: 'tiny' });
    await change(
      `CREATE USER IF NOT EXISTS kluster_compute_${String(id)}`,
      `UPDATE comp_nodes SET max_conns = 10 WHERE db_cluster_id = ${String(id)}`,
    );
    expect(await limit()).toBe(alone);
  });
});

describe('the loops of the leader', () => {
  const listeners = () =>
    numbers("SELECT ID AS n FROM information_schema.PROCESSLIST WHERE STATE = 'User sleep'");
  async function listening(run: (errors: readonly unknown[]) => Promise<void>): Promise<void> {
    const errors: unknown[] = [];
    const listener = listenForChanges(catalog.database, (error) => errors.push(error));
    try {
      await eventually(async () => expect(await listeners()).toHaveLength(1));
      await run(errors);
    } finally {
      await listener.stop();
      await eventually(async () => expect(await listeners()).toEqual([]));
    }
  }

  it('are not woken by a snapshot of the topology', async () => {
    const { rings } = catalog.database.layoutChanges;
    await catalog.database.write((sql) =>
      catalog.topologySnapshots.add(sql, { at: new Date(), topology: { machines: [], clusters: [] } }),
    );
    expect(catalog.database.layoutChanges.rings).toBe(rings);
  });

  it('are not woken by an event', async () => {
    const { rings } = catalog.database.layoutChanges;
    await catalog.database.write((sql) =>
      sql.execute("INSERT IGNORE INTO kluster_events (sequence, at, event) VALUES (1, NOW(), '{}')"),
    );
    expect(catalog.database.layoutChanges.rings).toBe(rings);
  });

  it('are not woken by a flood of calls without a request', () =>
    listening(async (errors) => {
      const { rings } = catalog.database.changes;
      await change(...Array.from({ length: 10_000 }, () => 'CALL kluster_wake_manager()'));
      expect([errors, catalog.database.changes.rings]).toEqual([[], rings]);
    }));

  it('are woken by a new topology after the listener has lost its connection', () =>
    listening(async () => {
      const [former] = await listeners();
      await change(`KILL ${String(former)}`);
      await eventually(async () => expect((await listeners()).filter((id) => id !== former)).toHaveLength(1));
      const { rings } = catalog.database.changes;
      await change('UPDATE kluster_topology SET generation = generation + 1');
      await eventually(() => Promise.resolve(expect(catalog.database.changes.rings).toBeGreaterThan(rings)));
    }));

  it('forget a remembered shard when a repair changes it', async () => {
    const [node = expect.fail('no node')] = await catalog.readStorageNodes({ clusterId: cluster.clusterId });
    const status = async () => (await catalog.rememberedShards.get(node.shardId, signal))?.nodes[0]?.status;
    expect(await status()).toBe('active');
    await catalog
      .forRepairs()
      .database.write((sql) => sql.execute("UPDATE shard_nodes SET status = 'inactive'"));
    expect(await status()).toBe('inactive');
  });

  it('end when another manager leads', () =>
    listening(async (errors) => {
      await catalog.database.forAnotherTerm().beginTerm('another');
      await eventually(() => Promise.resolve(expect(errors.some((one) => isStaleEpoch(one))).toBe(true)));
    }));
});

it('healing leaves a manager that answers', async () => {
  const self = { hostaddr: place.hostaddr, port: 1, channelPort: 0, consensusPort: 0 };
  const spare = { ...self, hostaddr: '127.0.0.2' };
  for (const isReady of [true, false]) {
    const managers = {
      ...cluster.services.managers,
      members: async () => [self, spare],
      isReady: async () => isReady,
    };
    const scope = { services: { ...cluster.services, managers }, signal, note: () => Promise.resolve() };
    const { manager } = await surveyReplacement(scope, await readFleet(catalog, signal), {
      hostaddr: spare.hostaddr,
      while_dead: true,
    });
    expect(manager).toEqual(isReady ? null : { peer: '127.0.0.2:1', successor: null });
  }
});
