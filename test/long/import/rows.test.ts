import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { errorText, userValuesOf } from '../../../src/base/core/errors/kluster-error.ts';
import { withValues } from '../../../src/base/core/user-values.ts';
import { startComputeEngines, type ComputeEngines } from '../../support/compute-engines.ts';
import { ImportedRows } from '../../support/import/imported-rows.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { reservePort } from '../../support/run/reserved-port.ts';
import { scratchDirectory } from '../../support/scratch.ts';

let source: SourceServer;
let engines: ComputeEngines;

beforeAll(async () => {
  // Settings that change the text of values.
  const parameters = [
    'DateStyle=German',
    'IntervalStyle=sql_standard',
    'extra_float_digits=-3',
    'bytea_output=escape',
    'TimeZone=Asia/Kolkata',
  ];
  source = await startSourceServer(await scratchDirectory(), { hasTls: true, parameters });
  engines = await startComputeEngines(await scratchDirectory(), (await reservePort('127.0.0.1')).port);
});

afterAll(async () => {
  await source.stop();
  await engines.stop();
});

const create = (definitions: Parameters<typeof ImportedRows.create>[2]): Promise<ImportedRows> =>
  ImportedRows.create(source, engines.address, definitions);

/** Does not fit into a row, also when compressed. */
const large = (seed: string): string =>
  `(SELECT string_agg(md5(n || '${seed}'), '') FROM generate_series(1, 400) AS n)`;

/**
 * Applies the changes twice: each in a round of its own, and after a reset all in one round, in which they are merged.
 * @param before its rows are copied the first time
 */
async function expectFollowed(rows: ImportedRows, before: string, changes: readonly string[], reset: string) {
  await rows.onSource(before);
  const first = rows.start();
  await first.catchUp();
  await rows.expectEqual();
  for (const change of changes) {
    await rows.onSource(change);
    await first.catchUp();
    await rows.expectEqual();
  }
  await rows.onSource(reset, before);
  await first.catchUp();
  await first.stop();
  await rows.onSource(...changes);
  const second = rows.start({ comparison: 1 });
  await second.reaches('the comparison', ({ comparison }) => comparison?.isDone === true);
  await rows.expectEqual();
}

describe('the rows of an import', () => {
  test('keep their values', async () => {
    const columns = `t text, b bytea, f float8, r real, n numeric, d date, s timestamptz, i interval, j json, p point,
      m money, a text[], e mood, x xml, c char(4), o bool, g int8range`;
    const rows = await create({
      tables: `CREATE TYPE mood AS ENUM ('sad', 'fine'); CREATE TABLE keyed (id int PRIMARY KEY, ${columns});
        CREATE TABLE "Key""less" (id int, ${columns}); CREATE TABLE odd ("__proto__" text PRIMARY KEY, "a b" int)`,
    });
    const values = (id: number): string => String.raw`
      (${String(id)}, E'\uFEFFa\tb\nc\r\\N \\. 😀', '\x00ff5c', 0.1::float8 + 0.2, 1.2345678, 1.50, '2024-02-03', '2024-02-03 04:05:06.789+01',
       '-1 year 2 days -3 hours', '{"a":  1, "a": 2}', '(1.1,2.2)', 1234.56, '{NULL,"NULL","a\"b"}', 'fine', 'a<b/>', 'ab', true, '[1,9007199254740993)'),
      (${String(id + 1)}, '', '', '1e-300', 0, 'NaN', NULL, 'infinity', NULL, 'null', NULL, -0.01, '{}', NULL, NULL, '', NULL, 'empty')`;
    const both = (text: string): string =>
      ['keyed', '"Key""less"'].map((table) => text.replace('%', table)).join('; ');
    await expectFollowed(
      rows,
      `${both(`INSERT INTO % VALUES ${values(1)}`)}; INSERT INTO odd VALUES ('x', 1)`,
      [
        both(`INSERT INTO % VALUES ${values(3)}`),
        both('UPDATE % SET id = id + 10'),
        both('DELETE FROM % WHERE id IN (11, 14)'),
        'UPDATE odd SET "a b" = 2',
      ],
      `${both('DELETE FROM %')}; DELETE FROM odd`,
    );
  });

  test('follow changed keys, swapped unique values and large values that stay', async () => {
    const rows = await create({
      tables: `CREATE TABLE doc (id int PRIMARY KEY, place int UNIQUE, body text, serial int GENERATED ALWAYS AS IDENTITY,
          twice int GENERATED ALWAYS AS (place * 2) STORED);
        CREATE TABLE pair (a int, b text, body text, n int, PRIMARY KEY (b, a));
        CREATE TABLE listed (id int[] PRIMARY KEY, n int);
        CREATE TABLE indexed (id int PRIMARY KEY, code text NOT NULL, n int); CREATE UNIQUE INDEX by_code ON indexed (code)`,
      placement: [
        'ALTER TABLE doc SET (distribute_by = place, partitions = 3)',
        'ALTER TABLE pair SET (distribute_by = a, partitions = 4)',
        'ALTER TABLE indexed SET (shard = all)',
      ],
    });
    await rows.onSource(
      'ALTER TABLE indexed REPLICA IDENTITY USING INDEX by_code',
      'ALTER TABLE listed REPLICA IDENTITY NOTHING',
    );
    await expectFollowed(
      rows,
      `INSERT INTO doc SELECT n, n, ${large('doc')} || n FROM generate_series(1, 6) AS n;
       INSERT INTO pair SELECT n, 'b', ${large('pair')}, n FROM generate_series(1, 250) AS n;
       INSERT INTO listed VALUES ('{1,2}', 1), ('{}', 2); INSERT INTO indexed VALUES (1, 'a', 1), (2, 'b', 2)`,
      [
        'UPDATE doc SET place = 0 WHERE id = 1; UPDATE doc SET place = 1 WHERE id = 2; UPDATE doc SET place = 2 WHERE id = 1',
        "UPDATE doc SET id = 30 WHERE id = 3; INSERT INTO doc VALUES (3, 33, 'short')",
        'UPDATE doc SET serial = DEFAULT WHERE id = 4',
        'UPDATE doc SET id = 50 WHERE id = 5; DELETE FROM doc WHERE id = 50; UPDATE doc SET id = 5, place = 5 WHERE id = 6',
        `INSERT INTO doc VALUES (7, 7, ${large('new')}); UPDATE doc SET place = 8 WHERE id = 7`,
        'UPDATE pair SET a = a + 1000 WHERE a < 9; UPDATE pair SET n = n WHERE a = 10; DELETE FROM pair WHERE a BETWEEN 20 AND 240',
        "UPDATE listed SET n = n + 1; UPDATE listed SET id = '{3}' WHERE n = 2",
        "UPDATE indexed SET id = id + 10; UPDATE indexed SET code = 'c' WHERE code = 'a'; DELETE FROM indexed WHERE code = 'b'",
      ],
      'TRUNCATE doc, pair, listed, indexed',
    );
  });

  test('follow tables without a usable key, and leave their replica identity as it was', async () => {
    const rows = await create({
      tables: `CREATE TABLE plain (n numeric, k int, body text); CREATE TABLE spread (k int, j json); CREATE TABLE points (k int, p point);
        CREATE TABLE ranked (place int PRIMARY KEY DEFERRABLE INITIALLY DEFERRED, name text);
        CREATE TABLE computed (n int, id int GENERATED ALWAYS AS (n + 1) STORED PRIMARY KEY)`,
      placement: ['ALTER TABLE spread SET (distribute_by = k, partitions = 4)'],
    });
    const one = (table: string, condition: string): string =>
      `ctid = (SELECT ctid FROM ${table} WHERE ${condition} LIMIT 1)`;
    await expectFollowed(
      rows,
      `INSERT INTO plain VALUES (1.0, 1, NULL), (1.00, 1, NULL), (1.0, 1, NULL), (NULL, NULL, NULL), (2, 2, ${large('plain')});
       INSERT INTO spread SELECT n % 5, '{}' FROM generate_series(1, 20) AS n; INSERT INTO points VALUES (1, '(1,1)'), (1, '(1,1)');
       INSERT INTO ranked SELECT n, 'same' FROM generate_series(1, 20) AS n; INSERT INTO computed VALUES (1), (2)`,
      [
        `DELETE FROM plain WHERE ${one('plain', "n::text = '1.0'")}`,
        'UPDATE plain SET k = 3 WHERE k = 2 OR k IS NULL',
        `UPDATE spread SET k = 9 WHERE ${one('spread', 'k = 1')}; DELETE FROM spread WHERE k = 2`,
        `DELETE FROM points WHERE ${one('points', 'true')}`,
        'UPDATE ranked SET place = place + 1',
        'UPDATE computed SET n = 5 WHERE n = 1; DELETE FROM computed WHERE n = 2',
      ],
      'TRUNCATE plain, spread, points, ranked, computed',
    );
    await rows.remove();
    expect(
      await rows.onSource(`SELECT (SELECT count(*) FROM pg_class WHERE relreplident = 'f') AS tables,
        (SELECT count(*) FROM pg_publication) AS publications, (SELECT count(*) FROM pg_replication_slots) AS slots`),
    ).toEqual([{ tables: 0, publications: 0, slots: 0 }]);
  });

  test('follow partitions, inheritance and TRUNCATE', async () => {
    const rows = await create({
      tables: `CREATE TABLE event (id int, month int, note text, PRIMARY KEY (id, month)) PARTITION BY LIST (month);
        CREATE TABLE january PARTITION OF event FOR VALUES IN (1);
        CREATE TABLE february (note text, month int NOT NULL, id int NOT NULL); ALTER TABLE event ATTACH PARTITION february FOR VALUES IN (2);
        CREATE TABLE remark (id int, month int, FOREIGN KEY (id, month) REFERENCES event);
        CREATE TABLE log (n int, month int) PARTITION BY LIST (month);
        CREATE TABLE log1 PARTITION OF log FOR VALUES IN (1); CREATE TABLE log2 PARTITION OF log DEFAULT;
        CREATE TABLE animal (id int PRIMARY KEY); CREATE TABLE dog (tricks int) INHERITS (animal)`,
    });
    await expectFollowed(
      rows,
      `INSERT INTO event SELECT n, 1 + n % 2, 'x' FROM generate_series(1, 3000) AS n; INSERT INTO remark VALUES (2, 1);
       INSERT INTO log SELECT n, n % 3 FROM generate_series(1, 5000) AS n; INSERT INTO animal VALUES (1), (2); INSERT INTO dog VALUES (1, 1), (2, 2)`,
      [
        'UPDATE event SET month = 2 WHERE id = 4',
        'INSERT INTO log VALUES (0, 1); TRUNCATE log1; INSERT INTO log VALUES (-1, 1); DELETE FROM log WHERE n = 2',
        'DELETE FROM ONLY animal WHERE id = 1; TRUNCATE ONLY animal',
        "TRUNCATE event, remark; INSERT INTO event VALUES (1, 1, 'again')",
      ],
      'TRUNCATE event, remark, log, animal',
    );
  });

  test('fire no trigger and no action of a foreign key', async () => {
    const rows = await create({
      tables: `CREATE TABLE child (id int PRIMARY KEY, parent int, other int); CREATE TABLE parent (id int PRIMARY KEY, n int);
        ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent ON DELETE CASCADE ON UPDATE CASCADE;
        CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree ON DELETE SET NULL, n int);
        CREATE TABLE quiet (id int PRIMARY KEY, n int); CREATE TABLE leaf (id int REFERENCES quiet ON DELETE CASCADE);
        CREATE TABLE audit (what text);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.audit VALUES (TG_OP); RETURN NULL; END $$;
        CREATE TRIGGER note AFTER INSERT OR UPDATE OR DELETE ON child FOR EACH ROW EXECUTE FUNCTION note();
        CREATE TRIGGER note AFTER TRUNCATE ON parent EXECUTE FUNCTION note()`,
    });
    await expectFollowed(
      rows,
      `INSERT INTO parent VALUES (1, 1), (2, 2); INSERT INTO child VALUES (1, 1), (2, 2); INSERT INTO tree VALUES (1, NULL), (2, 1), (3, 2);
       INSERT INTO quiet VALUES (1, 1), (2, 2); INSERT INTO leaf VALUES (1), (2)`,
      [
        'UPDATE parent SET n = 0; UPDATE tree SET n = 0 WHERE id = 1; UPDATE quiet SET n = 0',
        'UPDATE parent SET id = 3 WHERE id = 1',
        'DELETE FROM parent WHERE id = 2; DELETE FROM tree WHERE id = 2; DELETE FROM quiet WHERE id = 1',
      ],
      'TRUNCATE parent, child, tree, quiet, leaf',
    );
  });

  test('are converted from the encoding of the source', async () => {
    const rows = await create({ tables: 'CREATE TABLE word (name text PRIMARY KEY)', encoding: 'LATIN1' });
    await expectFollowed(
      rows,
      "INSERT INTO word VALUES ('Größe')",
      ["UPDATE word SET name = name || 'é'"],
      'DELETE FROM word',
    );
  });

  test.each([
    ['a changed value', 'UPDATE item SET n = 1.0 WHERE id = 1', /item has 900 rows .* key \(1\)/u],
    ['a further row', 'INSERT INTO item VALUES (0, 0)', /900 rows on the source and 901 .* key \(0\)/u],
    [
      'a duplicate for another row',
      'UPDATE bag SET n = 1 WHERE n = 2',
      /bag has 3 rows on the source and 3/u,
    ],
  ])('are found different with %s', async (_, planted, message) => {
    const rows = await create({
      tables: 'CREATE TABLE item (id int PRIMARY KEY, n numeric); CREATE TABLE bag (n int)',
    });
    await rows.onSource(
      'INSERT INTO item SELECT n, n FROM generate_series(1, 900) AS n; INSERT INTO bag VALUES (1), (2), (3)',
    );
    const first = rows.start({ comparison: 1 });
    await first.reaches('the comparison', ({ comparison }) => comparison?.isDone === true);
    expect(first.facts.comparison).toEqual({ tables: 2, rows: 903, isDone: true });
    await first.stop();
    await rows.onCluster(planted);
    const failure = await rows.start({ comparison: 2 }).failure;
    expect(failure).toMatchObject({
      kind: 'import_rows_differ',
      message: expect.not.stringContaining('key ('),
    });
    expect(withValues(errorText(failure), userValuesOf(failure))).toMatch(message);
  });

  test.each([
    [
      'a value that MySQL cannot store',
      "UPDATE item SET f = '1.7976931348621161e308'",
      'import_value_refused',
      /public\.item.*e\+308/u,
    ],
    [
      'a new column',
      'ALTER TABLE item ADD note text; UPDATE item SET f = 2',
      'import_source_changed',
      /new column note/u,
    ],
    [
      'another type',
      'ALTER TABLE item ALTER f TYPE real; UPDATE item SET f = 2',
      'import_source_changed',
      /column f/u,
    ],
    ['a dropped table', 'DROP TABLE item', 'import_source_changed', /public\.item/u],
  ])('stop at %s', async (_, change, kind, message) => {
    const rows = await create({ tables: 'CREATE TABLE item (id int PRIMARY KEY, f float8)' });
    await rows.onSource('INSERT INTO item VALUES (1, 1)');
    const operation = rows.start();
    await operation.catchUp();
    await rows.onSource(change);
    const failure = await operation.failure;
    expect(failure).toMatchObject({ kind });
    expect(withValues(errorText(failure), userValuesOf(failure))).toMatch(message);
  });

  test('flow whatever wal_sender_timeout the source has', async () => {
    const rows = await create({ tables: 'CREATE TABLE item (id int PRIMARY KEY)' });
    // A long one does harm only with a transaction of many GB. The same setting of the session protects against both.
    await rows.onSource(`ALTER DATABASE ${rows.source.database} SET wal_sender_timeout = 1`);
    const operation = rows.start();
    await operation.catchUp();
    const senders = () => rows.onSource('SELECT active_pid FROM pg_replication_slots');
    const before = await senders();
    await rows.onSource('INSERT INTO item SELECT generate_series(1, 30000)');
    await operation.catchUp();
    expect(await senders()).toEqual(before);
  });

  test('stop at a change of a row that the cluster lacks', async () => {
    const rows = await create({ tables: 'CREATE TABLE item (id int PRIMARY KEY, n int)' });
    await rows.onSource('INSERT INTO item VALUES (1, 1)');
    const operation = rows.start();
    await operation.catchUp();
    await rows.onCluster('DELETE FROM item');
    await rows.onSource('UPDATE item SET n = 2');
    expect(await operation.failure).toMatchObject({ kind: 'import_rows_differ' });
  });

  test('are not copied in part where a policy hides some', async () => {
    const rows = await create({ tables: 'CREATE TABLE secret (id int PRIMARY KEY)' });
    await rows.onSource(`INSERT INTO secret VALUES (1), (2); CREATE POLICY few ON secret USING (id = 1);
      ALTER TABLE secret ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`);
    expect(await rows.start().failure).toMatchObject({ kind: 'import_rows_unreadable' });
  });
});
