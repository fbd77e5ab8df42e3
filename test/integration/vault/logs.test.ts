import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Agent } from '../../../src/agent/agent.ts';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { instanceId, type InstanceId } from '../../../src/base/core/ids.ts';
import { sharedAbort } from '../../../src/base/core/shared-abort.ts';
import { chownTree } from '../../../src/base/system/file-tree.ts';
import { engineUser } from '../../../src/base/engines/installation/installation.ts';
import {
  followQuietly,
  readChannel,
  removeChannel,
  replicationChannel,
} from '../../../src/base/engines/mysql/replication/channel.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { executedGtids, waitForGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import { mysqlLayout } from '../../../src/base/engines/mysql/layout.ts';
import { logsOnDisk, relayLogsOnDisk } from '../../../src/base/engines/mysql/replication/logs-on-disk.ts';
import { replayLogs } from '../../../src/base/engines/mysql/copies/replay-logs.ts';
import { preparedBranches } from '../../../src/base/engines/mysql/replication/xa.ts';
import { numberOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { fetchLogs } from '../../../src/features/backups/vault/logs/fetch-logs.ts';
import { LogArchiver } from '../../../src/features/backups/vault/logs/log-archiver.ts';
import { LogStore, type LogPlace } from '../../../src/features/backups/vault/logs/log-store.ts';
import { RelayArchiver } from '../../../src/features/backups/vault/logs/relay-archiver.ts';
import { planReplay, portionsOf } from '../../../src/features/backups/vault/logs/replay-plan.ts';
import { openVault } from '../../../src/features/backups/vault/open-vault.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { accountFor, agentOptions, eventually, mysqlSpec, testClient } from '../../support/agent-fixture.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';

const hostaddr = '127.0.54.10';
const never = sharedAbort().signal;
const seconds = 30;
/** The nodes become the primary in turn; the image is an empty server. */
const nodes = { first: 22_610, second: 22_620, image: 22_630 } as const;
type Node = keyof typeof nodes;

let directory: string;
let agent: Agent;
let client: AgentClient;
let place: LogPlace;

const idOf = (node: Node): InstanceId => instanceId(`logs-${node}`);
const specOf = (node: Node) => mysqlSpec({ hostaddr, port: nodes[node], directory });

beforeAll(async () => {
  directory = await scratchDirectory();
  agent = await startAgent(await agentOptions(directory, { hostaddr, port: 0 }));
  client = testClient(agent.address);
  await Promise.all(
    (['first', 'second', 'image'] as const).map((node) => client.create(idOf(node), specOf(node))),
  );
  const vault = await openVault({ kind: 'directory', path: join(await ownDirectory(), 'backups') });
  place = { vault, folder: 'cluster_1/shard_1', key: Buffer.alloc(32, 7) };
});
afterAll(async () => {
  for (const { instanceId: id } of await client.instances()) await client.remove(id);
  await agent.close();
});

async function on<T>(node: Node, work: (session: SqlSession) => Promise<T>): Promise<T> {
  const { user, password } = accountFor('management');
  return withMysql({ hostaddr, port: nodes[node], user, password }, never, work);
}

async function run(node: Node, ...statements: readonly string[]): Promise<void> {
  await on(node, async (session) => {
    for (const statement of statements) await session.query(statement);
  });
}

async function follow(replica: Node, source: Node): Promise<void> {
  await run(replica, 'SET GLOBAL super_read_only = ON');
  const at = { hostaddr, port: nodes[source] };
  await on(replica, (session) => followQuietly(session, at, accountFor('replication')));
}

async function caughtUp(replica: Node, source: Node): Promise<void> {
  const gtids = await on(source, executedGtids);
  expect(await on(replica, (session) => waitForGtids(session, gtids, seconds))).toBe(true);
}

const archiverOf = (node: Node): LogArchiver =>
  new LogArchiver(place, logsOnDisk(mysqlLayout(idOf(node), specOf(node))), GtidSet.empty);

const prepare = (branch: string, id: number): readonly string[] => [
  `XA START '${branch}'`,
  `INSERT INTO app.t VALUES (${String(id)})`,
  `XA END '${branch}'`,
  `XA PREPARE '${branch}'`,
];

/** Replays the logs on the image, like a restore. */
async function replay(until: number | null, portionBytes = 1): Promise<void> {
  const store = new LogStore(place);
  await on('image', async (session) => {
    const from = GtidSet.parse(await executedGtids(session));
    const plan = planReplay(await store.history(never), { from, until });
    expect(plan).toMatchObject({ gap: null, abandoned: GtidSet.empty });
    for (const steps of portionsOf(plan.steps, portionBytes)) {
      const logs = join(await scratchDirectory(), 'logs');
      await mkdir(logs);
      const fetched = await fetchLogs(store, { steps, until, directory: logs }, never);
      await chownTree(logs, process.getuid?.() ?? 0, await engineUser());
      await replayLogs(session, { directory: logs, ...fetched }, never);
    }
  });
}

async function image() {
  return on('image', async (session) => ({
    rows: (await session.query('SELECT id FROM app.t ORDER BY id')).map((row) => numberOf(row, 'id')),
    branches: await preparedBranches(session),
    channel: await readChannel(session),
    channels: await session.query('SHOW REPLICA STATUS'),
  }));
}

test('logs of one node after the other lead to any moment, with branches as they were then', async () => {
  const [early, late] = ['7-1700000000-1', '7-1700000000-2'];
  await run(
    'first',
    'SET GLOBAL super_read_only = OFF',
    'CREATE DATABASE app',
    'CREATE TABLE app.t (id INT PRIMARY KEY)',
  );
  await follow('second', 'first');
  const archiver = archiverOf('second');
  await run('first', 'INSERT INTO app.t VALUES (1)', ...prepare(early, 101), 'INSERT INTO app.t VALUES (2)');
  await caughtUp('second', 'first');
  await archiver.ship(never);
  await run('second', 'FLUSH BINARY LOGS');
  await run('first', ...prepare(late, 102), 'INSERT INTO app.t VALUES (3)');
  await caughtUp('second', 'first');
  const before = await archiver.ship(never);
  expect(before).toMatchObject({ file: 'binlog.000002', missing: GtidSet.empty });

  await on('second', removeChannel);
  await run(
    'second',
    'SET GLOBAL super_read_only = OFF',
    'INSERT INTO app.t VALUES (4)',
    `XA COMMIT '${early}'`,
  );
  await follow('first', 'second');
  const moment = Date.now() * 1000;
  await pause(5);
  await run('second', 'INSERT INTO app.t VALUES (5)', `XA COMMIT '${late}'`, 'INSERT INTO app.t VALUES (6)');
  await caughtUp('first', 'second');
  const after = await archiverOf('first').ship(never);
  expect(after?.gtids).toEqual(GtidSet.parse(await on('second', executedGtids)));

  await replay(moment);
  const nothing = { channel: null, channels: [] };
  expect(await image()).toEqual({ rows: [1, 2, 3, 4, 101], branches: [late], ...nothing });

  // The error is reported, and the next attempt succeeds.
  const unlogged = ['SET GLOBAL super_read_only = OFF', 'SET SESSION sql_log_bin = OFF'];
  await run('image', ...unlogged, 'INSERT INTO app.t VALUES (6)');
  await expect(replay(null)).rejects.toMatchObject({
    kind: 'log_replay_failed',
    message: expect.stringContaining('Duplicate entry [hidden]') as string,
    userValues: [expect.stringMatching(/^'6'/)],
  });
  expect(await image()).toMatchObject(nothing);
  await run('image', ...unlogged, 'DELETE FROM app.t WHERE id = 6');
  await replay(null);
  expect(await image()).toEqual({ rows: [1, 2, 3, 4, 5, 6, 101, 102], branches: [], ...nothing });
});

test('what a replica has received is restored, also while it does not execute it', async () => {
  const branch = '7-1700000000-3';
  await run('first', 'STOP REPLICA SQL_THREAD');
  await run('second', 'INSERT INTO app.t VALUES (7)', ...prepare(branch, 103));
  // Begins a new relay log.
  await run('first', 'STOP REPLICA IO_THREAD', 'START REPLICA IO_THREAD');
  await run('second', 'INSERT INTO app.t VALUES (8)');
  const committed = GtidSet.parse(await on('second', executedGtids));
  const executed = (await archiverOf('first').ship(never))?.executed ?? GtidSet.empty;
  expect(executed.contains(committed)).toBe(false);
  const relay = new RelayArchiver(
    place,
    relayLogsOnDisk(mysqlLayout(idOf('first'), specOf('first')), replicationChannel),
  );
  await eventually('the relay logs are stored', async () => {
    await relay.ship(executed, never);
    return relay.gtids.contains(committed) || undefined;
  });
  await replay(null);
  expect(await image()).toMatchObject({ rows: [1, 2, 3, 4, 5, 6, 7, 8, 101, 102], branches: [branch] });
});

test('a replay waits for a last transaction that takes long', async () => {
  await run('first', 'START REPLICA SQL_THREAD');
  await run('second', 'INSERT INTO app.t VALUES (9)');
  await caughtUp('first', 'second');
  await archiverOf('first').ship(never);
  await on('image', async (holder) => {
    await holder.query('SET GLOBAL super_read_only = OFF');
    await holder.query('BEGIN');
    await holder.query('INSERT INTO app.t VALUES (9)');
    // Longer than the server may be idle.
    await Promise.all([replay(null), pause(12_000).then(() => holder.query('ROLLBACK'))]);
  });
  expect((await image()).rows).toContain(9);
});

test('a last log is replayed that has only the commits of compute nodes', async () => {
  await run('second', 'INSERT INTO app.t VALUES (10)');
  await caughtUp('first', 'second');
  await run('first', 'FLUSH BINARY LOGS');
  await run('second', ...prepare('one', 11).slice(0, -1), "XA COMMIT 'one' ONE PHASE");
  await caughtUp('first', 'second');
  await archiverOf('first').ship(never);
  await replay(null, Infinity);
  expect((await image()).rows).toContain(11);
});

test('a transaction waits for those that it depends on, also in the middle of the log of another node', async () => {
  const commits = (from: number, count: number): readonly string[] =>
    Array.from({ length: count }, (_, n) => from + n).flatMap((id) => [...prepare('b', id), "XA COMMIT 'b'"]);
  await run('second', ...commits(1000, 18), 'FLUSH BINARY LOGS', ...commits(1018, 2));
  await caughtUp('first', 'second');
  await archiverOf('first').ship(never);
  await run('second', ...commits(1020, 10));
  await archiverOf('second').ship(never);
  await replay(null, Infinity);
  expect((await image()).rows.filter((id) => id >= 1000)).toHaveLength(30);
});
