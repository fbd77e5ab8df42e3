import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from 'pg';
import { beforeAll, describe, expect, test } from 'vitest';
import { storageParametersOf } from '../../src/features/backups/agent/table-rows/storage-parameters.ts';
import { persistenceOf } from '../../src/features/backups/agent/table-rows/unlogged-tables.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { withTextSession } from '../../src/base/engines/postgres/text-session.ts';
import { textOf } from '../../src/base/engines/sql.ts';
import { eventually } from '../support/agent-fixture.ts';
import { isFree, outcomeOf, patiently, valueOf } from '../support/clusters/cluster-messages.ts';
import { postgresWithExtension } from '../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../support/compute-node.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../support/second-compute-node.ts';

/** Dumps of distributed tables, and what a crash in the middle of a commit leaves on a compute node. No manager runs. */

let node: ComputeNode;
let other: SecondComputeNode;

beforeAll(async () => {
  node = await startComputeNode(15_681, ['autovacuum=off'], { hasLogs: true });
  const session = await node.session();
  await session.query('CREATE TABLE one (n int) WITH (shard = 1); CREATE TABLE two (n int) WITH (shard = 2)');
});

/** Returns a session after the restart. */
async function crashAt(place: string, statements: string): Promise<Client> {
  const [session, witness] = [await node.session(), await node.session()];
  const ended = new Promise((resolve) => witness.once('end', resolve));
  await expect(session.query(`SET kluster.fault_point = '${place}'; ${statements}`)).rejects.toThrow();
  await ended;
  return eventually('the node is back', () => node.session().catch(() => undefined));
}

async function expectLockUntilCommit(rival?: () => Promise<Client>): Promise<void> {
  const here = await crashAt(
    'after_decision',
    'SELECT pg_advisory_xact_lock(1); INSERT INTO one VALUES (1); INSERT INTO two VALUES (1)',
  );
  const session = (await rival?.()) ?? here;
  expect(await outcomeOf(session.query("SET lock_timeout = '3s'; SELECT pg_advisory_xact_lock(1)"))).toBe(
    '55P03',
  );
  for (const { host, port } of node.topology.shards.flatMap(({ nodes }) => nodes))
    await withMysql(
      { hostaddr: host, port, ...node.topology.account },
      AbortSignal.timeout(30_000),
      async (shard) => {
        for (const row of await shard.query('XA RECOVER'))
          await shard.query(`XA COMMIT '${textOf(row, 'data')}'`);
      },
    );
  await expect.poll(() => isFree(session, 1), patiently).toBe(true);
}

test('an advisory lock of the only node lasts until its transaction has committed', () =>
  expectLockUntilCommit());

test('it also lasts over an orderly restart', () =>
  expectLockUntilCommit(() => node.postgres.restart().then(() => node.session())));

test('changes of large objects of an earlier version survive a crash before the local commit', async () => {
  const before = await node.session();
  await before.query('SELECT lo_unlink(lo_create(0))');
  await before.query("SET kluster.local_ddl = on; SELECT lo_from_bytea(1, 'old'), lo_from_bytea(2, 'old')");
  const session = await crashAt('after_commit', "SELECT lo_put(1, 0, 'new'), lo_unlink(2)");
  const objects = `SELECT string_agg(oid || encode(lo_get(oid), 'escape'), ',') || (SELECT count(*) FROM pg_largeobject)
    FROM pg_largeobject_metadata`;
  expect(await valueOf(session, objects)).toBe('1new1');
  // The worker had ended before these objects were made, so it needs a new start.
  await node.postgres.crash();
  const after = await node.session();
  await expect
    .poll(() => valueOf(after, 'SELECT count(*) FROM ONLY pg_largeobject_metadata'), patiently)
    .toBe('0');
  expect(await valueOf(after, objects)).toBe('1new1');
});

test('an event trigger reads and writes the large object of its statement', async () => {
  const session = await node.session();
  await session.query("SELECT lo_from_bytea(7, 'ab')");
  await session.query(`BEGIN; CREATE FUNCTION doubles() RETURNS event_trigger LANGUAGE plpgsql
      AS $$ BEGIN PERFORM lo_put(7, 2, lo_get(7)); END $$;
    CREATE EVENT TRIGGER doubles ON ddl_command_end WHEN TAG IN ('COMMENT') EXECUTE FUNCTION doubles()`);
  await session.query("COMMENT ON LARGE OBJECT 7 IS '!'");
  expect(
    await valueOf(session, "SELECT encode(lo_get(7), 'escape') || obj_description(7, 'pg_largeobject')"),
  ).toBe('abab!');
  await session.query('ROLLBACK; SELECT lo_unlink(7)');
});

test('a serializable transaction does not commit after set_config() has reset its level', async () => {
  const session = await node.session();
  await session.query('BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE two; INSERT INTO one VALUES (77)');
  expect(
    await outcomeOf(session.query("SELECT set_config('transaction_isolation', NULL, true); COMMIT")),
  ).toBe('0A000');
  expect(await valueOf(await node.session(), 'SELECT count(*) FROM one WHERE n = 77')).toBe('0');
});

test.each(['NOT NULL', 'DEFAULT 7'])('a dump keeps %s of a single part', async (rule) => {
  const session = await node.session();
  await session.query('CREATE TABLE uneven (id int, n int) WITH (distribute_by = id, partitions = 2)');
  await session.query(`ALTER TABLE uneven_p0 ALTER n SET ${rule}`);
  expect(await run('pg_dump', '--schema-only', '--table=uneven*', 'postgres')).toContain(rule);
  await session.query('DROP TABLE uneven');
});

test('ANALYZE within the sample of a VACUUM is refused', async () => {
  const session = await node.session();
  await session.query(`CREATE TABLE sampled (n int); INSERT INTO sampled VALUES (1);
    CREATE FUNCTION analyzes() RETURNS int LANGUAGE plpgsql
      AS $$ BEGIN IF current_setting('app.nests', true) = 'on' THEN ANALYZE public.one; END IF; RETURN 0; END $$;
    CREATE FUNCTION same(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN n + public.analyzes(); END $$`);
  await session.query("CREATE INDEX ON sampled (same(n)); SET app.nests = 'on'");
  await expect(session.query('VACUUM sampled')).rejects.toThrow(
    'ANALYZE cannot be executed from VACUUM or ANALYZE',
  );
  await session.query('RESET app.nests; ANALYZE sampled; DROP TABLE sampled');
});

async function run(program: 'pg_dump' | 'pg_restore', ...options: readonly string[]): Promise<string> {
  const { hostaddr, port, user, password } = node.address;
  const { file, args } = (await postgresWithExtension()).command(program, options);
  const env = { PGHOST: hostaddr, PGPORT: String(port), PGUSER: user, PGPASSWORD: password };
  const { stdout, stderr } = await promisify(execFile)(file, [...args], { env });
  expect(stderr).toBe('');
  return stdout.replace(/^\\(?:un)?restrict .*/gm, '');
}

describe('with two nodes', () => {
  let archive: string;

  beforeAll(async () => {
    other = await startSecondComputeNode(node, 2, 15_682, ['autovacuum=off']);
    await (await node.session()).query('CREATE DATABASE dumped');
    const session = await node.session('dumped');
    const table = `CREATE TABLE t (id serial PRIMARY KEY, n int NOT NULL DEFAULT 1, s text, UNIQUE (id, n))
      WITH (distribute_by = id, partitions = 2, fillfactor = 70)`;
    for (const statement of [
      `${table}; CREATE INDEX z ON t (n); ALTER TABLE t RENAME TO former`,
      `${table}; CREATE INDEX a ON t (n); CREATE INDEX b ON t (lower(s)) WHERE n > 0`,
      'ALTER TABLE t ADD CONSTRAINT c UNIQUE (n, id) DEFERRABLE; ALTER TABLE t RENAME s TO words',
      `CREATE TABLE u (id int CONSTRAINT d PRIMARY KEY REFERENCES t, s text) WITH (distribute_by = id, partitions = 2);
       CREATE INDEX e ON u (lower(s)); ALTER INDEX u_p0_pkey RENAME TO own_name`,
      'CREATE TABLE plain (id int REFERENCES t) WITH (fillfactor = 60, autovacuum_enabled = off)',
      `CREATE ROLE reader; GRANT SELECT, UPDATE (n) ON t TO reader; GRANT ALL ON u TO reader; GRANT INSERT ON u_p0 TO reader;
       ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (n > 0)`,
      'INSERT INTO t (words) SELECT generate_series(1, 50); INSERT INTO u SELECT id, words FROM t',
    ])
      await session.query(statement);
    archive = join(await scratchDirectory(), 'dump');
    await run('pg_dump', '--format=custom', `--file=${archive}`, 'dumped');
  });

  test.each([
    ['sections', ['--section=pre-data', '--section=data', '--section=post-data']],
    ['transaction', ['--single-transaction']],
    ['jobs', ['--jobs=4']],
  ])('a dump of distributed tables is restored: %s', async (database, options) => {
    await (await node.session()).query(`CREATE DATABASE ${database}`);
    for (const option of options) await run('pg_restore', option, `--dbname=${database}`, archive);
    expect(await run('pg_dump', database)).toBe(await run('pg_dump', 'dumped'));
    const there = await other.session({ database });
    const indexes =
      "SELECT string_agg(indexrelid::regclass::text || indisvalid, ',' ORDER BY indexrelid::regclass::text) FROM pg_index WHERE indexrelid::regclass::text !~ '^pg_'";
    expect(await valueOf(there, indexes)).toBe(await valueOf(await node.session('dumped'), indexes));
    expect(await outcomeOf(there.query('INSERT INTO u VALUES (1)'))).toBe('23505');
  });

  test('logical backups have the storage parameters', async () => {
    const tables = ['plain', 't', 't_p0', 't_p1', 'u'].map((table) => ({
      schema: 'public',
      table,
      hasRows: true,
    }));
    const plain = "ALTER TABLE public.plain SET (fillfactor = '60', autovacuum_enabled = 'off')";
    const [whole, ...parts] = ['t', 't_p0', 't_p1'].map(
      (name) => `ALTER TABLE public.${name} SET (fillfactor = '70')`,
    );
    await withTextSession(
      { ...node.address, database: 'dumped' },
      AbortSignal.timeout(30_000),
      async (session) => {
        expect(await storageParametersOf(session, tables, 'distributed')).toEqual([plain, whole]);
        expect(await storageParametersOf(session, tables, 'partitioned')).toEqual([...parts, plain]);
      },
    );
  });

  test('logical backups have UNLOGGED', async () => {
    await (
      await node.session()
    ).query(`CREATE UNLOGGED TABLE fast (id serial PRIMARY KEY); ALTER SEQUENCE fast_id_seq SET LOGGED;
      CREATE TABLE safe (id int PRIMARY KEY); CREATE UNLOGGED TABLE linked (id int REFERENCES fast REFERENCES safe);
      CREATE TABLE wide (id int) WITH (distribute_by = id, partitions = 2); ALTER TABLE wide SET UNLOGGED`);
    const tables = ['fast', 'safe', 'linked', 'wide', 'wide_p0', 'wide_p1'].map((table) => ({
      schema: 'public',
      table,
      hasRows: true,
    }));
    const statements = (...parts: readonly string[]) => [
      ...['fast', 'linked', ...parts].map((name) => `ALTER TABLE public.${name} SET UNLOGGED`),
      'ALTER SEQUENCE public.fast_id_seq SET LOGGED',
    ];
    await withTextSession(
      { ...node.address, database: 'postgres' },
      AbortSignal.timeout(30_000),
      async (session) => {
        expect(await persistenceOf(session, tables, 'distributed')).toEqual(statements());
        expect(await persistenceOf(session, tables, 'partitioned')).toEqual(statements('wide_p0', 'wide_p1'));
      },
    );
  });

  test('TRUNCATE resets the size on the other node without a sample', async () => {
    const [here, there] = [await node.session(), await other.session()];
    await here.query('CREATE TABLE emptied (n int) WITH (distribute_by = n, partitions = 2)');
    await here.query('INSERT INTO emptied SELECT generate_series(1, 20); ANALYZE emptied');
    const sum = () => valueOf(there, "SELECT sum(reltuples)::text FROM pg_class WHERE relname ~ '^emptied'");
    await expect.poll(sum, patiently).toBe('40');
    await here.query('TRUNCATE emptied');
    await expect.poll(sum, patiently).toBe('-3');
  });

  test('disabled triggers and keys stay so when their table is distributed', async () => {
    const [here, there] = [await node.session(), await other.session()];
    await here.query(`CREATE TABLE top (id int PRIMARY KEY);
      CREATE TABLE middle (id int PRIMARY KEY REFERENCES top, boss int REFERENCES middle, later int);
      CREATE TABLE bottom (id int REFERENCES middle);
      CREATE FUNCTION fails() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'fired'; END $$;
      CREATE TRIGGER fails BEFORE DELETE ON middle FOR EACH ROW EXECUTE FUNCTION fails()`);
    await here.query(
      'ALTER TABLE middle DISABLE TRIGGER ALL; ALTER TABLE middle ADD FOREIGN KEY (later) REFERENCES top',
    );
    await here.query('INSERT INTO middle VALUES (1, 9), (2, 1); INSERT INTO bottom VALUES (1)');
    await here.query('ALTER TABLE middle SET (distribute_by = id, partitions = 2)');
    for (const session of [here, there]) {
      await session.query('DELETE FROM middle WHERE id = 1; INSERT INTO middle VALUES (1, 9)');
      expect(await outcomeOf(session.query('INSERT INTO middle VALUES (3, NULL, 9)'))).toBe('23503');
      expect(await outcomeOf(session.query('INSERT INTO bottom VALUES (9)'))).toBe('23503');
    }
    await here.query('ALTER TABLE middle ENABLE TRIGGER ALL');
    expect(await outcomeOf(there.query('INSERT INTO middle VALUES (3)'))).toBe('23503');
    expect(await outcomeOf(there.query('DELETE FROM middle'))).toBe('P0001');
  });

  test('the other node waits for the advisory lock of a crashed one', async () => {
    const rival = await other.session();
    await expectLockUntilCommit(() => Promise.resolve(rival));
  });
});
