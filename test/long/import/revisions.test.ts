import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { changedDefinitions } from '../../../src/features/imports/engines/postgres/definitions/fingerprint.ts';
import { withSource } from '../../../src/features/imports/engines/postgres/source-connection.ts';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { run } from '../../support/import/definition-ground.ts';
import { firstFingerprint } from '../../support/import/first-fingerprint.ts';
import { isOutdated, RevisedImport } from '../../support/import/revised-import.ts';
import { migratedSchema, migrateSource } from '../../support/import/source-migration.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { variedRoles, variedSchema } from '../../support/import/varied-schema.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** DDL on the source, without a manager. No operation runs meanwhile, so the cluster gets it with a lag. */

const timeout = 480_000;
let node: ComputeNode;
let source: SourceServer;

beforeAll(async () => {
  [node, source] = await Promise.all([
    startComputeNode(22_947),
    scratchDirectory().then((at) => startSourceServer(at)),
  ]);
  await run(source.superuser, variedRoles);
}, 180_000);
afterAll(() => source.stop());

const define = (database: string, ...schema: readonly string[]) =>
  RevisedImport.define({ node, source }, database, ...schema);

/** Gives the import the fingerprint that an earlier build would have stored. */
async function asOfEarlierBuild(one: RevisedImport): Promise<void> {
  const { request } = one;
  const fingerprint = await withSource(request.source, request.signal, firstFingerprint);
  one.request = { ...request, plan: { ...request.plan, fingerprint } };
}

describe('a revision of an import', { timeout }, () => {
  it('copies only rewritten tables again, although it is interrupted again and again', async () => {
    const one = await define('usual', migratedSchema);
    await one.work();
    await migrateSource(one.request.source);
    expect(await one.revise()).toEqual(['badge']);
    for (let ms = 100, isDone = false; !isDone; ms *= 1.15) {
      const end = performance.now() + ms;
      isDone = (await one.work(() => performance.now() > end)).comparison?.isDone === true;
    }
    expect(await one.follows('ALTER TABLE member ALTER name TYPE text USING upper(name)')).toEqual([
      'member',
    ]);
    await one.expectEqual();
  });

  it('gives added columns the values that old rows have, whatever the default is now', async () => {
    const one = await define(
      'columns',
      migratedSchema,
      `CREATE TABLE note AS SELECT n % 1500 AS n FROM generate_series(1, 3000) n; CREATE TABLE draft (own int) INHERITS (note);
       INSERT INTO draft VALUES (1, 1); CREATE DOMAIN seven AS int DEFAULT 7`,
    );
    await one.work();
    expect(
      await one.follows(
        'DELETE FROM note WHERE n = 5; UPDATE note SET n = -6 WHERE n = 6; UPDATE visit SET member = 1 WHERE id < 5',
        String.raw`ALTER TABLE note ADD a text NOT NULL DEFAULT 'it''s \', ADD b jsonb DEFAULT '{}', ADD c seven, ADD d money DEFAULT 1.5`,
        'ALTER TABLE note ALTER a DROP DEFAULT; DELETE FROM note WHERE n = 7; UPDATE note SET b = NULL WHERE n = 8',
        'ALTER TABLE note ADD e int; ALTER TABLE note ALTER e SET DEFAULT 4',
        'ALTER TABLE visit ADD at timestamptz DEFAULT now(), ADD seen bool; UPDATE visit SET member = 2 WHERE id = 9',
        'UPDATE visit SET seen = true',
        'ALTER TABLE visit ALTER seen SET NOT NULL, ADD CHECK (seen)',
      ),
    ).toEqual([]);
    expect(
      await one.follows(
        'ALTER TABLE badge ADD x int; UPDATE badge SET x = 1',
        'ALTER TABLE badge DROP x; ALTER TABLE badge ADD x int',
        'ALTER TABLE member ADD y int DEFAULT 2; ALTER TABLE member ALTER y DROP DEFAULT',
        'VACUUM FULL member',
        'ALTER TABLE visit ADD z serial',
        'DROP TABLE draft',
      ),
    ).toEqual(['badge', 'draft', 'member', 'visit_1']);
    await one.expectEqual();
  });

  it('follows partitions, and tables that are built in several steps', async () => {
    const one = await define('parts', migratedSchema);
    await one.work();
    expect(
      await one.follows(
        'CREATE TABLE rest PARTITION OF visit DEFAULT; INSERT INTO visit (month) VALUES (3), (4)',
        'CREATE TABLE loaded (LIKE visit); INSERT INTO loaded VALUES (900, 5, 1); CREATE TABLE bare AS SELECT 1 AS id, 1 AS member',
        'CREATE TABLE stay (visit int, month int, FOREIGN KEY (visit, month) REFERENCES visit); INSERT INTO stay VALUES (1, 1)',
        'CREATE UNIQUE INDEX once ON visit (member, id, month)',
      ),
    ).toEqual([]);
    expect(
      await one.follows(
        'DELETE FROM rest WHERE month = 3',
        'CREATE TABLE visit_3 PARTITION OF visit FOR VALUES IN (3); INSERT INTO visit (month) VALUES (3)',
        'ALTER INDEX visit_3_member_idx RENAME TO own_name; ALTER TABLE visit ATTACH PARTITION loaded FOR VALUES IN (5)',
        'ALTER TABLE bare ADD PRIMARY KEY (id), ADD FOREIGN KEY (member) REFERENCES member',
        "GRANT SELECT ON stay TO writers; COMMENT ON TABLE stay IS 'new'",
      ),
    ).toEqual(['bare', 'loaded']);
    expect(
      await one.follows(
        'DELETE FROM stay',
        'ALTER TABLE visit DETACH PARTITION visit_1; DROP TABLE visit_1; DROP INDEX once',
        'ALTER TABLE visit DETACH PARTITION loaded; ALTER TABLE bare RENAME TO clad',
      ),
    ).toEqual(['bare', 'loaded', 'visit_1']);
    await one.expectEqual();
  });

  it('follows changes of every kind of object', async () => {
    const one = await define(
      'varied',
      ...variedSchema,
      `INSERT INTO customer (mail) VALUES ('a'); INSERT INTO "Sales ö"."Order" (customer, day) VALUES (10, '2019-01-01'), (10, '2022-01-01')`,
    );
    await one.work();
    await one.revise('REINDEX TABLE CONCURRENTLY old_orders', 'TRUNCATE log');
    const { early, late } = one.request.plan.revision ?? expect.fail();
    expect([...early.list, ...late.list].flatMap(({ statements }) => statements)).toEqual([]);
    await one.work();
    expect(
      await one.follows(
        `CREATE TABLE next_orders PARTITION OF "Sales ö"."Order" FOR VALUES FROM ('2020-01-01') TO ('2021-01-01')`,
        'ALTER TABLE "Sales ö"."Order" ADD rush bool DEFAULT false; ALTER TABLE customer ADD mood state, DISABLE ROW LEVEL SECURITY',
        'REVOKE UPDATE (name) ON customer FROM writers; REVOKE SELECT ON customer FROM PUBLIC; GRANT UPDATE ON mails TO owner',
        'ALTER TABLE staff ENABLE TRIGGER off; ALTER TABLE customer DROP CONSTRAINT mailed',
        'ALTER FUNCTION note COST 7; ALTER FUNCTION glue(text, text) COST 7; ALTER FUNCTION glue(int) COST 7; DROP STATISTICS order_pairs',
        'ALTER TABLE line VALIDATE CONSTRAINT named; DROP RULE noted ON booking; COMMENT ON TABLE customer IS NULL',
      ),
    ).toEqual([]);
    expect(
      await one.follows("ALTER TYPE state ADD VALUE 'last'", 'ALTER TABLE event RENAME what TO which'),
    ).not.toContain('line');
    await one.expectEqual();
  });

  it('loses no row of a transaction that was open when its table was published', async () => {
    const one = await define('open', migratedSchema);
    await one.work();
    await one.revise('CREATE TABLE fresh (id int PRIMARY KEY)');
    await withSource(one.request.source, one.request.signal, async (writer) => {
      await writer.query('BEGIN; INSERT INTO public.fresh VALUES (1)');
      await Promise.all([one.work(), sleep(5000).then(() => writer.query('COMMIT'))]);
    });
    await one.expectEqual();
  });

  it('is overtaken by further DDL', async () => {
    const one = await define('overtaken', migratedSchema);
    await one.work();
    await one.revise(
      'CREATE UNIQUE INDEX brief ON member (name); CREATE INDEX lasting ON visit (month); ALTER TABLE visit ALTER member SET NOT NULL',
    );
    await one.onSource(
      "DROP INDEX brief; UPDATE member SET name = 'same'",
      'ALTER TABLE badge ADD more int; UPDATE badge SET more = 1',
    );
    await one.work(isOutdated);
    expect(await one.follows()).toEqual([]);
    await one.follows(
      'ALTER TABLE member ADD typo int; UPDATE member SET typo = id',
      'ALTER TABLE member RENAME typo TO rank',
    );
    await one.expectEqual();
  });

  it('waits for the table that is being copied, and keeps a table writable that has lost its key', async () => {
    const one = await define(
      'waiting',
      migratedSchema,
      'CREATE TABLE a_first AS SELECT n, repeat(md5(n::text), 30) AS body FROM generate_series(1, 1200) n',
    );
    let changing: Promise<void> | undefined;
    const { rows } = await one.work((facts) => {
      if ((facts.rows ?? 0) > 0)
        changing ??= one.onSource(
          'ALTER TABLE badge DROP CONSTRAINT badge_pkey; DROP TABLE visit; ALTER TABLE member ADD n int; UPDATE member SET n = id',
        );
      return isOutdated(facts);
    }, 100_000);
    await changing;
    expect(rows).toBeGreaterThanOrEqual(1200);
    expect(await one.follows('UPDATE badge SET id = 1')).toEqual(['badge', 'visit_1']);
    await one.expectEqual();
  });

  it('is refused for what cannot be followed', async () => {
    const one = await define('refused', 'CREATE TABLE item (id int)');
    await run({ ...source.superuser, database: 'refused' }, 'CREATE TABLE public.alien (id int)');
    await expect(
      one.revise("CREATE UNLOGGED TABLE cache (id int); ALTER DATABASE refused SET work_mem = '9MB'"),
    ).rejects.toThrow(
      /public\.cache \(The table is unlogged.*not the owner of public\.alien.*settings of the database/u,
    );
  });
});

describe('small changes of definitions', { timeout }, () => {
  const schema = `
    CREATE DOMAIN tags AS text[]; CREATE TYPE point2 AS (x int, y int); CREATE DOMAIN spot AS point2; CREATE SEQUENCE free;
    CREATE TABLE tagged (id int PRIMARY KEY, tags tags); INSERT INTO tagged VALUES (1, '{a}');
    CREATE TABLE pair (a int, b int, c int, word text, other text, during tsrange, PRIMARY KEY (a, b),
      CONSTRAINT apart EXCLUDE USING gist (during WITH &&), CONSTRAINT low CHECK (a < 9),
      CONSTRAINT own FOREIGN KEY (a, c) REFERENCES pair ON DELETE SET NULL);
    INSERT INTO pair VALUES (1, 1, 1, 'a'); CREATE UNIQUE INDEX once ON pair (word); CREATE INDEX sorted ON pair (other);
    CREATE INDEX packed ON pair (c); CREATE AGGREGATE total(int) (sfunc = int4pl, stype = int, initcond = '0');
    CREATE TABLE tree (n int) PARTITION BY LIST (n); CREATE TABLE leaf PARTITION OF tree DEFAULT; CREATE INDEX below ON leaf (n);
    CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'; COMMENT ON FUNCTION pass IS 'old';
    CREATE TRIGGER passing AFTER INSERT ON pair FOR EACH ROW EXECUTE FUNCTION pass(); CREATE POLICY every ON pair USING (true)`;

  /** Only a change of the fingerprint causes a revision. */
  async function followsByItself(one: RevisedImport, statement: string): Promise<readonly string[]> {
    await one.onSource(statement);
    const check = withSource(one.request.source, one.request.signal, (session) =>
      changedDefinitions(session, one.request.plan.fingerprint),
    );
    expect.soft(await check, statement).not.toEqual([]);
    return one.follows();
  }

  it('arrive in the cluster', async () => {
    const one = await define('small', schema);
    await one.work();
    expect(await followsByItself(one, "ALTER DOMAIN tags SET DEFAULT '{}'")).toEqual(['tagged']);
    for (const statement of [
      'ALTER DOMAIN spot SET NOT NULL; GRANT USAGE ON TYPE point2 TO writers',
      `DROP INDEX once, sorted; CREATE UNIQUE INDEX once ON pair (word) NULLS NOT DISTINCT;
       CREATE INDEX sorted ON pair (other COLLATE "C"); ALTER INDEX packed SET (fillfactor = 50)`,
      `ALTER TABLE pair DROP CONSTRAINT own, ADD CONSTRAINT own FOREIGN KEY (a, c) REFERENCES pair ON DELETE SET NULL (c),
         DROP CONSTRAINT apart, ADD CONSTRAINT apart EXCLUDE USING gist (during WITH -|-)`,
      `COMMENT ON FUNCTION pass IS NULL; COMMENT ON DOMAIN tags IS 'a'; COMMENT ON TYPE point2 IS 'b'; COMMENT ON INDEX once IS 'c';
       COMMENT ON INDEX pair_pkey IS 'd'; COMMENT ON CONSTRAINT low ON pair IS 'e'; COMMENT ON CONSTRAINT own ON pair IS 'f';
       COMMENT ON TRIGGER passing ON pair IS 'g'; COMMENT ON POLICY every ON pair IS 'h'; COMMENT ON SCHEMA public IS 'i'`,
      "ALTER SEQUENCE free OWNED BY pair.a; CREATE OR REPLACE AGGREGATE total(int) (sfunc = int4pl, stype = int, initcond = '1')",
      'ALTER SEQUENCE free OWNED BY tagged.id; CREATE INDEX above ON ONLY tree (n)',
      'ALTER SEQUENCE free OWNED BY NONE; ALTER INDEX above ATTACH PARTITION below',
    ])
      expect(await followsByItself(one, statement), statement).toEqual([]);
    await one.expectEqual();
  });

  it('stop the import if they concern a role or the database, until they are taken back', async () => {
    await run(source.superuser, 'CREATE ROLE limited');
    const one = await define('limits', 'CREATE TABLE item (id int); GRANT SELECT ON item TO limited');
    for (const [statement, back, name] of [
      ['ALTER ROLE limited CONNECTION LIMIT 3', 'ALTER ROLE limited CONNECTION LIMIT -1', 'role limited'],
      [
        "ALTER ROLE limited VALID UNTIL '2098-01-01'",
        "ALTER ROLE limited VALID UNTIL 'infinity'",
        'role limited',
      ],
      ["COMMENT ON DATABASE limits IS 'new'", 'COMMENT ON DATABASE limits IS NULL', 'the database'],
    ] as const) {
      await run(source.superuser, statement);
      await expect(one.revise()).rejects.toThrow(`cannot follow this DDL on the source: ${name} (changed)`);
      await run(source.superuser, back);
      expect(await one.revise()).toEqual([]);
    }
  });

  it('that an earlier build has missed arrive with the next revision', async () => {
    const one = await define('updated', schema, 'CREATE EXTENSION citext; GRANT SELECT ON pair TO writers');
    await asOfEarlierBuild(one);
    await one.onSource("ALTER DOMAIN spot SET NOT NULL; COMMENT ON INDEX once IS 'missed'");
    await one.work();
    expect(await followsByItself(one, 'CREATE INDEX later ON pair (b)')).toEqual([]);
    expect(await followsByItself(one, "COMMENT ON INDEX later IS 'noticed'")).toEqual([]);
    await one.expectEqual();
  });

  it('are not mistaken for statements that an earlier build has written in another way', async () => {
    const defaults = 'ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO writers';
    const one = await define('reworded', 'CREATE TABLE item (id int)', defaults);
    await asOfEarlierBuild(one);
    const entry = one.request.plan.inventory?.find(({ name }) => name.startsWith('default acl'));
    (entry ?? expect.fail('the plan has no default privileges')).digest = 'other';
    expect(await followsByItself(one, 'CREATE INDEX ON item (id)')).toEqual([]);
    await one.expectEqual();
  });

  it('stop an import of an earlier build where that build would have stopped it', async () => {
    await run(source.superuser, 'CREATE ROLE promoted');
    const one = await define('stopped', 'CREATE TABLE item (id int); GRANT SELECT ON item TO promoted');
    await asOfEarlierBuild(one);
    await run(source.superuser, 'ALTER ROLE promoted LOGIN');
    await expect(one.revise()).rejects.toThrow(/on the source: role promoted \(changed\)$/u);
  });
});
