import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type Connection } from 'mysql2/promise';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { clusterScope } from '../../src/control/catalog/trust/credentials.ts';
import { GtidSet } from '../../src/base/core/gtid-set.ts';
import { clusterId } from '../../src/base/core/ids.ts';
import type { StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import { sharedAbort } from '../../src/base/core/shared-abort.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { groupChannel, leaveGroup, ownGroupState } from '../../src/base/engines/mysql/replication/group.ts';
import { executedGtids } from '../../src/base/engines/mysql/replication/gtid.ts';
import { logsOnDisk, relayLogsOnDisk } from '../../src/base/engines/mysql/replication/logs-on-disk.ts';
import {
  isSuperReadOnly,
  makeReadOnly,
  makeWritable,
} from '../../src/base/engines/mysql/replication/read-only.ts';
import { textOf, type SqlSession } from '../../src/base/engines/sql.ts';
import { LogArchiver } from '../../src/features/backups/vault/logs/log-archiver.ts';
import { LogStore } from '../../src/features/backups/vault/logs/log-store.ts';
import { RelayArchiver } from '../../src/features/backups/vault/logs/relay-archiver.ts';
import { planReplay } from '../../src/features/backups/vault/logs/replay-plan.ts';
import { openVault } from '../../src/features/backups/vault/open-vault.ts';
import { Disk } from '../chaos/support/disk.ts';
import { whyNot } from '../chaos/support/possible.ts';
import { TestInstallation } from '../support/installation.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';

const impossible = await whyNot();

/** The view of the application when the primary of a group dies, or cannot write any more. */
describe('a group that elects another primary', () => {
  let installation: TestInstallation;
  const disks = new Map<string, Disk>();

  beforeAll(async () => {
    installation = await TestInstallation.start(await scratchDirectory(), {
      network: '127.0.25',
      machines: 3,
    });
    for (const { hostaddr, dataDirectory } of impossible === null ? installation.machines : [])
      disks.set(hostaddr, await Disk.make(dataDirectory));
    const addresses = installation.machines.map(({ hostaddr }) => hostaddr);
    await installation.done('create_cluster', {
      ha_mode: 'mgr',
      shards: '1',
      nodes: '3',
      comps: '1',
      dbcfg: '1',
      storage_iplists: addresses,
      computer_iplists: addresses.slice(0, 1),
      computer_password: 'An0ther-Secret',
    });
  });
  afterAll(async () => {
    try {
      await installation.close();
    } finally {
      for (const disk of disks.values()) await disk.release();
    }
  });

  const patient = { timeout: 60_000, interval: 200 };

  async function nodes(): Promise<readonly StorageNodeJson[]> {
    const [cluster] = (await installation.client.status()).clusters;
    return cluster?.shards[0]?.nodes ?? [];
  }

  async function source(): Promise<StorageNodeJson> {
    const found = (await nodes()).find((node) => node.role === 'source');
    if (found === undefined) throw new Error('no node is the source');
    return found;
  }

  const onSource = async <T>(ask: (session: SqlSession) => Promise<T>): Promise<T> =>
    onNode(await source(), ask);

  async function onNode<T>(
    { hostaddr, port }: StorageNodeJson,
    ask: (session: SqlSession) => Promise<T>,
  ): Promise<T> {
    const management = await installation.account(clusterScope(clusterId(1)), 'management');
    return withMysql({ hostaddr, port, ...management }, AbortSignal.timeout(patient.timeout), ask);
  }

  const everyNode = async (): Promise<readonly string[]> => (await nodes()).map((node) => node.status);

  it('has a writable primary and read-only members, whatever has changed this', async () => {
    const replica = (await nodes()).find((node) => node.role === 'replica');
    if (replica === undefined) throw new Error('the group has no other member');
    await onSource((session) => session.execute('SET GLOBAL super_read_only = ON'));
    await expect.poll(() => onSource(isSuperReadOnly), patient).toBe(false);
    await onNode(replica, makeWritable);
    await expect.poll(() => onNode(replica, isSuperReadOnly), patient).toBe(true);
  });

  it('stores what a member has received, also while this member cannot execute it', async () => {
    const member = (await nodes()).find((node) => node.role === 'replica');
    if (member === undefined) throw new Error('the group has no other member');
    const vault = await openVault({ kind: 'directory', path: await ownDirectory() });
    const place = { vault, folder: 'shard', key: null };
    const { signal } = sharedAbort();
    await onNode(member, async (session) => {
      const [row = {}] = await session.rows('SELECT @@datadir AS data, @@log_bin_basename AS logs');
      const places = { data: textOf(row, 'data'), binlog: dirname(textOf(row, 'logs')) };
      await session.query('LOCK TABLES kunlun_sysdb.cluster_info READ');
      await onSource((source) =>
        source.query("INSERT INTO kunlun_sysdb.cluster_info VALUES ('not', 'executed')"),
      );
      const committed = GtidSet.parse(await onSource(executedGtids));
      const archiver = new LogArchiver(place, logsOnDisk(places), GtidSet.empty);
      const executed = (await archiver.ship(signal))?.executed ?? GtidSet.empty;
      expect(executed.contains(committed)).toBe(false);
      const received = new RelayArchiver(place, relayLogsOnDisk(places, groupChannel));
      const hasAll = async (): Promise<boolean> => {
        await received.ship(executed, signal);
        return received.gtids.contains(committed);
      };
      await expect.poll(hasAll, patient).toBe(true);
      const plan = planReplay(await new LogStore(place).history(signal), { from: executed, until: null });
      const stored = plan.steps.reduce((sum, { gtids }) => sum.union(gtids), executed);
      expect(stored.contains(committed)).toBe(true);
    });
    await onSource((session) =>
      session.query("DELETE FROM kunlun_sysdb.cluster_info WHERE cluster_name = 'not'"),
    );
  });

  it('saves what was written to a node outside of the group, and rebuilds the node', async () => {
    const member = (await nodes()).find((node) => node.role === 'replica');
    if (member === undefined) throw new Error('the group has no other member');
    await onNode(member, async (session) => {
      // The manager would let the node join before the write.
      await installation.stopManager();
      await leaveGroup(session);
      await makeWritable(session);
      await session.query('CREATE DATABASE outside');
      await makeReadOnly(session);
    });
    await installation.startManager();
    const state = (): Promise<unknown> =>
      onNode(member, async (session) => [
        await ownGroupState(session),
        await session.query("SHOW DATABASES LIKE 'outside'"),
      ]).catch(String);
    await expect.poll(state, patient).toEqual(['ONLINE', []]);
    await expectHealthy(installation.client, patient.timeout, isIdle);
    const { jobs } = await installation.client.jobs();
    const rebuild = jobs.find((job) => job.job_type === 'rebuild_node');
    const { notes } = await installation.ended(Number(rebuild?.job_id));
    const file = /\S+\.sql/.exec(notes.join(' '))?.[0] ?? 'no file is named';
    expect(await readFile(file, 'utf8')).toContain('CREATE DATABASE outside');
  }, 150_000);

  it.skipIf(impossible !== null)(
    'gets another primary when the disk is full, and the old one joins when there is free space',
    { timeout: 150_000 },
    async () => {
      const old = await source();
      const disk = disks.get(old.hostaddr);
      await disk?.fill();
      await expect.poll(async () => (await source()).hostaddr, patient).not.toBe(old.hostaddr);
      await onSource((session) =>
        session.query("INSERT INTO kunlun_sysdb.cluster_info VALUES ('full', 'disk')"),
      );
      await disk?.empty();
      await expect.poll(everyNode, patient).toEqual(['active', 'active', 'active']);
      await onSource((session) =>
        session.query("DELETE FROM kunlun_sysdb.cluster_info WHERE cluster_name = 'full'"),
      );
      await expectHealthy(installation.client);
    },
  );

  const lockers: Connection[] = [];

  /** A reader on a secondary, which would keep all writers out if this member were elected. */
  async function lockInfo({ hostaddr: host, port }: StorageNodeJson): Promise<void> {
    const { user, password } = await installation.account(clusterScope(clusterId(1)), 'management');
    const locker = await createConnection({ host, port, user, password, allowPublicKeyRetrieval: true });
    locker.on('error', () => undefined);
    lockers.push(locker);
    onTestFinished(() => locker.destroy());
    const table = '`postgres_$$_public`.info';
    await expect.poll(async () => (await locker.query(`SELECT 1 FROM ${table}`))[0], patient).not.toEqual([]);
    await locker.query(`LOCK TABLES ${table} READ`);
  }

  it('keeps open sessions of compute nodes, which continue with the new primary, whoever has locked it', async () => {
    const [cluster] = (await installation.client.status()).clusters;
    const comp = cluster?.comps[0];
    const old = await source();
    if (comp === undefined || old.pid === null) throw new Error('the cluster is not complete');

    const session = new Client({
      host: comp.hostaddr,
      port: comp.port,
      user: 'abc',
      password: 'An0ther-Secret',
      database: 'postgres',
    });
    await session.connect();
    try {
      await session.query('CREATE TABLE info (at text, what text)');
      await session.query("INSERT INTO info VALUES ('before', 'failover')");

      for (const member of (await nodes()).filter(({ role }) => role !== 'source')) await lockInfo(member);

      await installation.stopAgent(old.hostaddr);
      process.kill(old.pid, 'SIGKILL');

      // The group detects the failure after five seconds. Then the manager records the new primary and
      // updates the compute nodes.
      await expect
        .poll(
          async () => {
            await sleep(200);
            return session.query("INSERT INTO info VALUES ('after', 'failover')").then(
              () => 'written',
              () => 'refused',
            );
          },
          { timeout: 40_000 },
        )
        .toBe('written');
      await expect.poll(async () => (await source()).hostaddr, patient).not.toBe(old.hostaddr);

      for (const locker of lockers.splice(0)) locker.destroy();

      await installation.startAgent(old.hostaddr);
      await expect.poll(everyNode, patient).toEqual(['active', 'active', 'active']);
      await expectHealthy(installation.client);
      await lockInfo(old);
      const elected = await source();
      await installation.done('manual_switch', {
        cluster_id: 1,
        shard_id: cluster?.shards[0]?.shard_id,
        master_hostaddr: `${elected.hostaddr}_${String(elected.port)}`,
        assign_hostaddr: `${old.hostaddr}_${String(old.port)}`,
      });
      await session.query("INSERT INTO info VALUES ('later', 'switchover')");
      expect((await session.query('SELECT DISTINCT at FROM info ORDER BY 1')).rows).toEqual([
        { at: 'after' },
        { at: 'before' },
        { at: 'later' },
      ]);
    } finally {
      await session.end();
    }
  });
});
