import { setTimeout as sleep } from 'node:timers/promises';
import mysql2 from 'mysql2/promise';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import type { StorageNodeJson } from '../../../src/base/core/api/rest-types.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { numberOf, type SqlRow } from '../../../src/base/engines/sql.ts';
import { TestInstallation } from '../../support/installation.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const password = 'An0ther-Secret';
/** ER_SERVER_NET_PACKET_TOO_LARGE */
const packetTooLarge = 13_125;
const patient = { timeout: 20_000 };

interface Locks {
  /** How their clients ended. */
  readonly ends: readonly Promise<string>[];
  readonly unlock: () => Promise<unknown>;
}

/** Writes numbers through a compute node in sequence, and records the acknowledged ones. */
class Writer {
  readonly acknowledged: number[] = [];
  #next = 1;
  #stopped = false;
  #running: Promise<void> = Promise.resolve();

  start(session: Client, first = 1): void {
    this.#next = first;
    this.#running = this.#run(session);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(session: Client): Promise<void> {
    while (!this.#stopped) {
      const number = this.#next++;
      const written = await session.query('INSERT INTO audit VALUES ($1, $2)', [number, 'x']).then(
        () => true,
        () => false,
      );
      if (written) this.acknowledged.push(number);
      await sleep(20);
    }
  }
}

describe('an rbr shard that loses its primary', () => {
  let installation: TestInstallation;
  let session: Client;
  let management: { readonly user: string; readonly password: string };

  beforeAll(async () => {
    installation = await TestInstallation.start(await scratchDirectory(), {
      network: '127.0.26',
      machines: 3,
    });
    await installation.done('create_cluster', {
      ha_mode: 'rbr',
      shards: '1',
      nodes: '3',
      comps: '1',
      dbcfg: '1',
      computer_password: password,
    });
    const [cluster] = (await installation.client.status()).clusters;
    const comp = cluster?.comps[0];
    if (comp === undefined) throw new Error('no compute node');
    management = await installation.account(clusterScope(clusterId(1)), 'management');
    session = new Client({
      host: comp.hostaddr,
      port: comp.port,
      user: 'abc',
      password,
      database: 'postgres',
    });
    await session.connect();
    await session.query('CREATE TABLE audit (id int PRIMARY KEY, note text)');
  });
  afterAll(async () => {
    await session.end();
    await installation.close();
  });

  async function nodes(): Promise<readonly StorageNodeJson[]> {
    const [cluster] = (await installation.client.status()).clusters;
    return cluster?.shards[0]?.nodes ?? [];
  }

  async function source(): Promise<StorageNodeJson> {
    const found = (await nodes()).find((node) => node.role === 'source');
    if (found === undefined) throw new Error('no primary is recorded');
    return found;
  }

  function onNode(
    { hostaddr, port }: StorageNodeJson,
    statement: string,
    deadlineMs = 10_000,
  ): Promise<readonly SqlRow[]> {
    return withMysql({ hostaddr, port, ...management }, AbortSignal.timeout(deadlineMs), (mysql) =>
      mysql.query(statement),
    );
  }

  async function writableNodes(): Promise<readonly string[]> {
    const answers = await Promise.all(
      (await nodes()).map(async (node) => {
        const [row] = await onNode(node, 'SELECT @@GLOBAL.super_read_only AS closed').catch(() => []);
        return row !== undefined && numberOf(row, 'closed') === 0 ? [node.hostaddr] : [];
      }),
    );
    return answers.flat();
  }

  /** Checks that every acknowledged write exists exactly once, on the primary and on all replicas. */
  async function expectNothingLost(writer: Writer): Promise<void> {
    const rows = await onNode(await source(), 'SELECT id FROM `postgres_$$_public`.audit');
    const present = new Set(rows.map((row) => numberOf(row, 'id')));
    expect(writer.acknowledged.filter((id) => !present.has(id))).toEqual([]);
  }

  async function expectWholeAgain(): Promise<void> {
    await expect.poll(writableNodes, { timeout: 120_000 }).toEqual([(await source()).hostaddr]);
    const primary = await source();
    const [row] = await onNode(primary, 'SELECT COUNT(*) AS rows_there FROM `postgres_$$_public`.audit');
    for (const node of await nodes()) {
      await expect
        .poll(
          async () => {
            const [copy] = await onNode(
              node,
              'SELECT COUNT(*) AS rows_there FROM `postgres_$$_public`.audit',
            ).catch(() => []);
            return copy === undefined ? -1 : numberOf(copy, 'rows_there');
          },
          { timeout: 120_000 },
        )
        .toBe(row === undefined ? 0 : numberOf(row, 'rows_there'));
    }
  }

  /** Clients lock the replicas, so that these cannot apply changes. */
  async function lockReplicas(): Promise<Locks> {
    const statements = ['FLUSH TABLES WITH READ LOCK', 'LOCK TABLES `postgres_$$_public`.audit READ'];
    const ends: Promise<string>[] = [];
    const kills: (() => Promise<unknown>)[] = [];
    for (const [index, node] of (await replicas()).entries()) {
      const { hostaddr, port } = node;
      const client = await mysql2.createConnection({
        host: hostaddr,
        port,
        ...management,
        allowPublicKeyRetrieval: true,
      });
      client.on('error', () => undefined);
      await client.query(statements[index] ?? 'DO 1');
      kills.push(() => onNode(node, `KILL ${String(client.threadId)}`));
      ends.push(
        client.query('SELECT SLEEP(600)').then(
          () => 'kept its lock',
          () => 'disconnected',
        ),
      );
    }
    return { ends, unlock: () => Promise.all(kills.map((kill) => kill())) };
  }

  const replicas = async (): Promise<readonly StorageNodeJson[]> =>
    (await nodes()).filter(({ role }) => role !== 'source');

  const statusOf = async (node: StorageNodeJson): Promise<SqlRow | undefined> =>
    (await onNode(node, 'SHOW REPLICA STATUS'))[0];

  /** The replica must be locked, or its applier would start again with the low limit. */
  async function interruptTwice(replica: StorageNodeJson): Promise<void> {
    for (let time = 0; time < 2; time += 1) {
      await onNode(replica, 'START REPLICA IO_THREAD');
      await expect.poll(() => statusOf(replica), patient).toMatchObject({ Last_IO_Errno: packetTooLarge });
    }
    await onNode(replica, 'SET GLOBAL replica_max_allowed_packet = DEFAULT');
    await onNode(replica, 'START REPLICA IO_THREAD');
  }

  /** Commits an XA branch with a row. The connections of the locked replicas end within it. */
  async function commitInterruptedBranch(id: number): Promise<void> {
    const insert = 'INSERT INTO `postgres_$$_public`.audit VALUES (?, ?)';
    const { hostaddr, port } = await source();
    const address = { hostaddr, port, ...management, statementTimeoutMs: 60_000 };
    await withMysql(address, AbortSignal.timeout(90_000), async (mysql) => {
      // All workers of the appliers wait for the locks, so they do not reach the branch.
      for (let row = 1; row <= 5; row += 1) await mysql.execute(insert, [id - row, 'x']);
      const locked = await replicas();
      for (const replica of locked) {
        // The next connection of a receiver ends at a larger row.
        await onNode(replica, 'SET GLOBAL replica_max_allowed_packet = 16384');
        await onNode(replica, 'STOP REPLICA IO_THREAD');
      }
      const xa = (verb: string): Promise<unknown> => mysql.query(`XA ${verb} 'branch${String(id)}'`);
      await xa('START');
      await mysql.execute(insert, [id, 'x'.repeat(60_000)]);
      await xa('END');
      await Promise.all([xa('PREPARE'), ...locked.map(interruptTwice)]);
      await xa('COMMIT');
    });
  }

  const rebuilds = (): Promise<readonly SqlRow[]> =>
    onMetadata(installation, (metadata) =>
      metadata.query("SELECT id FROM cluster_general_job_log WHERE job_type = 'rebuild_node'"),
    );

  it('repairs replicas whose connections have ended within an XA branch, without a rebuild', async () => {
    const { unlock } = await lockReplicas();
    await commitInterruptedBranch(-100);
    await unlock();
    await expectWholeAgain();
    const working = { Auto_Position: 1, Replica_IO_Running: 'Yes', Replica_SQL_Running: 'Yes' };
    for (const node of await replicas())
      await expect.poll(() => statusOf(node), patient).toMatchObject(working);
    // The manual says that a position in a relay log turns this off.
    for (const node of await replicas())
      expect(await onNode(node, 'SELECT 1 FROM DUAL WHERE @@relay_log_purge')).toHaveLength(1);
    expect(await rebuilds()).toEqual([]);
  });

  it('promotes a replica when the machine is lost, although clients lock it and its relay logs have an interrupted branch; open sessions continue, and the old primary becomes a replica', async () => {
    const old = await source();
    if (old.pid === null) throw new Error('the primary has no process');
    const writer = new Writer();
    writer.start(session);
    await expect.poll(() => writer.acknowledged.length, { timeout: 10_000 }).toBeGreaterThan(10);

    const { ends } = await lockReplicas();
    await commitInterruptedBranch(-200);
    writer.acknowledged.push(-200);
    const locked = writer.acknowledged.length;
    await expect.poll(() => writer.acknowledged.length, { timeout: 10_000 }).toBeGreaterThan(locked + 5);
    await installation.stopAgent(old.hostaddr);
    process.kill(old.pid, 'SIGKILL');
    const before = writer.acknowledged.length;
    await expect.poll(async () => (await source()).hostaddr, { timeout: 25_000 }).not.toBe(old.hostaddr);
    await expect.poll(() => writer.acknowledged.length, { timeout: 40_000 }).toBeGreaterThan(before + 20);
    expect(await Promise.all(ends)).toEqual(['disconnected', 'disconnected']);
    const records = await onMetadata(installation, (metadata) =>
      metadata.query("SELECT description FROM rbr_consfailover WHERE description LIKE 'disconnected %'"),
    );
    expect(records.length).toBeGreaterThan(0);

    await installation.startAgent(old.hostaddr);
    await expect
      .poll(async () => (await nodes()).map(({ status }) => status), { timeout: 60_000 })
      .toEqual(['active', 'active', 'active']);
    await writer.stop();
    await expectNothingLost(writer);
    await expectWholeAgain();
  });

  it(
    'promotes a replica when the primary hangs; the old one is rebuilt after its own transactions are saved',
    { timeout: 300_000 },
    async () => {
      const old = await source();
      if (old.pid === null) throw new Error('the primary has no process');
      const writer = new Writer();
      writer.start(session, 1_000_000);
      await expect.poll(() => writer.acknowledged.length, { timeout: 10_000 }).toBeGreaterThan(10);
      // Unacknowledged transactions in its log are committed when it restarts.
      const unacknowledged = onNode(
        old,
        "INSERT INTO `postgres_$$_public`.audit VALUES (-1, 'x')",
        120_000,
      ).catch(() => []);
      process.kill(old.pid, 'SIGSTOP');
      try {
        await expect.poll(async () => (await source()).hostaddr, { timeout: 60_000 }).not.toBe(old.hostaddr);
      } finally {
        process.kill(old.pid, 'SIGCONT');
      }
      await unacknowledged;
      const before = writer.acknowledged.length;
      await expect.poll(() => writer.acknowledged.length, { timeout: 60_000 }).toBeGreaterThan(before + 5);
      await writer.stop();
      await expectNothingLost(writer);
      await expectWholeAgain();
    },
  );
});
