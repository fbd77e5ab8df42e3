import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parsePieceName } from '../../../src/features/backups/vault/logs/log-piece.ts';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { binaryLogs, purgeBefore } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { executedGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { ownDirectory } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { bankTables, Transfers, wholeTransfers } from '../../support/standby/transfers.ts';

const timeout = 300_000;
const content = `SELECT (SELECT json_agg(p ORDER BY id)::text FROM payers p) AS payers,
  (SELECT json_agg(p ORDER BY id)::text FROM payees p) AS payees, (SELECT count(*)::int FROM transfers) AS transfers,
  (SELECT md5(string_agg(md5(body), '' ORDER BY id)) FROM documents) AS documents`;

let ground: PairGround;
let primary: number;
let standby: number;
let sources: readonly StorageNode[];
let storage: string;

beforeAll(async () => {
  ground = await PairGround.start('127.0.177');
  storage = join(await ownDirectory(), 'backups');
  await ground.done('create_backup_storage', { name: 'logs', stype: 'LOCAL', path: storage });
  [primary, standby] = await Promise.all([
    ground.createCluster({ enable_backup_encrypt: '1', backup_encrypt_key: 'a key that stays at one site' }),
    ground.createCluster(),
  ]);
  const { shards } = await ground.probe.cluster(primary);
  sources = shards.map((shard) => shard.primary);
  const [first = 0, second = 0] = shards.map(({ id }) => id);
  await ground.sql(
    primary,
    ...bankTables([first, second]),
    `CREATE TABLE documents (id int PRIMARY KEY, body text) WITH (shard = ${String(first)})`,
  );
  await ground.done('manual_backup_cluster', { cluster_id: primary });
  await ground.pair(primary, standby);
}, timeout);

afterAll(() => ground.close(), timeout);

async function onSources(text: string): Promise<void> {
  for (const node of sources) await ground.probe.onStorage(node, (session) => session.query(text));
}

const executedOn = async (session: SqlSession): Promise<GtidSet> =>
  GtidSet.parse(await executedGtids(session));

async function storedPieces() {
  const names = await eventually(() => readdir(storage, { recursive: true }));
  return names.flatMap((name) => {
    const piece = parsePieceName(name);
    return piece === null ? [] : [{ path: join(storage, name), gtids: piece.gtids }];
  });
}

/** Deletes the logs of a server when its transactions after `before` are archived. @returns these transactions */
async function purgeLogs(session: SqlSession, before: GtidSet): Promise<GtidSet> {
  await session.query('FLUSH BINARY LOGS');
  const missed = (await executedOn(session)).subtract(before);
  const unstored = async (): Promise<string> =>
    (await storedPieces()).reduce((rest, { gtids }) => rest.subtract(gtids), missed).toString();
  await expect.poll(unstored, patience).toBe('');
  const newest = (await binaryLogs(session)).at(-1)?.name ?? expect.fail();
  // The server keeps a log until its last reader is gone.
  await expect
    .poll(() => purgeBefore(session, newest).then(() => binaryLogs(session)), patience)
    .toHaveLength(1);
  return missed;
}

async function transfer(): Promise<void> {
  const transfers = new Transfers([await ground.address(primary)]);
  try {
    await transfers.flowAt(0);
  } finally {
    await transfers.stop();
  }
}

/**
 * The follower receives nothing of `work`, and the shards delete their logs when these are archived.
 * @param damage gets the transactions of `work` on the first shard
 */
async function withBreak(
  work: () => Promise<void>,
  damage?: (missed: GtidSet) => Promise<void>,
): Promise<void> {
  const { installation } = ground;
  const { hostaddr } = sources[0] ?? expect.fail();
  // The same agent archives and follows.
  await onSources('ALTER USER kluster_standby ACCOUNT LOCK');
  await installation.killAgent(hostaddr);
  const before = await Promise.all(sources.map((node) => ground.probe.onStorage(node, executedOn)));
  await work();
  await installation.startAgent(hostaddr);
  for (const [index, node] of sources.entries()) {
    const missed = await ground.probe.onStorage(node, (session) =>
      purgeLogs(session, before[index] ?? GtidSet.empty),
    );
    if (index === 0) await damage?.(missed);
  }
  await transfer();
  await onSources('ALTER USER kluster_standby ACCOUNT UNLOCK');
}

async function copiedShards(): Promise<readonly unknown[]> {
  const { client } = ground.installation;
  const { jobs } = await client.jobs({ job_type: 'copy_standby_shards', cluster: standby });
  const ended = await Promise.all(jobs.map(({ job_id: id }) => ground.installation.ended(id, timeout)));
  return ended.map(({ attachment }) => attachment?.['copied']);
}

async function expectFollowing(query: string): Promise<void> {
  await ground.expectSame(primary, standby, query);
  await transfer();
  await ground.expectSame(primary, standby, content);
  await wholeTransfers(await ground.address(standby));
}

test('a standby takes deleted logs from the archive, and shows whole transfers', { timeout }, async () => {
  await withBreak(async () => {
    await transfer();
    await ground.sql(primary, 'ALTER TABLE payees ADD COLUMN note int DEFAULT 7');
    await onSources('FLUSH BINARY LOGS');
    // Larger than a stored piece and than a portion, and so is its last row.
    await ground.sql(
      primary,
      'INSERT INTO documents SELECT n, repeat(md5(n::text), CASE n WHEN 100 THEN 100000 ELSE 1000 END) FROM generate_series(1, 100) n',
    );
    await transfer();
  });
  const { size } = await wholeTransfers(await ground.address(primary));
  const address = await ground.address(standby);
  const failures: string[] = [];
  const count = (): Promise<number> =>
    wholeTransfers(address).then(
      (ids) => ids.size,
      (error: unknown) => -failures.push(String(error)),
    );
  await expect.poll(count, { ...patience, interval: 20 }).toBe(size);
  // DDL may end a query, but no query may see half of a transfer.
  expect(failures.filter((text) => text.includes('AssertionError'))).toEqual([]);
  await expectFollowing(content);
  expect(await copiedShards()).toEqual([]);
});

test('it also does so when the log of the metadata is deleted', { timeout }, async () => {
  const before = await ground.probe.onMetadata(executedOn);
  await withBreak(async () => {
    await transfer();
    await ground.sql(primary, 'CREATE TABLE later AS SELECT 5 AS v', 'ALTER TABLE payees DROP COLUMN note');
    await transfer();
    await ground.probe.onMetadata((session) => purgeLogs(session, before));
  });
  await expectFollowing('SELECT v FROM later');
  expect(await copiedShards()).toEqual([]);
});

test('a shard whose archive has a gap is copied again, and only this one', { timeout }, async () => {
  await withBreak(transfer, async (missed) => {
    for (const { path, gtids } of await storedPieces())
      if (!gtids.intersect(missed).isEmpty) await rm(path, { force: true });
  });
  await expectFollowing(content);
  expect(await copiedShards()).toEqual([['shard_1']]);
});
