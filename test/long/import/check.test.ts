import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { unpackedNewerPostgres } from '../../../scripts/setup/newer-postgres.ts';
import { withValues } from '../../../src/base/core/user-values.ts';
import type { Finding } from '../../../src/features/imports/core/findings.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { DefinitionImport, errorsOf, run } from '../../support/import/definition-ground.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let node: ComputeNode;
let source: SourceServer;

beforeAll(async () => {
  [node, source] = await Promise.all([
    startComputeNode(22_942),
    scratchDirectory().then((at) => startSourceServer(at)),
  ]);
}, 180_000);
afterAll(() => source.stop());

async function importOf(database: string, sql: string, encoding?: string): Promise<DefinitionImport> {
  const address = await source.addDatabase(database, encoding);
  await source.query(sql, database);
  return new DefinitionImport(node, address);
}

const asSuperuser = (database: string, sql: string) => run({ ...source.superuser, database }, sql);
const texts = (findings: readonly Finding[]): Record<string, string> =>
  Object.fromEntries(
    findings.map(({ object, problem, advice, user_values: values }) => [
      object,
      `${withValues(problem, values)} ${advice}`,
    ]),
  );
const has = (text: string | RegExp): unknown =>
  typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text);

describe('the check of an import', { timeout: 480_000 }, () => {
  it('names wrong settings, missing rights and a target that is not empty, and changes nothing', async () => {
    const other = await startSourceServer(await scratchDirectory(), {
      parameters: [
        'wal_level=replica',
        'max_replication_slots=0',
        'synchronous_standby_names=*',
        'synchronous_commit=local',
      ],
    });
    onTestFinished(() => other.stop());
    await other.query(
      'CREATE TABLE hidden (x float8); ALTER TABLE hidden ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY',
    );
    await run(
      other.superuser,
      `ALTER ROLE owner NOREPLICATION; CREATE SCHEMA closed; CREATE TABLE closed.alien (x float8);
      ALTER DATABASE shop OWNER TO postgres`,
    );
    await run(node.address, 'CREATE DATABASE used');
    const one = new DefinitionImport(node, other.address, 'used');
    await run(one.address, 'CREATE TABLE public.old (id int)');
    const counter = 'SELECT pg_snapshot_xmax(pg_current_snapshot())';
    const before = await run(other.superuser, counter);
    const checked = await one.check();
    expect(checked.plan).toBeNull();
    expect(errorsOf(checked).map(({ advice }) => advice)).toEqual([
      has('ALTER SYSTEM SET wal_level = logical'),
      has('List the standbys'),
      has('Drop an unused slot'),
      has('GRANT CREATE ON DATABASE shop TO owner'),
      has('ALTER ROLE owner REPLICATION'),
      has('GRANT postgres TO owner'),
      has('BYPASSRLS'),
      has('GRANT USAGE ON SCHEMA closed TO owner'),
      has('--database'),
    ]);
    expect(texts(errorsOf(checked))['database used']).toContain('table public.old');
    expect(await run(other.superuser, counter)).toEqual(before);
  });

  it('finds exactly the values that the cluster refuses', async () => {
    const types = [
      'real',
      'float8',
      'numeric',
      'numeric(9,2)',
      'numeric(65,2)',
      'numeric(70,2)',
      'price',
      'float8[]',
      'date',
      'timestamp',
      'timestamp(3)',
      'timestamptz',
      'timestamptz(6)',
    ];
    const numbers = ['NaN', 'Infinity', '-Infinity', '1.5', '1.7976931348621161e308'];
    const times = [
      'infinity',
      '-infinity',
      '0001-01-01',
      '0001-12-31 BC',
      '10000-01-01',
      '9999-12-31 23:59:59.999997',
      '9999-12-31 23:59:59.999998',
    ];
    const create = `CREATE DOMAIN public.price AS numeric(5,1); CREATE TABLE public.odd (id serial PRIMARY KEY,
      ${types.map((type, place) => `c${String(place)} ${type.replace('price', 'public.price')}`).join(', ')})`;
    const one = await importOf('odd', create);
    await run(node.address, create);
    const expected: Record<string, unknown> = {};
    for (const [place, type] of types.entries()) {
      let refused = 0;
      for (const value of /date|time/u.test(type) ? times : numbers) {
        const insert = `INSERT INTO public.odd (c${String(place)}) VALUES ('${type.endsWith(']') ? `{${value}}` : value}')`;
        const fails = (running: Promise<unknown>) =>
          running.then(
            () => false,
            () => true,
          );
        if (!(await fails(source.query(insert, 'odd'))) && (await fails(run(node.address, insert))))
          refused += 1;
      }
      if (refused > 0)
        expected[`column public.odd.c${String(place)}`] = has(
          new RegExp(`^${String(refused)} rows? cannot be stored, such as \\(id\\) = \\(\\d+\\) with `, 'u'),
        );
    }
    expect(Object.keys(expected)).toHaveLength(7);
    await source.query(
      "CREATE TABLE large (body bytea); INSERT INTO large VALUES (repeat('x', 34000000)::bytea), ('small')",
      'odd',
    );
    expect(texts(errorsOf(await one.check()))).toEqual({
      ...expected,
      'table public.large': has(/^1 row .* ctid = \(0,1\) with 65 MB.*max_allowed_packet/u),
    });
    await run(node.address, "INSERT INTO public.odd (id, c0, c1) VALUES (0, '-0', '-0')");
    expect(await run(node.address, 'SELECT c0::text, c1::text FROM public.odd WHERE id = 0')).toEqual([
      { c0: '-0', c1: '-0' },
    ]);
  });

  it('finds text that is no UTF-8, and rows that depend on the collation', async () => {
    const raw = await importOf(
      'raw',
      String.raw`CREATE TABLE t (x text); INSERT INTO t VALUES (convert_from('\xe4', 'SQL_ASCII'))`,
      'SQL_ASCII',
    );
    expect(texts(errorsOf(await raw.check()))).toEqual({ 'table public.t': has('0xe4') });
    await asSuperuser(
      'shop',
      "CREATE DATABASE sorted OWNER owner TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de'",
    );
    await source.query(
      `CREATE TABLE t (x text PRIMARY KEY) PARTITION BY RANGE (x); CREATE TABLE low PARTITION OF t FOR VALUES FROM ('a') TO ('m');
      CREATE TABLE u (x varchar(5) CHECK (x > 'a')); INSERT INTO t VALUES ('B'), ('b'); INSERT INTO u VALUES ('B'), ('b')`,
      'sorted',
    );
    const sorted = new DefinitionImport(node, { ...source.address, database: 'sorted' });
    const checked = await sorted.check({ locale: 'C.UTF-8' });
    expect(texts(errorsOf(checked))).toEqual({
      'table public.low': has(/^1 row .*\(B\).*bounds/u),
      'table public.u': has('u_x_check'),
    });
    expect(texts(checked.report.findings)['collation']).toContain('orders text by icu:de');
    expect(texts((await sorted.check({ locale: 'xx_YY.UTF-8' })).report.findings)).toMatchObject({
      locale: has(/invalid locale name.*--locale icu:xx-YY/u),
      'indexes on text': has('only equality'),
    });
    const kept = await sorted.check();
    expect(texts(kept.report.findings)).not.toHaveProperty('collation');
    await sorted.define(kept);
    expect(await run(sorted.address, "SELECT 'a' < 'B' AS less")).toEqual([{ less: true }]);
  });

  it('finds what only a newer PostgreSQL has', async () => {
    const installation = (await unpackedNewerPostgres()) ?? expect.fail('there is no newer PostgreSQL');
    const other = await startSourceServer(await scratchDirectory(), { installation });
    onTestFinished(() => other.stop());
    await other.query(`CREATE TABLE keyless (n int, twice int GENERATED ALWAYS AS (n * 2));
      CREATE TABLE keyed (n int PRIMARY KEY, twice int GENERATED ALWAYS AS (n * 2), wait interval, id uuid DEFAULT uuidv7());
      INSERT INTO keyed (n, wait) VALUES (1, 'infinity'); CREATE ROLE helper; GRANT MAINTAIN ON keyed TO helper;
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO helper`);
    const checked = await new DefinitionImport(node, other.address).check();
    expect(texts(errorsOf(checked))).toEqual({
      'table public.keyless': has('virtual column twice'),
      'column public.keyed.wait': has('infinite intervals'),
      'table public.keyed': has('uuidv7'),
    });
    expect(texts(checked.report.findings)).toMatchObject({
      'privilege MAINTAIN': has('keyed'),
      'default privileges on large objects': has('owner'),
      memberships: has('owner in helper'),
    });
  });
});

describe('the check with choices of the user', { timeout: 480_000 }, () => {
  it('names what the cluster would not get, and imports the rest when the user leaves it out', async () => {
    const one = await importOf(
      'special',
      `
      CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
      CREATE TABLE good (id int PRIMARY KEY, name text COLLATE caseless, place point); CREATE INDEX ON good USING gist (place);
      CREATE TABLE bad (id int, what regclass) PARTITION BY LIST (id); CREATE TABLE bad_1 PARTITION OF bad DEFAULT; CREATE VIEW on_bad AS TABLE bad_1;
      CREATE UNLOGGED TABLE cache (id serial); SELECT lo_create(0); CREATE PUBLICATION mine;
      CREATE VIEW sample AS SELECT * FROM good TABLESAMPLE system (1); CREATE VIEW versions AS SELECT cmin::text AS version FROM good;
      CREATE FUNCTION old() RETURNS void LANGUAGE sql AS 'DELETE FROM good WHERE ctid IS NULL';
      CREATE FUNCTION watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'`,
    );
    await asSuperuser(
      'special',
      `CREATE FOREIGN DATA WRAPPER far; CREATE SERVER there FOREIGN DATA WRAPPER far;
      CREATE FOREIGN TABLE public.remote (id int) SERVER there; CREATE OPERATOR FAMILY public.own USING btree;
      CREATE EVENT TRIGGER watch ON sql_drop EXECUTE FUNCTION public.watch(); ALTER DATABASE special SET temp_tablespaces = ''`,
    );
    const checked = await one.check();
    const obstacles = texts(errorsOf(checked));
    expect(obstacles).toEqual({
      'table public.bad_1': has(/regclass.*view public\.on_bad.*--leave-out 'table public\.bad_1'/u),
      'view public.sample': has('TABLESAMPLE'),
      'rows of table public.cache': has('SET LOGGED'),
      'foreign-data wrapper far': has('server there, foreign table public.remote'),
      'operator family public.own USING btree': has('--leave-out'),
    });
    expect(texts(checked.report.findings)).toMatchObject({
      'index public.good_place_idx': has('makes no query faster'),
      'view public.versions': has('Its query fails'),
      'functions that use system columns': has('public.old()'),
      'publication mine': has('left out'),
      'event trigger watch': has('left out'),
      'setting temp_tablespaces of the database': has('left out'),
    });
    expect(
      texts(errorsOf(await one.check({ leaveOut: ['bad', 'collation public.caseless'] }))),
    ).toMatchObject({
      bad: has("Did you mean 'table public.bad'"),
      'collation public.caseless': has('table public.good cannot exist'),
    });
    const accepted = await one.check({
      leaveOut: Object.keys(obstacles).map((name) => name.replace('bad_1', 'bad')),
    });
    await one.define(accepted);
    expect(accepted.plan?.tables.map(({ name }) => name)).toEqual(['good']);
    expect(
      await run(
        one.address,
        "SELECT string_agg(relname, ' ' ORDER BY relname) AS names FROM pg_class WHERE relnamespace = 'public'::regnamespace",
      ),
    ).toEqual([{ names: 'cache cache_id_seq good good_pkey good_place_idx versions' }]);
    expect(await run(one.address, "SELECT 'a' = 'A' COLLATE public.caseless AS equal")).toEqual([
      { equal: true },
    ]);
  });

  it('finds generated columns that another version or locale computes differently', async () => {
    const installation = (await unpackedNewerPostgres()) ?? source.installation;
    const newer = await startSourceServer(await scratchDirectory(), { installation });
    onTestFinished(() => newer.stop());
    await newer.query("CREATE DATABASE words TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de'");
    await newer.query(
      `CREATE TABLE page (body text, stems tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED,
         words tsvector GENERATED ALWAYS AS (to_tsvector('simple', body)) STORED, loud text GENERATED ALWAYS AS (upper(body)) STORED);
       INSERT INTO page SELECT 'cats' FROM generate_series(1, 1200); INSERT INTO page VALUES (NULL), ('added'), ('straße')`,
      'words',
    );
    const checked = await new DefinitionImport(node, { ...newer.address, database: 'words' }).check({
      locale: 'C.UTF-8',
    });
    const [stem] = await run(node.address, "SELECT to_tsvector('english', 'added')::text AS text");
    expect(texts(errorsOf(checked))).toEqual({
      'column public.page.loud': has('STRASSE would become STRAßE'),
      ...(stem?.['text'] === "'ad':1" && { 'column public.page.stems': has("'add':1 would become 'ad':1") }),
    });
    expect(texts(checked.report.findings)).toMatchObject({
      'column public.page.words': has('later ones may not'),
      'character classes': has('upper, lower and initcap'),
    });
  });

  it('leaves the rows of all partitions out with those of their table', async () => {
    const one = await importOf(
      'rotated',
      'CREATE TABLE log (day int) PARTITION BY LIST (day); CREATE TABLE a_day PARTITION OF log DEFAULT',
    );
    expect((await one.check({ leaveOut: ['rows of table public.log'] })).plan?.tables).toEqual([]);
  });

  it('distributes and mirrors tables, and copies verifiers that it can read', async () => {
    const { source: address } = await importOf(
      'placed',
      `
      CREATE TABLE country (code text PRIMARY KEY); CREATE TABLE note (body json);
      CREATE TABLE rate (year int PRIMARY KEY) PARTITION BY LIST (year); CREATE TABLE rate_all PARTITION OF rate DEFAULT;
      CREATE TABLE "Customer" ("Id" int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, country text REFERENCES country, name text, UNIQUE ("Id", name));
      CREATE FUNCTION one() RETURNS int LANGUAGE sql AS 'SELECT 1';
      CREATE TABLE orders (customer int REFERENCES "Customer", id int DEFAULT one() CHECK (id >= one()), day date);
      CREATE INDEX ON orders (day); ALTER TABLE orders ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY FULL, ALTER day SET STATISTICS 9;
      CREATE FUNCTION idle() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER idle BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION idle(); ALTER TABLE orders ENABLE REPLICA TRIGGER idle;
      CREATE ROLE clerk LOGIN PASSWORD 'Clerk-test-1'; GRANT SELECT ON orders TO clerk`,
    );
    const one = new DefinitionImport(node, {
      ...address,
      user: source.superuser.user,
      password: source.superuser.password,
    });
    expect(texts(errorsOf(await one.check({ distribute: [{ table: 'note', by: ['body'] }] })))).toEqual({
      'table public.note': has('json'),
    });
    const distribute = [
      { table: '"Customer"', by: ['Id'] },
      { table: 'public.orders', by: ['customer'] },
    ];
    const checked = await one.check({ distribute, mirror: ['country', 'rate'] });
    await one.define(checked);
    expect(
      checked.report.findings.filter(
        ({ severity, topic }) => severity === 'warning' && topic === 'definition',
      ),
    ).toMatchObject([{ object: 'checks that depend on more than the row' }]);
    expect(
      await run(
        one.address,
        `SELECT count(*) FILTER (WHERE relispartition) AS parts, count(*) FILTER (WHERE ftoptions::text ~ 'all}|all,|mirror') AS mirrored
      FROM pg_foreign_table JOIN pg_class ON oid = ftrelid WHERE relnamespace = 'public'::regnamespace`,
      ),
    ).toEqual([{ parts: 33, mirrored: 2 }]);
    expect(
      await run(one.address, "SELECT DISTINCT tgenabled::text FROM pg_trigger WHERE tgname = 'idle'"),
    ).toEqual([{ tgenabled: 'R' }]);
    expect(await run({ ...one.address, user: 'clerk', password: 'Clerk-test-1' }, 'TABLE orders')).toEqual(
      [],
    );
    expect(await run(one.address, `SELECT pg_get_partkeydef('public."Customer"'::regclass) AS key`)).toEqual([
      { key: 'HASH ("Id")' },
    ]);
  });
});
