import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { JobJson } from '../../../src/base/core/api/rest-types.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { EngineSqlError } from '../../../src/base/engines/sql-error.ts';
import { patientLogin, type SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { succeeds } from '../../support/command-line.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** `logical_restore` while applications go on using the names of the tables. */

const network = '127.0.190';
const [undefinedTable, checkViolation] = ['42P01', '23514'];

vi.setConfig({ testTimeout: 600_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;
let time = '';

async function onCompute<T>(
  work: (session: SqlSession) => Promise<T>,
  node = 1,
  user: 'application' | 'compute_superuser' = 'application',
): Promise<T> {
  const { hostaddr, port } = (await probe.cluster(id)).comps[node] ?? expect.fail('no such compute node');
  const account = await probe.account(clusterId(id), user);
  const address = { hostaddr, port, ...account, ...patientLogin, database: 'postgres' };
  return withPostgres(address, AbortSignal.timeout(500_000), work);
}

/** The column `v` of the last statement, or the SQLSTATE of the first that fails. */
const query = (...statements: readonly string[]): Promise<unknown> =>
  onCompute(async (session) => {
    let values: unknown[] = [];
    for (const statement of statements) values = (await session.query(statement)).map((row) => row['v']);
    return values.map(String);
  }).catch((error: unknown) => (error instanceof EngineSqlError ? error.sqlState : error));

const definitions = [
  // The load of a row waits here while a test holds the lock.
  `CREATE FUNCTION pause() RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
     IF starts_with(current_user, 'kluster_load') THEN PERFORM pg_advisory_xact_lock_shared(1); END IF;
     RETURN true; END $$`,
  ...['orders', 'cancelled', 'replaced', 'renamed'].flatMap((table) => [
    `CREATE TABLE ${table} (id serial PRIMARY KEY, note text CHECK (public.pause()))`,
    `INSERT INTO ${table} (note) VALUES ('old'), ('old')`,
  ]),
  'CREATE TABLE events (id int PRIMARY KEY CHECK (public.pause())) PARTITION BY RANGE (id)',
  'CREATE TABLE early PARTITION OF events FOR VALUES FROM (0) TO (10)',
  'CREATE TABLE marks (id int PRIMARY KEY REFERENCES events)',
  'INSERT INTO events VALUES (1), (2)',
  'INSERT INTO marks VALUES (1)',
  'CREATE FUNCTION shift() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.id := NEW.id + 4; RETURN NEW; END $$',
  'CREATE TRIGGER shift BEFORE INSERT ON events FOR EACH ROW EXECUTE FUNCTION shift()',
  'CREATE SCHEMA shop',
  "CREATE TYPE shop.state AS ENUM ('new', 'paid')",
  'CREATE SEQUENCE shop.numbers',
  "CREATE TABLE shop.bills (id int PRIMARY KEY DEFAULT nextval('shop.numbers'), state shop.state) WITH (distribute_by = id)",
  'CREATE TABLE shop.lines (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, bill int REFERENCES shop.bills)',
  "INSERT INTO shop.bills (state) VALUES ('new'), ('paid'), ('paid')",
  'INSERT INTO shop.lines (bill) VALUES (1)',
  "CREATE FUNCTION shop.paid() RETURNS bigint LANGUAGE sql AS $$ SELECT count(*) FROM shop.bills WHERE state = 'paid' $$",
  'CREATE TABLE public.coded (id int PRIMARY KEY, code text)',
  'CREATE INDEX ON public.coded (md5(code))',
  'CREATE TABLE shop.units (code text PRIMARY KEY) WITH (shard = all)',
  'CREATE TYPE shop.amount AS (value int, unit text)',
  'CREATE TABLE shop.amounts OF shop.amount',
  'ALTER TABLE shop.amounts ADD FOREIGN KEY (unit) REFERENCES shop.units',
  "INSERT INTO shop.units VALUES ('kg')",
  "INSERT INTO shop.amounts VALUES (2, 'kg')",
  'CREATE MATERIALIZED VIEW shop.totals AS SELECT shop.paid() AS v',
  'CREATE VIEW shop.everything AS SELECT count(*) AS v FROM shop.bills',
];

/** The removal of a guard waits here while a test holds the lock. */
const pauseOpening = [
  `CREATE FUNCTION pause_opening() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
     IF current_query() ~ 'DROP CONSTRAINT IF EXISTS "kluster_restoring' THEN PERFORM pg_advisory_xact_lock_shared(2); END IF;
     END $$`,
  'CREATE EVENT TRIGGER pause_opening ON ddl_command_start EXECUTE FUNCTION pause_opening()',
  'ALTER EVENT TRIGGER pause_opening ENABLE ALWAYS',
];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '2', dbcfg: '1', max_connections: '50' };
  id = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
  const storage = { name: 'vault', stype: 'LOCAL', path: await ownDirectory() };
  await installation.done('create_backup_storage', storage);
  await onCompute(async (session) => {
    for (const statement of definitions) await session.query(statement);
  });
  await installation.done('manual_backup_cluster', { cluster_id: String(id), urgent: '1' });
  time = await timeAfterCommits();
  const dropped = ['TABLE orders, cancelled, replaced, renamed, marks, early', 'SCHEMA shop CASCADE'];
  expect(await query(...dropped.map((objects) => `DROP ${objects}`))).toEqual([]);
  for (const statement of pauseOpening)
    await onCompute((session) => session.query(statement), 0, 'compute_superuser');
}, 600_000);
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

const restore = (names: readonly string[], scope = 'table'): Promise<number> =>
  installation.submit('logical_restore', {
    src_cluster_id: String(id),
    dst_cluster_id: String(id),
    restore_type: scope,
    restore: names.map((name) => ({ db_table: `postgres.${name}`, restore_time: time })),
  });

const someoneWaits = (session: SqlSession, lock: number): Promise<unknown> =>
  vi.waitUntil(
    async () =>
      (
        await session.rows(
          "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND objid = $1 AND NOT granted",
          [lock],
        )
      ).length > 0,
    { timeout: 300_000, interval: 200 },
  );

/** Runs `meanwhile` while the rows of the first table are being loaded. The session holds the load up. */
async function restoreBeside(
  tables: readonly string[],
  meanwhile: (job: number, session: SqlSession) => Promise<void>,
): Promise<JobJson> {
  const job = await onCompute(async (session) => {
    await session.query('SELECT pg_advisory_lock(1)');
    const submitted = await restore(tables.map((table) => `public.${table}`));
    await someoneWaits(session, 1);
    await meanwhile(submitted, session);
    return submitted;
  }, 0);
  const ended = await installation.ended(job);
  expect(await query("SELECT conname AS v FROM pg_constraint WHERE conname ~ '^kluster_'")).toEqual([]);
  return ended;
}

test('a table accepts writers only when it is complete, also after restarts of the agent and the manager', async () => {
  const answers: unknown[] = [];
  const job = await restoreBeside(['orders'], async (restoring) => {
    const paras = { cluster_id: id, table_list: 'postgres.public.coded' };
    const check = await installation.submit('check_indexes', paras);
    await expect
      .poll(async () => (await installation.client.job(check)).notes.join(), { timeout: 60_000 })
      .toContain(`waits for the end of job ${String(restoring)}`);
    answers.push(await query("INSERT INTO orders (note) VALUES ('new')"));
    await installation.stopAgent(`${network}.11`);
    await installation.startAgent(`${network}.11`);
    await installation.stopManager();
    await installation.startManager();
  });
  expect(job).toMatchObject({ status: 'done' });
  expect(answers).toEqual([checkViolation]);
  expect(
    await query(
      "INSERT INTO orders (note) VALUES ('new')",
      "SELECT id || ' ' || note AS v FROM orders ORDER BY id",
    ),
  ).toEqual(['1 old', '2 old', expect.stringMatching(/^\d+ new$/)]);
});

test('a cancelled restore leaves no table', async () => {
  const job = await restoreBeside(['cancelled'], async (running) => {
    await installation.client.cancel(running);
    await installation.ended(running);
  });
  expect(job.error?.message).not.toContain('Not undone');
  expect(await query('TABLE cancelled')).toBe(undefinedTable);
});

/** Runs the statements when the table is loaded but not yet open, while its agent and the manager are away. */
const restoreAround = (table: string, ...statements: readonly string[]): Promise<JobJson> =>
  restoreBeside([table], async (_, session) => {
    await session.query('SELECT pg_advisory_lock(2), pg_advisory_unlock(1)');
    await someoneWaits(session, 2);
    await installation.stopManager();
    await installation.stopAgent(`${network}.11`);
    await session.query('SELECT pg_advisory_unlock(2)');
    const answer = await query(...statements);
    await installation.startAgent(`${network}.11`);
    await installation.startManager();
    expect(answer).toEqual([]);
  });

test('a table that is dropped after its load is not reported as restored, even if another one has its name', async () => {
  const job = await restoreAround('replaced', 'DROP TABLE replaced', 'CREATE TABLE replaced (id int)');
  expect(job.status).toBe('failed');
  // If the agent has failed before the manager asks it, the load begins again.
  expect(job.error?.message).toMatch(/were dropped meanwhile|is there already/);
  expect(await query('SELECT count(*) AS v FROM replaced')).toEqual(['0']);
});

test('a table that is renamed after its load is restored', async () => {
  expect(await restoreAround('renamed', 'ALTER TABLE renamed RENAME TO kept')).toMatchObject({
    status: 'done',
  });
  expect(await query('SELECT note AS v FROM kept')).toEqual(['old', 'old']);
});

test('a partition gets no rows through its table before it is complete, and no trigger changes its own', async () => {
  let answer: unknown;
  const job = await restoreBeside(['early', 'marks'], async () => {
    answer = await query('INSERT INTO events VALUES (3)');
  });
  expect(job).toMatchObject({ status: 'done' });
  expect(answer).toBe(checkViolation);
  expect(await query('SELECT id AS v FROM events ORDER BY id')).toEqual(['1', '2']);
  expect(await query('INSERT INTO events VALUES (3) RETURNING id AS v')).toEqual(['7']);
  expect(await query('INSERT INTO marks VALUES (9)')).toBe('23503');
});

test('a schema comes back with its sequences, keys and views, and with mirrored and typed tables', async () => {
  const job = await installation.ended(await restore(['shop'], 'schema'));
  expect(job).toMatchObject({ status: 'done' });
  expect(job.notes.join()).not.toContain('may lack definitions');
  expect(await query('SELECT value || code AS v FROM shop.amounts JOIN shop.units ON code = unit')).toEqual([
    '2kg',
  ]);
  expect(
    await query(
      "SELECT 'shard=all' = ANY (ftoptions) AS v FROM pg_foreign_table WHERE ftrelid = 'shop.units'::regclass",
    ),
  ).toEqual(['true']);
  expect(await query('TABLE shop.totals')).toEqual(['2']);
  expect(await query("INSERT INTO shop.bills (state) VALUES ('new')", 'TABLE shop.everything')).toEqual([
    '4',
  ]);
  expect(await query('INSERT INTO shop.lines (bill) VALUES (-1)')).toBe('23503');
  await expect(onCompute((session) => session.query('DROP TABLE shop.bills_p0 CASCADE'))).rejects.toThrow(
    'partition of distributed table',
  );
});

test('an application loads the copy of a schema with a global key and a typed table', async () => {
  const definition = [
    'CREATE SCHEMA people',
    'CREATE TYPE people.pair AS (a int, b int)',
    'CREATE TABLE people.pairs OF people.pair',
    `CREATE UNLOGGED TABLE people.users (id int PRIMARY KEY, mail text UNIQUE)
       WITH (distribute_by = id, partitions = 2, fillfactor = 80)`,
    "INSERT INTO people.users VALUES (1, 'a'), (2, 'b'), (3, 'c')",
  ];
  expect(await query(...definition)).toEqual([]);
  const paras = { cluster_id: String(id), backup_type: 'schema', db_table: 'postgres.people' };
  await installation.done('logical_backup', paras);
  const home = installation.home.directory;
  const file = join(await ownDirectory(), 'copy.sql');
  await writeFile(
    file,
    await succeeds(home, 'fetch-table', '--cluster', String(id), '--db-table', 'postgres_$$_people'),
  );
  const load = ['-c', 'DROP SCHEMA people CASCADE', '-f', file];
  const url = (await succeeds(home, 'url', '--application')).trim();
  await succeeds(home, 'connect', '--', '-X', '-d', url, '-v', 'ON_ERROR_STOP=1', ...load);
  expect(await query('SELECT mail AS v FROM people.users ORDER BY id')).toEqual(['a', 'b', 'c']);
  expect(await query("INSERT INTO people.users VALUES (4, 'a')")).toBe('23505');
});
