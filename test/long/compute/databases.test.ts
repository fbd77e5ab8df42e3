import { execFile } from 'node:child_process';
import { chmod, cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client } from 'pg';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { computeNodeSettings, joinComputeNode } from '../../support/compute-engines.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import { DefinitionImport } from '../../support/import/definition-ground.ts';
import { startPostgresServer } from '../../support/postgres-server.ts';
import { afterFile } from '../../support/run/after-file.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { openIntents, rowsAt, tablesAtShards } from '../../support/second-compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';
import { definitionDifferences, withNodeFromSnapshot } from '../../support/sql-cases/same-definitions.ts';

/** Templates and locales. Each test builds on the ones before it. */

const port = 22_970;
const application = 'application';
let node: ComputeNode;
let one: SqlAddress;
let two: SqlAddress;
let directory: string;

/** Each compute node has its own locales of the C library. */
const localesOf = (id: number): string => join(directory, `locales-${String(id)}`);

async function addLocale(id: number): Promise<void> {
  await mkdir(localesOf(id));
  await promisify(execFile)('localedef', ['-i', 'en_US', '-f', 'UTF-8', join(localesOf(id), 'en_ZZ.UTF-8')]);
}

async function addNode(id: number): Promise<SqlAddress> {
  const settings = await computeNodeSettings();
  const server = await startPostgresServer('127.0.0.1', port + id, {
    ...settings,
    environment: { ...settings.environment, LOCPATH: localesOf(id) },
  });
  afterFile(() => server.stop());
  await joinComputeNode(node, server.address, id);
  return server.address;
}

async function open(address: SqlAddress, database: string): Promise<Client> {
  const client = new Client({ ...address, host: address.hostaddr, database });
  client.on('error', () => undefined);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

/** In a session of their own. Returns the values of all results. */
async function run(address: SqlAddress, database: string, ...statements: string[]): Promise<unknown[]> {
  const session = await open(address, database);
  const values: unknown[] = [];
  try {
    for (const text of statements)
      values.push(...(await session.query<unknown[]>({ text, rowMode: 'array' })).rows.flat());
    return values;
  } finally {
    await session.end();
  }
}

const tables = ['kind', 'item', '"o`ther".note', 'spread', 'wide', 'packed', 'total'];
const contentOf = (address: SqlAddress, database: string) =>
  run(
    address,
    database,
    ...tables.map((name) => `SELECT count(*), sum(hashtext(t::text)) FROM ${name} t`),
    "SELECT id, f, q FROM packed WHERE c299 = 'z'",
    'SELECT lo_get(4711)',
    "SELECT id FROM item WHERE lower(name) = 'b7'",
    "SELECT count(*) FROM item WHERE tags @> '{3}'",
  );
let content: unknown[];

beforeAll(async () => {
  directory = await scratchDirectory();
  await chmod(directory, 0o755);
  node = await startComputeNode(port, [], { environment: { LOCPATH: localesOf(1) } });
  [one, two] = [node.address, await addNode(2)];
});

test('a copy has all rows, and goes its own way', async () => {
  await run(
    one,
    'postgres',
    `CREATE ROLE ${application} CREATEDB`,
    "CREATE DATABASE mould TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de'",
  );
  await run(
    one,
    'mould',
    'CREATE TABLE kind (code text PRIMARY KEY) WITH (shard = all)',
    "INSERT INTO kind VALUES ('a'), (repeat('long', 500))",
    'CREATE TABLE item (id serial PRIMARY KEY, name varchar(20) UNIQUE, kind text REFERENCES kind, tags int[]) WITH (shard = 2)',
    'CREATE INDEX ON item (lower(name))',
    'CREATE INDEX ON item USING gin (tags)',
    "INSERT INTO item (name, kind, tags) SELECT (ARRAY['a', 'B'])[g % 2 + 1] || g, 'a', ARRAY[g % 9] FROM generate_series(1, 1010) g",
    'CREATE SCHEMA "o`ther" CREATE TABLE note (item int REFERENCES item ON DELETE CASCADE)',
    'INSERT INTO "o`ther".note VALUES (1), (1), (2)',
    'CREATE TABLE spread (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY) WITH (distribute_by = id, partitions = 2)',
    'CREATE TABLE wide (a text COLLATE "C", b timestamp, c bytea, body text, PRIMARY KEY (b, a, c))',
    `INSERT INTO wide SELECT (ARRAY['a', 'A', 'a '])[g % 3 + 1], '2020-01-01'::timestamp + g % 2 * interval '1 us', int4send(g),
       CASE WHEN g % 1000 = 0 THEN repeat('x', 1000000) END FROM generate_series(1, 12000) g`,
    String.raw`ALTER TABLE wide ADD d text DEFAULT E'it''s \\ \n; x', ADD e varchar(20) DEFAULT E'''\\\n', ADD f text DEFAULT 'plain'`,
    `CREATE TABLE packed (id float8 PRIMARY KEY, n numeric(9, 2), ${Array.from({ length: 300 }, (_, at) => `c${String(at)} text`).join(', ')})`,
    "INSERT INTO packed (id, n, c0, c299) VALUES ('NaN', 'NaN', 'a', 'z'), ('-Infinity', 1, NULL, '')",
    String.raw`ALTER TABLE packed ADD f float8 DEFAULT 'NaN', ADD d date DEFAULT 'infinity', ADD q text DEFAULT E'it''s \\ "'`,
    'CREATE INDEX ON packed (c299)',
    "CREATE TYPE mood AS ENUM ('sad')",
    "CREATE MATERIALIZED VIEW total AS SELECT count(*), random(), 'sad'::mood FROM item",
    "ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'",
    'CREATE SEQUENCE unused START 5',
    "SELECT lo_from_bytea(4711, 'large')",
  );
  await run(two, 'mould', 'INSERT INTO spread SELECT FROM generate_series(1, 12)');
  content = await contentOf(one, 'mould');
  await run(one, 'postgres', 'CREATE DATABASE middle TEMPLATE mould');
  await run(two, 'middle', 'CREATE DATABASE kept TEMPLATE middle');
  for (const [address, database] of [
    [two, 'middle'],
    [one, 'mould'],
  ] as const) {
    expect(await contentOf(address, database)).toEqual(content);
    expect(
      await run(
        address,
        database,
        "SELECT nextval('item_id_seq'), nextval('spread_id_seq'), nextval('unused')",
        'DELETE FROM item WHERE id = 1',
        'INSERT INTO "o`ther".note VALUES (3)',
        'TABLE "o`ther".note',
        'REFRESH MATERIALIZED VIEW total',
        'ALTER TABLE "o`ther".note DROP CONSTRAINT note_item_fkey',
        'DROP TABLE wide',
        'SELECT lo_unlink(4711)',
      ),
    ).toEqual(['1011', '13', '5', 2, 3, 1]);
  }
  expect(
    await rowsAt(
      node,
      2,
      'SELECT UNIQUE_CONSTRAINT_SCHEMA AS parent FROM information_schema.REFERENTIAL_CONSTRAINTS',
    ),
  ).toEqual([{ parent: 'kept_$$_public' }]);
  await run(one, 'postgres', 'DROP DATABASE middle');
  for (const address of [one, two]) expect(await contentOf(address, 'kept')).toEqual(content);
});

test('primary and unique keys serve the order of ICU', async () => {
  await run(
    one,
    'mould',
    'CREATE TABLE word (name text PRIMARY KEY)',
    'INSERT INTO word SELECT name FROM item',
    'ANALYZE word, item',
  );
  const session = await open(one, 'mould');
  for (const table of ['word', 'item'])
    for (const [query, name] of [
      [`SELECT name FROM ${table} ORDER BY name LIMIT 1`, 'a10'],
      [`SELECT max(name) AS name FROM ${table}`, 'B999'],
      [`SELECT name FROM ${table} WHERE name > 'b999'`, 'B999'],
    ] as const) {
      const ask = async () => expect((await session.query(query)).rows).toEqual([{ name }]);
      await ask();
      expect((await shardWork(session, ask)).rowsRead, query).toBeLessThan(100);
    }
});

test('a template must be unused on all compute nodes, and open to the role', async () => {
  const copy = 'CREATE DATABASE other TEMPLATE mould';
  const session = await open(two, 'mould');
  for (const address of [one, two])
    await expect(run(address, 'postgres', copy)).rejects.toMatchObject({ code: '55006' });
  await session.query('TABLE kind');
  await session.end();
  await expect(run(one, 'postgres', `SET ROLE ${application}`, copy)).rejects.toMatchObject({
    code: '42501',
  });
  await expect(besideEarlierNode(node, () => run(one, 'postgres', copy))).rejects.toMatchObject({
    code: '0A000',
  });
  await run(
    one,
    'postgres',
    'ALTER DATABASE mould IS_TEMPLATE true ALLOW_CONNECTIONS false',
    `SET ROLE ${application}`,
    `${copy} ALLOW_CONNECTIONS false`,
  );
  await expect(run(two, 'other')).rejects.toMatchObject({ code: '55000' });
  await run(
    one,
    'postgres',
    'DROP DATABASE other',
    'ALTER DATABASE mould IS_TEMPLATE false ALLOW_CONNECTIONS true',
  );
});

test('several sessions copy one template at once', async () => {
  await Promise.all(
    [one, two, one, two].map(async (address, at) => {
      const name = `worker${String(at)}`;
      await run(address, 'postgres', `CREATE DATABASE ${name} TEMPLATE mould`);
      expect(await run(address, name, "SELECT nextval('unused')")).toEqual(['6']);
      await run(address, 'postgres', `DROP DATABASE ${name}`);
    }),
  );
});

test.for(['', 'template_rows', 'ddl_before_log', 'ddl_after_log'])(
  'a failure at "%s" leaves all or nothing',
  async (point) => {
    const before = await tablesAtShards(node);
    const copy = `CREATE DATABASE other TEMPLATE mould ${point === '' ? 'STRATEGY nobody' : ''}`;
    await expect(run(one, 'postgres', `SET kluster.fault_point = '${point}'`, copy)).rejects.toThrow(
      /nobody|terminated|ECONNRESET/u,
    );
    if (point === 'ddl_after_log') {
      expect(
        await eventually(
          () => run(one, 'other', 'SELECT count(*) FROM spread', "SELECT nextval('unused')"),
          90_000,
        ),
      ).toEqual(['12', '6']);
      await run(one, 'postgres', 'DROP DATABASE other');
    }
    await expect.poll(() => openIntents(node), { timeout: 90_000 }).toBe(0);
    expect(await tablesAtShards(node)).toEqual(before);
    for (const address of [one, two])
      expect(
        await eventually(
          () =>
            run(
              address,
              'mould',
              "SELECT datname FROM pg_database WHERE datname = 'other'",
              'SELECT count(*) FROM kind',
            ),
          90_000,
        ),
      ).toEqual(['2']);
  },
);

test('the tables of template1 are copied too', async () => {
  await run(
    one,
    'template1',
    'CREATE TABLE seed AS SELECT 7 AS n',
    'CREATE DATABASE sown',
    'DROP TABLE seed',
  );
  expect(await run(two, 'sown', 'TABLE seed')).toEqual([7]);
});

test('a copy lacks the temporary objects of the session', async () => {
  await run(
    one,
    'sown',
    'CREATE TEMP VIEW own AS TABLE seed',
    'CREATE TEMP TABLE notes (id serial PRIMARY KEY, body seed)',
    'CREATE DATABASE reaped TEMPLATE sown',
    'TABLE own',
    'TABLE notes',
  );
  await run(two, 'reaped', 'DROP TABLE seed');
  expect(
    await run(one, 'reaped', "SELECT relname FROM pg_class WHERE relpersistence = 't' OR relname = 'seed'"),
  ).toEqual([]);
});

test.for(['BEFORE', 'AFTER'])(
  'a trigger %s the rows of COPY creates, fills and indexes tables',
  async (when) => {
    const copy = (rows: string): string => `COPY tenant FROM PROGRAM 'seq ${rows}'`;
    await run(
      one,
      'sown',
      'CREATE TABLE tenant (id int PRIMARY KEY CHECK (id < 4))',
      `CREATE OR REPLACE FUNCTION provision() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
       EXECUTE format('CREATE TABLE d%1$s (n int); INSERT INTO d%1$s VALUES (%1$s); CREATE INDEX ON d%1$s (n)', new.id); RETURN new; END $$`,
      `CREATE TRIGGER provision ${when} INSERT ON tenant FOR EACH ROW EXECUTE FUNCTION provision()`,
      copy('1 2'),
    );
    await expect(run(one, 'sown', copy('3 4'))).rejects.toMatchObject({ code: '23514' });
    expect(
      await run(
        two,
        'sown',
        'TABLE tenant',
        'TABLE d2',
        "SELECT to_regclass('d3')",
        'DROP TABLE tenant, d1, d2',
      ),
    ).toEqual([1, 2, 2, null]);
  },
);

const differences = (address: SqlAddress) =>
  definitionDifferences(one, address, { application, databases: ['postgres', 'kept'] });

test('later compute nodes have the copy, although its templates are gone', async () => {
  await run(one, 'postgres', 'DROP DATABASE mould');
  const expectCopy = async (address: SqlAddress): Promise<void> => {
    expect(await differences(address)).toEqual([]);
    expect(await contentOf(address, 'kept')).toEqual(content);
  };
  await expectCopy(await addNode(3));
  // A snapshot has only the new label of the enumeration.
  await run(one, 'kept', 'REFRESH MATERIALIZED VIEW total');
  content = await contentOf(one, 'kept');
  await withNodeFromSnapshot(node, { directory, application }, expectCopy);
});

test('a locale of the C library must be on all compute nodes, and an import keeps it', async () => {
  const create = "CREATE DATABASE spoken TEMPLATE template0 LOCALE 'en_ZZ.UTF-8'";
  await Promise.all([1, 3].map(addLocale));
  for (const statement of [create, "CREATE COLLATION spoken (locale = 'en_ZZ.UTF-8')"])
    await expect(run(one, 'postgres', statement)).rejects.toThrow(
      'compute node 2 does not have the locale "en_ZZ.UTF-8"',
    );
  await addLocale(2);
  await run(one, 'postgres', create);
  expect(
    await run(
      two,
      'spoken',
      'CREATE TABLE word (w text PRIMARY KEY) PARTITION BY RANGE (w)',
      "CREATE TABLE low PARTITION OF word FOR VALUES FROM ('a') TO ('m')",
      "INSERT INTO word VALUES ('c'), ('B'), ('ä')",
      "SELECT w FROM word WHERE w > 'a' ORDER BY w LIMIT 2",
      'SELECT max(w) FROM word',
      'TABLE kluster.index_columns',
    ),
  ).toEqual(['ä', 'B', 'c']);
  const source = await startPostgresServer('127.0.0.1', port + 5, {
    parameters: ['wal_level=logical'],
    environment: { LOCPATH: localesOf(1) },
  });
  onTestFinished(() => source.stop());
  await run(source.address, 'postgres', create);
  const imported = new DefinitionImport(
    node,
    { ...source.address, database: 'spoken', sslmode: 'prefer', ca: null },
    'imported',
  );
  const checked = await imported.check();
  expect(checked.report.findings.find(({ object }) => object === 'indexes on text')?.advice).toContain(
    '--locale icu:en-ZZ',
  );
  await imported.define(checked);
  expect(await run(two, 'imported', "SELECT 'a' < 'B'")).toEqual([true]);
  await cp(join(localesOf(1), 'en_ZZ.UTF-8'), join(localesOf(1), 'en_XX.UTF-8'), { recursive: true });
  await run(source.address, 'postgres', "CREATE DATABASE rare TEMPLATE template0 LOCALE 'en_XX.UTF-8'");
  const rare = new DefinitionImport(node, { ...imported.source, database: 'rare' });
  const replaced = await rare.check();
  expect(replaced.report.findings.find(({ object }) => object === 'locale')?.severity).toBe('warning');
  await rare.define(replaced);
  expect(await run(two, 'rare', "SELECT 'a' < 'B'")).toEqual([false]);
  const later = await addNode(4);
  await expect
    .poll(() => run(later, 'postgres', 'SELECT error FROM kluster.ddl_failure()'), { timeout: 90_000 })
    .toEqual(['invalid locale name: "en_ZZ.UTF-8"']);
});
