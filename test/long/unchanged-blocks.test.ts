import { chown, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import type { Agent } from '../../src/agent/agent.ts';
import { prepareCopy } from '../../src/features/backups/agent/operations/store-copy.ts';
import { runOperation } from '../../src/base/client/agent-operation.ts';
import type { AgentClient } from '../../src/base/client/agent.ts';
import { instanceId } from '../../src/base/core/ids.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { LastCopy } from '../../src/base/engines/mysql/copies/last-copy.ts';
import { mysqlLayout } from '../../src/base/engines/mysql/layout.ts';
import { endTracking, idleAt, startTracking } from '../../src/base/engines/mysql/copies/page-tracking.ts';
import { makeWritable } from '../../src/base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';
import { unchangedBlockBytes } from '../../src/base/engines/unchanged-blocks.ts';
import { startAgent } from '../../src/main/agent.ts';
import { accountFor, agentOptions, mysqlSpec, testClient } from '../support/agent-fixture.ts';
import { ownDirectory, scratchDirectory } from '../support/scratch.ts';

const address = { hostaddr: '127.0.53.14', port: 22_610 };
const id = instanceId('source');
const path = 'shop_@0024@0024_public/t.ibd';
const table = '`shop_$$_public`.t';
const signal = new AbortController().signal;
let agent: Agent;
let client: AgentClient;
let last: LastCopy;
let copyDirectory = '';
let former: Buffer = Buffer.alloc(0);

const onServer = <T>(work: (session: SqlSession) => Promise<T>): Promise<T> =>
  withMysql({ ...address, ...accountFor('management'), statementTimeoutMs: 60_000 }, signal, work);
const run = (statement: string) => onServer((session) => session.query(statement));
const change = (ids: string) => run(`UPDATE ${table} SET text = REPEAT(SHA2(RAND(), 256), 30) WHERE ${ids}`);
const isTracking = async (): Promise<boolean> =>
  (await run('SELECT 1 WHERE mysqlbackup_page_track_get_start_lsn() > 0')).length > 0;

/** Waits until all changes have been in the files for more than two seconds. */
async function settle(): Promise<void> {
  const isFlushed = async (session: SqlSession): Promise<boolean> => {
    const idle = await idleAt(session);
    if (idle === null) return false;
    await pause(2100);
    return (await idleAt(session)) === idle;
  };
  await expect.poll(() => onServer(isFlushed), { timeout: 90_000, interval: 100 }).toBe(true);
}

/**
 * Makes a copy, and compares each block that is said to be unchanged with the former copy.
 * @returns the share of these blocks
 */
async function unchangedShare(duringCopy = (): Promise<unknown> => Promise.resolve()): Promise<number> {
  await settle();
  await rm(copyDirectory, { recursive: true, force: true });
  const compared = await last.compare(onServer, async () => {
    await duringCopy();
    await run(`CLONE LOCAL DATA DIRECTORY = '${copyDirectory}'`);
  });
  await prepareCopy(copyDirectory);
  await compared.test(copyDirectory, () => Promise.resolve({ id: 'copy' }));
  const [before, now] = [former, await readFile(join(copyDirectory, path))];
  former = now;
  const flags = Buffer.from(
    compared.unchanged?.files.find((file) => file.path === path)?.blocks ?? '',
    'base64',
  );
  const said = [...flags.keys()].filter((block) => flags[block] === 1);
  const blockOf = (file: Buffer, block: number): Buffer =>
    file.subarray(block * unchangedBlockBytes, (block + 1) * unchangedBlockBytes);
  expect(said.filter((block) => !blockOf(before, block).equals(blockOf(now, block)))).toEqual([]);
  return (said.length * unchangedBlockBytes) / now.length;
}

beforeAll(async () => {
  const directory = await scratchDirectory();
  agent = await startAgent(await agentOptions(directory, { ...address, port: 22_600 }));
  client = testClient(agent.address);
  const spec = mysqlSpec({ ...address, directory });
  await client.create(id, spec);
  const layout = mysqlLayout(id, spec);
  last = new LastCopy(layout, true);
  copyDirectory = join(layout.directories[0], 'compared');
  await onServer(async (session) => {
    await makeWritable(session);
    await session.query('SET PERSIST innodb_io_capacity = 10000');
    await session.query('CREATE DATABASE `shop_$$_public`');
    await session.query(`CREATE TABLE ${table} (id SERIAL, text VARCHAR(2000)) STATS_AUTO_RECALC = 0`);
    await session.query(
      `INSERT INTO ${table} (text) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 180)
         SELECT REPEAT(SHA2(RAND(), 256), 30) FROM n a, n b`,
    );
  });
});
afterAll(async () => {
  await client.remove(id);
  await agent.close();
});

test('only the blocks with changed pages differ from the last copy', async () => {
  expect(await unchangedShare()).toBe(0);
  await change('id % 2000 = 0');
  expect(await unchangedShare()).toSatisfy((share: number) => share > 0.8 && share < 1);
  await run(`DELETE FROM ${table} WHERE id BETWEEN 5000 AND 6000`);
  await run(`ALTER TABLE ${table} ADD INDEX (text(8))`);
  expect(await unchangedShare()).toBeGreaterThan(0.5);
});

test('after a gap in the tracking, a changed table is unknown', async () => {
  await change('id = 100');
  await settle();
  await onServer(endTracking);
  await run('DO mysqlbackup_page_track_set(true)');
  await change('id = 20000');
  expect(await unchangedShare()).toBe(0);
});

test('a restart ends the tracking. A file with the same times needs none', async () => {
  await client.stop(id, 'fast');
  await client.start(id);
  await onServer(makeWritable);
  expect(await isTracking()).toBe(false);
  expect(await unchangedShare()).toBe(1);
});

test('after a restart of the machine, nothing is known', async () => {
  const file = join(copyDirectory, '..', 'last-copy.json');
  await writeFile(file, (await readFile(file, 'utf8')).replace('"boot":"', '"boot":"other'));
  expect(await unchangedShare()).toBe(0);
});

test('no tracking starts while the donor of a clone is reserved', async () => {
  await onServer(async (donor) => {
    await endTracking(donor);
    expect(await onServer(startTracking)).toBeNull();
  });
  await expect.poll(() => onServer(startTracking)).not.toBeNull();
});

test('the tracking can be ended during a clone, which tracks pages itself', async () => {
  await onServer(endTracking);
  await rm(copyDirectory, { recursive: true, force: true });
  await run('SET GLOBAL clone_max_data_bandwidth = 4');
  const cloning = run(`CLONE LOCAL DATA DIRECTORY = '${copyDirectory}'`);
  try {
    await expect.poll(isTracking, { timeout: 30_000 }).toBe(true);
    await onServer(endTracking);
    await run('DO mysqlbackup_page_track_set(true)');
    await onServer(endTracking);
    expect(await isTracking()).toBe(true);
  } finally {
    await run('SET GLOBAL clone_max_data_bandwidth = 0');
    await cloning;
  }
  expect(await isTracking()).toBe(false);
});

test('a table that is written during a copy is unknown in this copy and in the next one', async () => {
  expect(await unchangedShare(() => change('id = 9000').then(settle))).toBe(0);
  expect(await unchangedShare()).toBe(0);
});

test('a rebuilt table is unknown', async () => {
  await run(`ALTER TABLE ${table} FORCE`);
  expect(await unchangedShare()).toBe(0);
});

test('an imported table is unknown', async () => {
  const file = join(copyDirectory, '..', 'data', path);
  await change('id = 300');
  await settle();
  const [content, { uid, gid }] = [await readFile(file), await stat(file)];
  await run(`ALTER TABLE ${table} DISCARD TABLESPACE`);
  await writeFile(file, content);
  await chown(file, uid, gid);
  await run(`ALTER TABLE ${table} IMPORT TABLESPACE`);
  expect(await unchangedShare()).toBe(0);
});

test('an image with unread blocks has the rows of the server', async () => {
  const vault = { kind: 'directory', path: join(await ownDirectory(), 'backups') };
  const place = {
    sealedAddress: client.seal('vault-address', JSON.stringify(vault)),
    folder: 'shard',
    sealedKey: null,
  };
  const request = { instanceId: id, place, retention: { days: 7, images: 2 }, needed: [] };
  await settle();
  await runOperation(client, { key: 'first', kind: 'store-image', request }, signal);
  await change('id % 3000 = 1');
  await settle();
  const stored = await runOperation(client, { key: 'second', kind: 'store-image', request }, signal);
  const { id: image } = stored as { readonly id: string };
  const trial = { instanceId: id, isOfShard: true, place, image, until: Date.now() * 1000 };
  const tried = await runOperation(client, { key: 'trial', kind: 'try-image', request: trial }, signal);
  expect(tried).toMatchObject({ compared: 1 });
});

test('compute nodes cannot end the tracking', async () => {
  await withMysql({ ...address, ...accountFor('compute') }, signal, (session) =>
    Promise.allSettled([session.query('DO mysqlbackup_page_track_set(false)')]),
  );
  expect(await isTracking()).toBe(true);
});

test('the tracking ends a week after the last complete reading', async () => {
  await last.forgetIfExpired(onServer);
  expect(await isTracking()).toBe(true);
  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 8 * 24 * 3_600_000);
  onTestFinished(() => now.mockRestore());
  await last.forgetIfExpired(onServer);
  expect(await isTracking()).toBe(false);
});
