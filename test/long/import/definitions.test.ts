import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  activateTarget,
  completeTarget,
  createTargetDatabase,
  defineTarget,
  undefineTarget,
} from '../../../src/features/imports/engines/postgres/define/define-target.ts';
import { Random } from '../../chaos/support/random.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  DefinitionImport,
  dumpedDefinitions,
  otherSourceVersions,
  run,
} from '../../support/import/definition-ground.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { variedRoles, variedSchema } from '../../support/import/varied-schema.ts';
import { commonObjects } from '../../support/lifetime/column-types.ts';
import { computedIndexes } from '../../support/lifetime/indexes.ts';
import { commonTables, family, layouts, TableMaker } from '../../support/lifetime/tables.ts';
import { withoutShard } from '../../support/lifetime/twins.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let node: ComputeNode;
let source: SourceServer;

beforeAll(async () => {
  [node, source] = await Promise.all([
    startComputeNode(22_941),
    scratchDirectory().then((at) => startSourceServer(at)),
  ]);
  await run(source.superuser, variedRoles);
  for (const part of variedSchema) await source.query(part);
  await source.query(`ALTER DATABASE shop SET search_path = "Sales ö", public; ALTER DATABASE shop SET timezone = 'Asia/Tokyo';
      REVOKE TEMP ON DATABASE shop FROM PUBLIC; COMMENT ON DATABASE shop IS 'sells'`);
}, 180_000);
afterAll(() => source.stop());

/** `reference`: the database of the source server that has the same definitions. */
async function expectSameDefinitions({ address }: DefinitionImport, reference: string): Promise<void> {
  const [found, expected] = await Promise.all(
    [address, { ...source.superuser, database: reference }].map((one) =>
      dumpedDefinitions(one, source.installation),
    ),
  );
  const without = (some: readonly string[] = [], others: readonly string[] = []) =>
    some.filter((one) => !others.includes(one));
  expect(without(found, expected)).toEqual(without(expected, found));
}

const databases = async (): Promise<readonly unknown[]> =>
  (await run(node.address, 'SELECT datname FROM pg_database ORDER BY 1')).map((row) => row['datname']);

describe('the definitions of an import', { timeout: 480_000 }, () => {
  it('are removed with their roles by a cancel, which sets a database back that was there before', async () => {
    const given = new DefinitionImport(node, source.address, 'given');
    await run(node.address, 'CREATE DATABASE given');
    await run(
      given.address,
      `CREATE ROLE former; ALTER DATABASE given OWNER TO former; ALTER DATABASE given SET work_mem = '7MB';
      GRANT CREATE ON SCHEMA public TO former; CREATE EXTENSION citext SCHEMA public`,
    );
    const state = async () => [
      await databases(),
      await dumpedDefinitions(given.address, source.installation),
      await run(
        node.address,
        `SELECT datdba::regrole, datconnlimit, shobj_description(oid, 'pg_database'),
          ARRAY(SELECT one::text FROM unnest(coalesce(datacl, acldefault('d', datdba))) AS one ORDER BY 1) AS privileges,
          ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setdatabase = d.oid ORDER BY 1) AS settings,
          ARRAY(SELECT rolname FROM pg_roles ORDER BY 1) AS roles FROM pg_database d WHERE datname = 'given'`,
      ),
    ];
    const before = await state();
    const request = given.request(await given.check());
    await createTargetDatabase(request);
    await defineTarget(request);
    for (const again of [request, request]) expect(await undefineTarget(again)).toEqual([]);
    expect(await state()).toEqual(before);
  });

  it('leave all roles to another import that uses one of them', async () => {
    const addresses = await Promise.all(['first', 'second'].map((name) => source.addDatabase(name)));
    const before = await databases();
    const requests = [];
    for (const address of addresses) {
      const one = new DefinitionImport(node, address);
      requests.push(one.request(await one.check()));
    }
    for (const request of requests) await createTargetDatabase(request).then(() => defineTarget(request));
    const outcomes = [];
    for (const request of requests)
      outcomes.push([
        await undefineTarget(request),
        await run(node.address, "SELECT FROM pg_roles WHERE rolname = 'Odd reader'"),
      ]);
    expect(outcomes).toEqual([
      [[expect.stringContaining('stay in the cluster')], [{}]],
      [[], []],
    ]);
    expect(await databases()).toEqual(before);
  });

  it('keep the order of inherited columns, and a check that old rows violate', async () => {
    const address = await source.addDatabase('aged');
    await source.query(
      `CREATE TABLE parent (id int DEFAULT 3, due date CHECK (due >= current_date)); CREATE TABLE child (own text) INHERITS (parent);
      ALTER TABLE parent ADD late int; CREATE TABLE nightly (id int PRIMARY KEY)`,
      'aged',
    );
    const one = new DefinitionImport(node, address);
    const request = one.request(await one.check({ leaveOut: ['table public.nightly'] }));
    await source.query(
      'DROP TABLE nightly; CREATE TABLE nightly (id int UNIQUE); CREATE INDEX ON nightly (id)',
      'aged',
    );
    await createTargetDatabase(request);
    await defineTarget(request);
    await run(
      one.address,
      "SET session_replication_role = replica; INSERT INTO public.child (due) VALUES ('2001-01-01')",
    );
    expect(await activateTarget(request)).toEqual([expect.stringContaining('stays NOT VALID')]);
    expect(await run(one.address, 'SELECT child::text FROM public.child')).toEqual([
      { child: '(3,2001-01-01,,)' },
    ]);
    expect(Object.keys((await run(one.address, 'TABLE public.child'))[0] ?? {})).toEqual([
      'id',
      'due',
      'own',
      'late',
    ]);
    await expect(run(one.address, "INSERT INTO public.child (due) VALUES ('2001-01-01')")).rejects.toThrow(
      'parent_due_check',
    );
    await run(node.address, 'DROP DATABASE aged WITH (FORCE)');
    await undefineTarget(request);
  });

  it('equal those of the source, although their creation is interrupted again and again', async () => {
    await run(node.address, "CREATE ROLE admin LOGIN CREATEROLE PASSWORD 'Admin-test-1'");
    const one = new DefinitionImport(node, source.address);
    const checked = await one.check();
    const request = { ...one.request(checked), administrator: 'admin' };
    let attempts = 0;
    for (let isDone = false; !isDone; attempts += 1) {
      const stop = new AbortController();
      let steps = 0;
      const onProgress = (): void => {
        steps += 1;
        if (steps === 20) setTimeout(() => stop.abort(), attempts * 3);
      };
      await createTargetDatabase(request);
      isDone = await defineTarget({ ...request, signal: stop.signal, onProgress }).then(
        () => true,
        (error: unknown) => (stop.signal.aborted ? false : Promise.reject(error)),
      );
    }
    expect(attempts).toBeGreaterThan(2);

    await run(
      one.address,
      `SET session_replication_role = replica; SET search_path = public; INSERT INTO booking VALUES (1);
      INSERT INTO staff VALUES (1, 'a'); INSERT INTO line VALUES (NULL, NULL, ''); INSERT INTO customer (mail, part) VALUES ('A', 200)`,
    );
    const owner = { ...one.address, user: 'owner', password: source.address.password };
    expect(await run(owner, 'TABLE log')).toEqual([]);
    await expect(run(owner, 'INSERT INTO booking VALUES (2)')).rejects.toThrow('"staffed"');
    for (const step of [completeTarget, completeTarget, activateTarget, activateTarget])
      expect(await step(request)).toEqual([]);
    await expectSameDefinitions(one, 'shop');

    expect(
      await run(
        owner,
        "SELECT sum::int, current_setting('TimeZone') AS zone, current_setting('search_path') AS path FROM a_total",
      ),
    ).toEqual([{ sum: 1, zone: 'Asia/Tokyo', path: '"Sales ö", public' }]);
    await expect(run(owner, 'TABLE never')).rejects.toThrow('has not been populated');
    const roles = `SELECT rolname, rolinherit, rolcanlogin, rolconnlimit, rolvaliduntil, rolconfig, shobj_description(r.oid, 'pg_authid'),
        ARRAY(SELECT roleid::regrole || ' ' || admin_option FROM pg_auth_members WHERE member = r.oid ORDER BY 1)
      FROM pg_roles r WHERE rolname IN ('writers', 'keeper', 'Odd reader', 'owner') ORDER BY 1`;
    const database =
      "SELECT datdba::regrole, ARRAY(SELECT unnest(datacl)::text ORDER BY 1), shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = 'shop'";
    for (const query of [roles, database])
      expect(await run(one.address, query)).toEqual(await run(source.superuser, query));
    expect(await run(one.address, "SELECT FROM pg_roles WHERE rolname = 'rdsadmin'")).toEqual([]);
    expect(checked.report.findings.find(({ object }) => object === 'passwords')?.problem).toMatch(
      /: Odd reader\.$/u,
    );
    await run(
      { ...node.address, user: 'admin', password: 'Admin-test-1' },
      `ALTER ROLE "Odd reader" PASSWORD 'New-test-1'`,
    );
    await run({ ...one.address, user: 'Odd reader', password: 'New-test-1' }, 'SELECT 1');
  });

  it('are read from other versions of PostgreSQL', async () => {
    const versions = await otherSourceVersions();
    expect(versions).not.toEqual([]);
    for (const [place, installation] of versions.entries()) {
      const other = await startSourceServer(await scratchDirectory(), { installation });
      onTestFinished(() => other.stop());
      // As since PostgreSQL 15.
      await run(
        other.superuser,
        `${variedRoles}; ALTER SCHEMA public OWNER TO owner; REVOKE CREATE ON SCHEMA public FROM PUBLIC`,
      );
      await run(source.superuser, 'ALTER SCHEMA public OWNER TO owner');
      for (const part of variedSchema) await other.query(part);
      const one = new DefinitionImport(node, other.address, `version_${String(place)}`);
      await one.define(await one.check());
      await expectSameDefinitions(one, 'shop');
    }
  });

  it('equal the generated ones of the lifetime test', async () => {
    const address = await source.addDatabase('generated');
    const maker = new TableMaker(new Random(7));
    const plain = (text: string) => source.query(withoutShard(text), 'generated');
    for (const text of [...commonObjects, ...commonTables, ...family(1)]) await plain(text);
    const tables = [...layouts, ...layouts].map((layout) => ({ layout, table: maker.table(5) }));
    for (const [place, { layout, table }] of tables.entries()) {
      for (const text of [...maker.create(table, layout, [1]), ...computedIndexes(table)]) await plain(text);
      const parents = tables
        .slice(0, place)
        .filter((other) => other.table.isReferable)
        .slice(-1);
      const additions = maker
        .additions(table)
        .filter((text, at) => at % 6 === place % 6 && !text.includes('USING hash'));
      // PostgreSQL refuses some of them, such as an index on a column of type json.
      for (const text of [...additions, ...parents.map((parent) => maker.foreignKey(table, parent.table))])
        await plain(text).catch(() => undefined);
    }
    const one = new DefinitionImport(node, address);
    await one.define(await one.check());
    await expectSameDefinitions(one, 'generated');
  });

  const files = (process.env['KLUSTER_TEST_SCHEMAS'] ?? '').split(':').filter((file) => file !== '');
  for (const [place, file] of files.entries()) {
    it(`equal those of the application in ${file}`, async () => {
      const address = await source.addDatabase(`application_${String(place)}`);
      await source.query(await readFile(file, 'utf8'), address.database);
      const one = new DefinitionImport(node, address);
      await one.define(await one.check());
      await expectSameDefinitions(one, address.database);
    });
  }
});
