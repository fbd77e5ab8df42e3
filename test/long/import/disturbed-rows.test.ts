import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { until } from '../../../src/base/core/timing.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { textOf } from '../../../src/base/engines/sql.ts';
import { readTables } from '../../../src/features/imports/engines/postgres/definitions/read-tables.ts';
import {
  publish,
  removeFromSource,
} from '../../../src/features/imports/engines/postgres/rows/publication.ts';
import { readSourceTables } from '../../../src/features/imports/engines/postgres/rows/source-tables.ts';
import { startComputeEngines, type ComputeEngines } from '../../support/compute-engines.ts';
import { FreezingProxy } from '../../support/fakes/freezing-proxy.ts';
import { ImportedRows } from '../../support/import/imported-rows.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { reservePort } from '../../support/run/reserved-port.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let source: SourceServer;
let engines: ComputeEngines;

beforeAll(async () => {
  source = await startSourceServer(await scratchDirectory());
  engines = await startComputeEngines(await scratchDirectory(), (await reservePort('127.0.0.1')).port);
});

afterAll(async () => {
  await source.stop();
  await engines.stop();
});

const signal = (): AbortSignal => AbortSignal.timeout(120_000);
const create = (tables: string, placement: readonly string[] = []): Promise<ImportedRows> =>
  ImportedRows.create(source, engines.address, { tables, placement });

/** A transaction that is applied twice or not at all shows in `history`, which has no key. */
async function createBank(accounts: number): Promise<ImportedRows> {
  const rows = await create(
    `CREATE TABLE branch (id int PRIMARY KEY, balance int); CREATE TABLE history (account int, delta int); CREATE TABLE visits (n int);
     CREATE TABLE account (id int PRIMARY KEY, branch int REFERENCES branch, balance int, filler text)`,
    ['ALTER TABLE account SET (distribute_by = id, partitions = 2)'],
  );
  await rows.onSource(`INSERT INTO branch VALUES (1, 0); INSERT INTO visits VALUES (0);
    INSERT INTO account SELECT n, 1, 0, repeat('x', 100) FROM generate_series(1, ${String(accounts)}) AS n`);
  return rows;
}

/** Writes until the returned function is called, also through restarts of the source. */
function startWriters(rows: ImportedRows, accounts: number): () => Promise<void> {
  let goesOn = true;
  const write = async (isHot: boolean): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- `stop` changes it
    while (goesOn) {
      const id = String(1 + Math.floor(Math.random() * accounts));
      const hot = 'UPDATE branch SET balance = balance + 1; UPDATE visits SET n = n + 1';
      const text = `UPDATE account SET balance = balance + 1 WHERE id = ${id}; INSERT INTO history VALUES (${id}, 1); ${isHot ? hot : ''}`;
      const texts = Array.from({ length: 40 }, () => [text, 'SELECT pg_sleep(0.003)']).flat();
      await rows
        .onSource(`SET synchronous_commit = ${isHot ? 'on' : 'off'}`, ...texts)
        .catch(() => sleep(100));
    }
  };
  const writers = Promise.all([write(true), write(true), write(false)]);
  const stop = async (): Promise<void> => {
    goesOn = false;
    await writers;
  };
  onTestFinished(stop);
  return stop;
}

/** Also those that are committing. */
async function cutShardSessions(): Promise<void> {
  for (const shard of engines.shards) {
    const { port, user, password } = shard.options('mysql');
    await withMysql({ hostaddr: shard.hostaddr, port, user, password }, signal(), async (session) => {
      // A prepared transaction would wait for a manager.
      const found = await session.query(
        `SELECT id FROM information_schema.processlist WHERE user = 'compute' AND (command = 'Sleep' OR info LIKE 'INSERT%')`,
      );
      for (const row of found) await session.query(`KILL ${textOf(row, 'id')}`).catch(() => undefined);
    });
  }
}

describe('the rows of an import', () => {
  test('are equal after a copy that was interrupted under writes', async () => {
    const rows = await createBank(30_000);
    const stopWriters = startWriters(rows, 30_000);
    const first = rows.start({ bytesPerSecond: 500_000 });
    await first.reaches('a part of the copy', ({ rows: count = 0 }) => count > 5000);
    await first.stop();
    const finished = await rows.onCluster(
      `SELECT source_oid, snapshot FROM ${rows.name}.copied_table ORDER BY 1`,
    );
    expect(finished.length).toBeLessThan(4);
    const second = rows.start({ comparison: 1 });
    await second.reaches('the comparison', ({ comparison }) => comparison?.isDone === true);
    expect(await rows.onCluster(`SELECT source_oid, snapshot FROM ${rows.name}.copied_table`)).toEqual(
      expect.arrayContaining([...finished]),
    );
    await stopWriters();
    await second.catchUp();
    await rows.expectEqual();
  });

  test('are applied once through restarts of the source, crashes of the compute node and new operations', async () => {
    const rows = await createBank(2000);
    const stopWriters = startWriters(rows, 2000);
    let operation = rows.start();
    const goesOn = async (): Promise<void> => {
      await operation.catchUp();
      await sleep(300);
    };
    for (const disturb of [() => source.restart(), () => source.crash()]) {
      await goesOn();
      await disturb();
    }
    for (let round = 0; round < 3; round += 1) {
      await goesOn();
      const former = operation;
      operation = rows.start();
      expect(await former.failure).toMatchObject({ kind: 'job_cancelled' });
    }
    expect(await rows.start({ turn: 1 }).failure).toMatchObject({ kind: 'job_cancelled' });
    await stopWriters();
    await operation.catchUp();
    await engines.postgres.crash();
    await rows.onSource('INSERT INTO history VALUES (0, 0)');
    await operation.catchUp();
    await rows.expectEqual();
  });

  test('keep their snapshot, and cause no cascade, when sessions on the shards are lost', async () => {
    const rows =
      await create(`CREATE TABLE child (id int, parent int, filler text); CREATE TABLE parent (id int PRIMARY KEY, n int);
      ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent ON DELETE CASCADE`);
    await rows.onSource(
      `INSERT INTO parent VALUES (1, 1); INSERT INTO child SELECT n, 1, repeat('x', 100) FROM generate_series(1, 20000) AS n`,
    );
    const operation = rows.start({ bytesPerSecond: 1_000_000 });
    await operation.reaches('a part of the copy', ({ rows: count = 0 }) => count > 5000);
    await cutShardSessions();
    await operation.catchUp();
    await cutShardSessions();
    await rows.onSource('UPDATE parent SET n = 2');
    await operation.catchUp();
    expect(operation.facts.rows).toBe(20_001);
    await rows.expectEqual();
  });

  test('are written once if the answer to a commit is lost', async () => {
    const rows = await create('CREATE TABLE bag (n int, filler text)');
    await rows.onSource("INSERT INTO bag SELECT n, repeat('x', 100) FROM generate_series(1, 10000) AS n");
    const proxy = await FreezingProxy.start(rows.cluster);
    onTestFinished(() => proxy.stop());
    const operation = rows.start({ bytesPerSecond: 400_000, comps: [{ ...rows.cluster, ...proxy.at }] });
    await operation.reaches('a part of the copy', ({ rows: count = 0 }) => count > 0);
    proxy.loseNextAnswer('COMMIT');
    await operation.catchUp();
    await rows.withSource(async (session) => {
      proxy.loseNextAnswer('COMMIT');
      await session.query("INSERT INTO public.bag VALUES (0, 'once')");
    });
    await operation.catchUp();
    await rows.expectEqual();
  });

  test('are taken over from an agent that hangs in a transaction', async () => {
    const rows = await create('CREATE TABLE bag (n int)');
    const first = rows.start();
    await first.catchUp();
    await first.stop();
    await withPostgres(rows.cluster, signal(), async (hanging) => {
      await hanging.query(`SET application_name = '${rows.name} 1'; BEGIN; UPDATE ${rows.name}.writer SET step = 9;
        INSERT INTO public.bag VALUES (1)`);
      await rows.start().catchUp();
      await expect(hanging.query('COMMIT')).rejects.toMatchObject({ connectionLost: true });
    });
    await rows.expectEqual();
  });

  test('are not found different while a commit waits for a standby of the source', async () => {
    const rows = await create('CREATE TABLE bag (n int)');
    const first = rows.start();
    await first.catchUp();
    await first.stop();
    const setStandby = (name: string): Promise<unknown> =>
      withPostgres(source.superuser, signal(), async (session) => {
        await session.query(`ALTER SYSTEM SET synchronous_standby_names = '${name}'`);
        await session.query('SELECT pg_reload_conf(), pg_sleep(1)');
      });
    await setStandby('absent');
    onTestFinished(async () => {
      await setStandby('');
    });
    const committing = rows.onSource('INSERT INTO bag VALUES (1)');
    await until(signal(), 120_000, 'the commit', async () => {
      const waiting = await rows.onSource("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
      return waiting.length > 0 || 'it does not wait';
    });
    const second = rows.start({ comparison: 1 });
    // Each pass of the comparison commits two marks.
    await second.reaches('four passes', ({ transactions = 0 }) => transactions > 8);
    expect(second.facts.comparison?.isDone).toBe(false);
    await setStandby('');
    await committing;
    await second.reaches('the comparison', ({ comparison }) => comparison?.isDone === true);
    expect(second.facts.comparison?.rows).toBe(1);
  });

  test('of a large transaction are committed in pieces, and continued by the next operation', async () => {
    const rows =
      await create(`CREATE TABLE bag (n int, filler text); CREATE TABLE blob (id int PRIMARY KEY, body text);
      CREATE TABLE ranked (place int PRIMARY KEY DEFERRABLE, filler text)`);
    await rows.onSource(`INSERT INTO ranked SELECT n, repeat('x', 1500) || n FROM generate_series(1, 3000) AS n;
      INSERT INTO blob VALUES (1, repeat('copied', 2000000))`);
    const first = rows.start();
    await first.catchUp();
    await rows.onSource(
      "INSERT INTO bag SELECT n / 2, repeat('x', 1000) FROM generate_series(1, 60000) AS n",
    );
    await until(signal(), 120_000, 'a piece', async () => {
      const [row] = await rows.onCluster(`SELECT begun_changes FROM ${rows.name}.writer WHERE number = 0`);
      return Number(row?.['begun_changes']) > 0 || 'none is committed';
    });
    await first.stop();
    await rows.onSource(
      'UPDATE ranked SET place = place + 1',
      "INSERT INTO blob VALUES (2, repeat('followed', 2000000))",
    );
    await rows.start().catchUp();
    await rows.expectEqual();
  });

  test('of a table that is truncated before its turn are copied from another snapshot', async () => {
    const rows = await create(
      'CREATE TABLE a (n int, filler text); CREATE TABLE b (id int PRIMARY KEY, n int)',
    );
    await rows.onSource(
      "INSERT INTO a SELECT n, repeat('x', 100) FROM generate_series(1, 10000) AS n; INSERT INTO b VALUES (1, 1)",
    );
    const operation = rows.start({ bytesPerSecond: 400_000 });
    await operation.reaches('a part of the copy', ({ rows: count = 0 }) => count > 0);
    await rows.onSource('UPDATE b SET n = 2', 'TRUNCATE b', 'INSERT INTO b VALUES (2, 2)');
    await operation.catchUp();
    await rows.expectEqual();
  });
});

describe('the slot of an import', () => {
  test('advances while only another database writes', async () => {
    const rows = await create('CREATE TABLE item (id int PRIMARY KEY)');
    await rows.start().catchUp();
    await source.query('CREATE TABLE other AS SELECT generate_series(1, 10000)');
    const [now = {}] = await source.query('SELECT pg_current_wal_lsn() AS lsn');
    await until(signal(), 120_000, 'the slot', async () => {
      const [slot] = await source.query(
        `SELECT confirmed_flush_lsn >= '${textOf(now, 'lsn')}' AS has FROM pg_replication_slots`,
      );
      return slot?.['has'] === true || 'it is behind';
    });
  });

  test.each([
    ['is dropped', 'pg_drop_replication_slot(slot_name)'],
    ['has skipped changes', 'pg_replication_slot_advance(slot_name, pg_current_wal_lsn())'],
  ])('stops the import if it %s', async (_, call) => {
    const rows = await create('CREATE TABLE item (id int PRIMARY KEY)');
    const first = rows.start();
    await first.catchUp();
    await first.stop();
    await rows.onSource('INSERT INTO item VALUES (1)');
    await until(signal(), 120_000, 'a free slot', async () => {
      const done = await rows.onSource(`SELECT ${call} FROM pg_replication_slots WHERE NOT active`);
      return done.length === 1 || 'it is in use';
    });
    expect(await rows.start().failure).toMatchObject({ kind: 'import_slot_lost' });
  });

  test('stops the import if the source has another history', async () => {
    const rows = await create('CREATE TABLE item (id int PRIMARY KEY)');
    const first = rows.start();
    await first.catchUp();
    await first.stop();
    await rows.onCluster(`UPDATE ${rows.name}.writer SET lsn = 'FF/0'`);
    expect(await rows.start().failure).toMatchObject({ kind: 'import_slot_lost' });
  });

  test('leaves a replica identity to another import that needs it', async () => {
    const rows = await create('CREATE TABLE bag (n int)');
    await rows.start().catchUp();
    const name = 'kluster_import_other';
    const identity = (): Promise<unknown> =>
      rows.onSource("SELECT relreplident FROM pg_class WHERE relname = 'bag'");
    await rows.withSource(async (session) => {
      const tables = await readSourceTables(session, (await readTables(session)).tables);
      await publish(session, { name, tables }, signal());
      await rows.remove();
      expect(await identity()).toEqual([{ relreplident: 'f' }]);
      await removeFromSource(session, name, signal());
    });
    expect(await identity()).toEqual([{ relreplident: 'd' }]);
  });
});
