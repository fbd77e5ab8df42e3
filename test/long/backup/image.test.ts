import { existsSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2';
import { Parse } from 'typebox/value';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Agent, AgentOptions } from '../../../src/agent/agent.ts';
import {
  storeInProcess,
  type Companion,
} from '../../../src/features/backups/agent/operations/image-process.ts';
import type { StoreUpdate } from '../../../src/features/backups/agent/operations/image-order.ts';
import { paceStoring } from '../../../src/features/backups/agent/operations/store-image.ts';
import { readKeys } from '../../../src/agent/trust/read-keys.ts';
import { runOperation } from '../../../src/base/client/agent-operation.ts';
import type { AgentClient } from '../../../src/base/client/agent.ts';
import { BackupPlace } from '../../../src/features/backups/core/operations.ts';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { instanceId } from '../../../src/base/core/ids.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import type { DataCopies } from '../../../src/base/engines/engine.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { liftCloneLimit } from '../../../src/base/engines/mysql/local-clone.ts';
import type { Manifest } from '../../../src/features/backups/vault/image/format.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { accountFor, agentOptions, eventually, mysqlSpec, testClient } from '../../support/agent-fixture.ts';
import { mysqlSession } from '../../support/engine-sessions.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';

const hostaddr = '127.0.53.10';
const source = instanceId('source');
const target = instanceId('target');
const signal = new AbortController().signal;
const retention = { days: 7, images: 2 };
let options: AgentOptions;
let agent: Agent;
let client: AgentClient;
let place: JsonObject;
let directory = '';

const management = (port: number) => mysqlSession({ hostaddr, port }, accountFor('management'));

const copyDirectory = (): string => join(directory, 'data', source, 'copy');

beforeAll(async () => {
  directory = await scratchDirectory();
  options = await agentOptions(directory, { hostaddr, port: 22_500 });
  agent = await startAgent(options);
  client = testClient(agent.address);
  const base = (port: number) => ({ hostaddr, port, directory });
  await Promise.all([
    client.create(source, mysqlSpec(base(22_510))),
    client.create(target, mysqlSpec(base(22_520))),
  ]);
  const address = { kind: 'directory', path: join(await ownDirectory(), 'backups') };
  place = {
    sealedAddress: client.seal('vault-address', JSON.stringify(address)),
    folder: 'cluster_1/shard_1',
    sealedKey: null,
  };
});
afterAll(async () => {
  await client.remove(source);
  await client.remove(target);
  await agent.close();
});

async function operation(kind: string, key: string, request: JsonObject): Promise<unknown> {
  return runOperation(client, { key, kind, request }, signal);
}

/** Returns the existing copy for a known key. */
async function stored(key: string): Promise<Manifest & { readonly id: string }> {
  const result = await operation('store-image', key, { instanceId: source, place, retention, needed: [] });
  return result as Manifest & { readonly id: string };
}

test('the first image is stored completely, the next one only with changes', async () => {
  const session = await management(22_510);
  await session.query('SET GLOBAL super_read_only = OFF');
  await session.query('CREATE DATABASE shop');
  await session.query('CREATE DATABASE `empty_$$_größe 表`');
  await session.query('CREATE DATABASE unused');
  await session.query('CREATE TABLE shop.t (id INT PRIMARY KEY, text VARCHAR(400))');
  await session.query(
    `INSERT INTO shop.t WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000)
       SELECT i, REPEAT(SHA2(i, 224), 7) FROM n`,
  );
  // Their names are those of accounts that a restore keeps, but not their hosts.
  await session.query('SET SESSION sql_log_bin = OFF');
  await session.query("CREATE USER root@'%', kluster_private@'%'");
  await session.query('SET SESSION sql_log_bin = ON');
  await session.query("XA START '7-1-1'");
  await session.query("INSERT INTO shop.t VALUES (5000, 'prepared')");
  await session.query("XA END '7-1-1'");
  await session.query("XA PREPARE '7-1-1'");
  const first = await stored('first');
  expect(first.gtids).toMatch(/:1-6$/);
  await session.query("INSERT INTO shop.t VALUES (5001, 'later')");
  const second = await stored('second');
  expect(second.gtids).toMatch(/:1-7$/);
  expect(second.newBytes).toBeLessThan(first.newBytes / 2);
  await eventually('the removal of the copy', () =>
    Promise.resolve(existsSync(copyDirectory()) ? undefined : true),
  );
});

/** A place that refuses everything. */
async function refusedOrder(): Promise<JsonObject> {
  const path = join(await ownDirectory(), 'file');
  await writeFile(path, '');
  const sealedAddress = client.seal('vault-address', JSON.stringify({ kind: 'directory', path }));
  return { instanceId: source, place: { ...place, sealedAddress }, retention, needed: [] };
}

/** Copies the source, but cannot store the copy. @returns the directory of the copy */
async function copied(key: string): Promise<string> {
  await expect(operation('store-image', key, await refusedOrder())).rejects.toMatchObject({
    kind: 'vault_refused',
  });
  return copyDirectory();
}

test('a restarted agent continues. A copy that could not be stored is removed with the operation', async () => {
  await client.beginOperation('refused', { kind: 'store-image', request: await refusedOrder() });
  await eventually('a beginning', async () => {
    const { progress, state } = await client.operation('refused');
    return progress === null && state === 'running' ? undefined : true;
  });
  await agent.close();
  agent = await startAgent(options);
  const copy = await copied('refused');
  expect(existsSync(copy)).toBe(true);
  await client.removeOperation('refused');
  expect(existsSync(copy)).toBe(false);
});

test('copies that are ended in their first moment do not keep the server from making the next one', async () => {
  const request = await refusedOrder();
  for (let ms = 10; ms <= 60; ms += 5) {
    await client.beginOperation('early', { kind: 'store-image', request });
    await pause(ms);
    await client.removeOperation('early');
  }
  expect(existsSync(await copied('next'))).toBe(true);
  await client.removeOperation('next');
});

test('a test restore names the file that has a damaged page', async () => {
  const file = await open(join(await copied('damaged'), 'data', 'shop', 't.ibd'), 'r+');
  await file.write('damaged', 20 * 16_384 + 1000);
  await file.close();
  const other = { ...place, folder: 'cluster_1/damaged' };
  const request = { instanceId: source, place: other, retention, needed: [] };
  const image = (await operation('store-image', 'damaged', request)) as { readonly id: string };
  const trial = { instanceId: target, place: other, image: image.id, until: Date.now() * 1000 };
  await expect(operation('try-image', 'trial', trial)).rejects.toMatchObject({
    kind: 'backup_damaged',
    message: expect.stringContaining('shop/t.ibd: page 20 invalid') as string,
  });
});

test('a test restore compares the rows with those of the server', async () => {
  const { id } = await stored('second');
  const trial = { instanceId: source, isOfShard: true, place, image: id, until: Date.now() * 1000 };
  const session = await management(22_510);
  await session.query('SET SESSION sql_log_bin = OFF');
  expect(await operation('try-image', 'same', trial)).toMatchObject({ tables: 1, compared: 1 });
  await session.query("UPDATE shop.t SET text = 'other' WHERE id = 7");
  await expect(operation('try-image', 'different', trial)).rejects.toMatchObject({
    kind: 'backup_damaged',
    message: expect.stringContaining('`shop`.`t` has 1001 rows') as string,
  });
  await session.query('UPDATE shop.t SET text = REPEAT(SHA2(7, 224), 7) WHERE id = 7');
  await session.query('SET SESSION sql_log_bin = ON');
});

test('an image has what the test of its copy has written to a large table', async () => {
  const session = await management(22_510);
  await session.query('SET SESSION sql_log_bin = OFF');
  await session.query('CREATE TABLE shop.large (id SERIAL, text VARCHAR(400))');
  onTestFinished(async () => {
    await session.query('DROP TABLE shop.large');
  });
  await session.query(
    'INSERT INTO shop.large (text) SELECT a.text FROM shop.t a, shop.t b WHERE a.id <= 1000 AND b.id <= 20',
  );
  const request = {
    instanceId: source,
    place: { ...place, folder: 'cluster_1/large' },
    retention,
    needed: [],
  };
  await operation('store-image', 'large', request);
  // The changed pages are still in memory, so the copy has them only in its redo log.
  await session.query("UPDATE shop.large SET text = 'changed' WHERE id % 1000 = 0");
  const { id } = (await operation('store-image', 'changed', request)) as { readonly id: string };
  const trial = {
    instanceId: source,
    isOfShard: true,
    place: request.place,
    image: id,
    until: Date.now() * 1000,
  };
  expect(await operation('try-image', 'tried', trial)).toMatchObject({ tables: 2, compared: 2 });
});

test('a node gets the data of an image and keeps its own accounts', async () => {
  const { id } = await stored('first');
  const until = Date.now() * 1000;
  const restored = await operation('restore-image', 'restore', {
    instanceId: target,
    place,
    image: id,
    until,
  });
  expect(restored).toMatchObject({ prepared: ['7-1-1'] });
  const session = await management(22_520);
  const [rows] = await session.query('SELECT COUNT(*) AS n, @@super_read_only AS ro FROM shop.t');
  expect(rows).toEqual([{ n: 1000, ro: 1 }]);
  const [foreign] = await session.query(
    "SELECT user, host FROM mysql.user WHERE user IN ('root', 'kluster_private') AND host <> 'localhost'",
  );
  expect(foreign).toEqual([]);
});

test('logs lead from an image to any moment after it', async () => {
  const { id } = await stored('first');
  await client.beginOperation('logs', { kind: 'archive-logs', request: { instanceId: source, place } });
  const session = await management(22_510);
  await session.query("INSERT INTO shop.t VALUES (6000, 'before')");
  await session.query("XA COMMIT '7-1-1'");
  await session.query('CREATE TABLE shop.moved (id int PRIMARY KEY)');
  await session.query('RENAME TABLE shop.moved TO `empty_$$_größe 表`.moved');
  await pause(20);
  const until = Date.now() * 1000;
  await pause(20);
  await session.query('DROP TABLE shop.t');
  await session.query('CREATE TABLE shop.imported (id int PRIMARY KEY)');
  await session.query('ALTER TABLE shop.imported DISCARD TABLESPACE');
  await pause(20);
  const withoutFiles = Date.now() * 1000;
  await pause(20);
  await session.query('DROP TABLE shop.imported');
  const [[{ executed }]] = (await session.query('SELECT @@GLOBAL.gtid_executed AS executed')) as unknown as [
    [{ executed: string }],
  ];
  await eventually('the logs are stored', async () => {
    const facts = (await client.operation('logs')).progress?.facts;
    const gtids = facts?.['gtids'];
    const stored = GtidSet.parse(typeof gtids === 'string' ? gtids : '');
    return stored.contains(GtidSet.parse(executed)) || undefined;
  });
  const request = { instanceId: target, place, image: id, until: withoutFiles };
  await expect(operation('restore-image', 'without-files', request)).rejects.toMatchObject({
    kind: 'restore_time_unreachable',
    message: expect.stringContaining('shop/imported') as string,
  });
  await operation('restore-image', 'before', { instanceId: target, place, image: id, until });
  const restored = await management(22_520);
  const [rows] = await restored.query('SELECT id FROM shop.t WHERE id >= 5000 ORDER BY id');
  expect(rows).toEqual([{ id: 5000 }, { id: 5001 }, { id: 6000 }]);
  // These databases had no files in the image.
  await restored.query('SET GLOBAL super_read_only = OFF');
  await restored.query('RENAME TABLE `empty_$$_größe 表`.moved TO unused.moved');
  const [moved] = await restored.query('SELECT COUNT(*) AS n FROM unused.moved');
  expect(moved).toEqual([{ n: 0 }]);
});

test('logs of a replica that does not apply are not called complete', async () => {
  const completeUntil = async (): Promise<number> => {
    const value = (await client.operation('logs')).progress?.facts?.['storedAt'];
    return typeof value === 'number' ? value : 0;
  };
  const session = await management(22_510);
  const before = Date.now();
  await eventually('the time advances', async () => (await completeUntil()) > before || undefined);
  await session.query("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.53.10', SOURCE_PORT = 22520");
  const stopped = Date.now();
  await session.query('CREATE DATABASE later');
  const committed = await eventually('the last commit is stored', async () => {
    const at = (await client.operation('logs')).progress?.facts?.['committedAt'];
    return typeof at === 'number' && at / 1000 >= stopped ? at / 1000 : undefined;
  });
  await pause(1500);
  expect(await completeUntil()).toBeLessThan(committed + 1000);
  await session.query('RESET REPLICA ALL');
  await eventually(
    'the time advances again',
    async () => (await completeUntil()) > committed + 1000 || undefined,
  );
});

/** Begins a copy that an operator has limited to 40 MiB/s. Each call of `limitAfterWrites` commits 20 transactions. */
async function limitedCopy(canWait: boolean) {
  const session = await management(22_510);
  await session.query('SET PERSIST clone_max_data_bandwidth = 40');
  // The server copies a tenth of a second at full speed before it keeps a limit. In memory, this is much.
  await session.query('CREATE TABLE shop.writes (n SERIAL) AUTOEXTEND_SIZE = 1G');
  onTestFinished(async () => {
    await client.removeOperation('limited');
    await session.query('DROP TABLE shop.writes');
  });
  const request = { ...(await refusedOrder()), canWait };
  await client.beginOperation('limited', { kind: 'store-image', request });
  const limitAfterWrites = async (): Promise<number> => {
    await Promise.all(Array.from({ length: 20 }, () => session.query('INSERT INTO shop.writes VALUES ()')));
    const [rows] = await session.query<RowDataPacket[]>('SELECT @@clone_max_data_bandwidth AS value');
    return Number(rows[0]?.['value']);
  };
  return { limitAfterWrites };
}

test('a copy is slower while applications write, and leaves no limit behind when it is cancelled', async () => {
  const { limitAfterWrites } = await limitedCopy(true);
  await expect.poll(limitAfterWrites, { interval: 10, timeout: 30_000 }).toBe(24);
  await client.removeOperation('limited');
  expect(await limitAfterWrites()).toBe(40);
});

test('a limit that was lifted for a new replica does not return, also not after the smoothing', async () => {
  const { limitAfterWrites } = await limitedCopy(true);
  await expect.poll(limitAfterWrites, { interval: 10, timeout: 30_000 }).toBe(1);
  const { user, password } = accountFor('management');
  await withMysql({ hostaddr, port: 22_510, user, password }, signal, liftCloneLimit);
  for (const end = performance.now() + 9000; performance.now() < end;)
    expect(await limitAfterWrites()).toBe(40);
});

test("a copy that cannot wait has only the operator's limit", async () => {
  const { limitAfterWrites } = await limitedCopy(false);
  await eventually('the copy', async () => (await client.operation('limited')).progress ?? undefined);
  for (const end = performance.now() + 1500; performance.now() < end;)
    expect(await limitAfterWrites()).toBe(40);
});

test('storing is slower while applications write', async () => {
  const session = await management(22_510);
  await session.query('CREATE TABLE shop.writes (n SERIAL)');
  onTestFinished(async () => {
    await session.query('DROP TABLE shop.writes');
  });
  const { user, password } = accountFor('management');
  const copies: Pick<DataCopies, 'ask'> = {
    ask: (work, within) => withMysql({ hostaddr, port: 22_510, user, password }, within, work),
  };
  const told: StoreUpdate[] = [];
  const ended = new AbortController();
  const pacing = paceStoring({ copies, bytes: 2 ** 30, tell: (update) => told.push(update) }, ended.signal);
  await eventually('a limit', async () => {
    await Promise.all(Array.from({ length: 20 }, () => session.query('INSERT INTO shop.writes VALUES ()')));
    return told.find((update) => update.type === 'limit' && update.mibPerSecond === 24);
  });
  ended.abort();
  await pacing;
  expect(told[0]).toEqual({ type: 'limit', mibPerSecond: null });
});

test('the image process keeps the limit that it is told', async () => {
  const [copy, bytes] = [await ownDirectory(), 12 * 2 ** 20];
  await writeFile(join(copy, 'file'), Buffer.alloc(bytes, 1));
  const { keys } = await readKeys(options.secretFile, hostaddr);
  const limited = Parse(BackupPlace, { ...place, folder: 'cluster_1/limited' });
  const order = { place: limited, retention, needed: [], directory: copy, bytes, secret: keys.own };
  const companion: Companion = (tell) => {
    tell({ type: 'limit', mibPerSecond: 4 });
    tell({
      type: 'tested',
      copy: { id: 'limited', version: '1', takenAt: new Date().toISOString(), gtids: '' },
    });
    return Promise.resolve();
  };
  const begunAt = performance.now();
  await storeInProcess(
    () => Promise.resolve({ order, companion }),
    () => undefined,
    signal,
  );
  expect(performance.now() - begunAt).toBeGreaterThan(2900);
});

test('an agent delays its answer about a running operation, if the caller wants to wait', async () => {
  await client.beginOperation('awaited', { kind: 'store-image', request: await refusedOrder() });
  const begun = performance.now();
  const { state } = await client.operation('awaited', { waitMs: 300 });
  expect(state).toBe('running');
  expect(performance.now() - begun).toBeGreaterThan(290);
  await client.removeOperation('awaited');
});
