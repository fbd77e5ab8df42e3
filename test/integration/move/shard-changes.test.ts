import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { changedKeys, type FollowedTable } from '../../../src/base/changes/rows/changed-keys.ts';
import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import { binaryLogs, purgeBefore } from '../../../src/base/engines/mysql/replication/binary-logs.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { executedGtids } from '../../../src/base/engines/mysql/replication/gtid.ts';
import { withLargePackets } from '../../../src/base/engines/mysql/session/large-packets.ts';
import { Follower } from '../../../src/base/changes/pipeline/follow.ts';
import {
  readPosition,
  RowApplier,
  storePosition,
} from '../../../src/features/moves/engines/mysql/row-applier.ts';
import { ShardChanges } from '../../../src/base/changes/shard-changes.ts';
import { digestOf } from '../../../src/base/engines/mysql/table-digest.ts';
import { textOf, type SqlAddress, type SqlSession } from '../../../src/base/engines/sql.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { startMetadataServer, type MetadataServer } from '../../support/metadata-server.ts';

let server: MetadataServer;
let address: SqlAddress;
const { signal } = new AbortController();
const table: FollowedTable = { database: 'origin', table: 't', key: [{ place: 0, kind: 'plain' }] };
const definition = '(id int PRIMARY KEY, body longblob)';

const onServer = <T>(work: (session: SqlSession) => Promise<T>): Promise<T> =>
  withMysql(address, signal, work);

/** In one session. Returns the position afterwards. */
const run = (...statements: readonly string[]): Promise<GtidSet> =>
  onServer(async (session) => {
    for (const statement of statements) await session.query(statement);
    return GtidSet.parse(await executedGtids(session));
  });

const insert = (id: number, body = 'NULL'): string => `INSERT INTO origin.t VALUES (${String(id)}, ${body})`;
const branch = (name: string, ...changes: readonly string[]): readonly string[] => [
  `XA START '${name}'`,
  ...changes,
  `XA END '${name}'`,
];

const reading = <T>(
  position: GtidSet,
  work: (changes: ShardChanges<FollowedTable>) => Promise<T>,
  until: GtidSet | null = null,
): Promise<T> => ShardChanges.with(address, { position, until, tables: [table] }, signal, work);

/** The keys and statements of one round. */
async function round(changes: ShardChanges<FollowedTable>): Promise<readonly string[]> {
  const found: string[] = [];
  await changes.read({
    begin: ({ statements }) => void found.push(...statements.map(({ text }) => text)),
    change: (all) => void found.push(...all.flatMap((rows) => [...changedKeys(rows)].flat())),
  });
  changes.release();
  return found;
}

const streams = (): Promise<readonly string[]> =>
  onServer(async (session) => {
    const all = await session.query('SHOW PROCESSLIST');
    return all.filter((row) => textOf(row, 'Command').startsWith('Binlog')).map((row) => textOf(row, 'Id'));
  });

beforeAll(async () => {
  server = await startMetadataServer({ hasLogs: true });
  const { hostaddr, port, user, password } = server.options('mysql');
  address = { hostaddr, port, user, password };
  await run(
    'CREATE DATABASE origin',
    `CREATE TABLE origin.t ${definition}`,
    `CREATE TABLE origin.copy ${definition}`,
  );
});
afterAll(() => server?.stop());

it('passes on each change once, through new logs and by several readers', async () => {
  const start = await run(insert(1));
  await run(...branch('slow', insert(2)), "XA PREPARE 'slow'");
  const middle = await run(insert(3), 'FLUSH BINARY LOGS');
  await run(
    'CREATE TABLE origin.other (id int PRIMARY KEY)',
    'INSERT INTO origin.other VALUES (1)',
    insert(4),
  );
  expect(await reading(start, round, middle)).toEqual(['3']);
  const position = await reading(start, async (changes) => {
    expect(await round(changes)).toEqual(['3', expect.stringContaining('CREATE TABLE'), '4']);
    expect(await round(changes)).toEqual([]);
    return changes.position;
  });
  await run("XA COMMIT 'slow'", insert(5));
  expect(await reading(position, round)).toEqual(['2', '5']);
  // The remembered place is behind this position.
  expect(await reading(position, round)).toEqual(['2', '5']);
  await eventually(async () => expect(await streams()).toEqual([]));
});

it('repeats large transactions and rows in a copy, unless they are rolled back', async () => {
  const place = { database: 'origin', table: 'position' };
  const position = await run('DELETE FROM origin.t');
  await onServer((session) => storePosition(session, place, position.toString()));
  const large = "REPEAT('x', 17000000)";
  await run(...branch('kept', insert(10, large)), "XA PREPARE 'kept'");
  await run(...branch('undone', insert(11, large)), "XA PREPARE 'undone'");
  await run(...branch('alone', insert(12, large), insert(13)), "XA COMMIT 'alone' ONE PHASE");
  await run('SET GLOBAL binlog_checksum = NONE', insert(14), 'SET GLOBAL binlog_checksum = CRC32');
  await run("XA ROLLBACK 'undone'", "XA COMMIT 'kept'", 'DELETE FROM origin.t WHERE id = 13');
  const copy = { database: 'origin', table: 'copy' };
  const tables = [{ ...table, to: copy }];
  const until = await run();
  await withLargePackets({ ...address, severalStatements: true }, signal, (session) =>
    ShardChanges.with(address, { position, until, tables }, signal, async (source) => {
      const target = await RowApplier.open(session, { tables, place, position }, source.format);
      await new Follower(source, target, signal).toEnd(1, () => undefined);
      expect(await readPosition(session, place)).toEqual(until);
    }),
  );
  const [there, here] = await onServer(async (session) => [
    await digestOf(session, table),
    await digestOf(session, copy),
  ]);
  expect(here).toBe(there);
  expect(here).toMatch(/^3 rows/);
});

it('reports a stream that the server has ended as a lost connection', async () => {
  const lost = reading(await run(), async (changes) => {
    for (const id of await streams()) await run(`KILL ${id}`);
    await run(insert(20));
    return round(changes);
  });
  await expect(lost).rejects.toMatchObject({ kind: 'engine_sql', connectionLost: true });
});

it('needs only the logs with unknown transactions', async () => {
  const early = await run();
  await reading(early, round);
  const late = await run(insert(30), 'FLUSH BINARY LOGS');
  await eventually(() =>
    onServer(async (session) => {
      await purgeBefore(session, (await binaryLogs(session)).at(-1)?.name ?? '');
      expect(await binaryLogs(session)).toHaveLength(1);
    }),
  );
  await run(insert(31));
  await expect(reading(early, round)).rejects.toMatchObject({ kind: 'binary_log_unreadable' });
  expect(await reading(late, round)).toEqual(['31']);
});

it.for([
  { size: 'small', first: 40, body: 'NULL' },
  { size: 'large', first: 50, body: "REPEAT('x', 17000000)" },
])('leaves out the rows that a $size transaction has rolled back to a savepoint', async ({ first, body }) => {
  const start = await run();
  await run(
    'BEGIN',
    insert(first, body),
    'SAVEPOINT `Ößか`',
    insert(first + 1),
    'SAVEPOINT osが',
    // MySQL cannot roll this back, so it keeps the rows in the log.
    'CREATE TEMPORARY TABLE origin.scratch (id int)',
    insert(first + 2),
    'ROLLBACK TO osが',
    "SET sql_mode = 'ANSI_QUOTES'",
    'ROLLBACK TO osか',
    insert(first + 3),
    'COMMIT',
  );
  expect((await reading(start, round)).map(Number)).toEqual([first, first + 3]);
});

it('ends a stream that is still sending without harm to the next connection', async () => {
  const start = await run('FLUSH BINARY LOGS');
  await run(insert(70, "REPEAT('x', 9000000)"));
  for (let turn = 0; turn < 60; turn += 1) await reading(start, () => sleep(turn % 20));
  await eventually(async () => expect(await streams()).toEqual([]));
});

it('stops where the server could not log a change', async () => {
  const start = await run(
    'CREATE TABLE origin.unlogged (body longblob) ENGINE = MyISAM',
    'SET GLOBAL binlog_stmt_cache_size = 4096, GLOBAL max_binlog_stmt_cache_size = 4096',
  );
  await expect(run("INSERT INTO origin.unlogged VALUES (REPEAT('x', 100000))")).rejects.toThrow('cache_size');
  await run(insert(60));
  await expect(reading(start, round)).rejects.toThrow('could not write a change');
});
