import type { Client } from 'pg';
import { beforeAll, expect, test } from 'vitest';
import { rowSecurityOf } from '../../../src/features/backups/agent/table-rows/row-security.ts';
import { withTextSession } from '../../../src/base/engines/postgres/text-session.ts';
import { postgresWithExtension } from '../../support/compute-engines.ts';
import { besideEarlierNode } from '../../support/earlier-node.ts';
import { Pgbench } from '../../support/pgbench.ts';
import { cascadeTriggerAreas } from '../../support/sql/cascade-trigger-areas.ts';
import { conflictAreas } from '../../support/sql/conflict-areas.ts';
import { deferrableKeyAreas } from '../../support/sql/deferrable-key-areas.ts';
import { deferredTriggerAreas } from '../../support/sql/deferred-trigger-areas.ts';
import { definitionAreas } from '../../support/sql/definition-areas.ts';
import { definitionErrors } from '../../support/sql/definition-errors.ts';
import { derivedTableAreas } from '../../support/sql/derived-table-areas.ts';
import { expressionIndexAreas } from '../../support/sql/expression-index-areas.ts';
import { foreignKeyAreas } from '../../support/sql/foreign-key-statements.ts';
import { inheritanceAreas } from '../../support/sql/inheritance-areas.ts';
import { largeTableAreas } from '../../support/sql/large-table-areas.ts';
import { newColumnAreas } from '../../support/sql/new-column-areas.ts';
import { ownChangeAreas } from '../../support/sql/own-change-areas.ts';
import { partitionQueryAreas } from '../../support/sql/partition-query-areas.ts';
import { partitionedKeyAreas } from '../../support/sql/partitioned-key-areas.ts';
import { pendingChangeAreas } from '../../support/sql/pending-change-areas.ts';
import { queryAreas } from '../../support/sql/query-areas.ts';
import { refusals, rereading } from '../../support/sql/refusals.ts';
import { rewriteAreas } from '../../support/sql/rewrite-areas.ts';
import { rowChangeAreas } from '../../support/sql/row-change-areas.ts';
import { rowSecurityAreas } from '../../support/sql/row-security-areas.ts';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import { sqlAreas } from '../../support/sql/sql-areas.ts';
import { storedTextAreas } from '../../support/sql/stored-text-areas.ts';

/**
 * Areas of PostgreSQL's SQL. The same statements must give the same rows and errors on a compute node and on
 * PostgreSQL.
 */

const sorted = '--sorted ';

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(25_511);
}, 180_000);

const areas = {
  ...sqlAreas,
  ...queryAreas,
  ...partitionQueryAreas,
  ...foreignKeyAreas,
  ...partitionedKeyAreas,
  ...deferrableKeyAreas,
  ...deferredTriggerAreas,
  ...conflictAreas,
  ...definitionAreas,
  ...inheritanceAreas,
  ...expressionIndexAreas,
  ...newColumnAreas,
  ...largeTableAreas,
  ...rewriteAreas,
  ...derivedTableAreas,
  ...rowChangeAreas,
  ...pendingChangeAreas,
  ...ownChangeAreas,
  ...cascadeTriggerAreas,
  ...storedTextAreas,
  ...rowSecurityAreas,
  'errors of definitions': definitionErrors,
};

test.each(Object.entries(areas))('%s', { timeout: 120_000 }, async (_area, statements) => {
  const differences: string[] = [];
  for (const text of statements) {
    const ordered = text.startsWith(sorted);
    const found = await pair.compare({ text: ordered ? text.slice(sorted.length) : text, ordered });
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
});

test('unsupported statements are refused with a clear error and change nothing', async () => {
  const session = await pair.node.session();
  await session.query(`CREATE TABLE refused (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, n int);
    CREATE TABLE refused_parts (id int, k int) PARTITION BY LIST (k);
    CREATE TABLE refused_part PARTITION OF refused_parts FOR VALUES IN (1);
    INSERT INTO refused (n) VALUES (1); INSERT INTO refused_parts VALUES (1, 1)`);
  await session.query(`BEGIN; SET LOCAL kluster.allow_own_changes = on; ${rereading}; ROLLBACK`);
  for (const [statement, reason] of refusals) {
    await expect(session.query(statement)).rejects.toThrow(reason);
    await session.query('ROLLBACK');
  }
  const { rows } = await session.query('SELECT n FROM refused UNION ALL SELECT k FROM refused_parts');
  expect(rows.length).toBe(2);
  await session.query('DROP TABLE refused, refused_parts');
});

test('of two sessions that write conflicting rows at the same time, one is refused', async () => {
  const [first, second] = [await pair.node.session(), await pair.node.session()];
  await first.query('CREATE TABLE shift (worker int, hours int4range, EXCLUDE USING gist (hours WITH &&))');
  await first.query("BEGIN; INSERT INTO shift VALUES (1, '[1,5)')");
  const refused = expect(second.query("INSERT INTO shift VALUES (2, '[4,6)')")).rejects.toMatchObject({
    code: '23P01',
    constraint: 'shift_hours_excl',
  });
  await first.query('COMMIT');
  await refused;
  await first.query('DROP TABLE shift');
});

const timings = ['', 'INITIALLY DEFERRED'];
test.for(timings)('inserts before changes of the referenced row cause no deadlock %s', async (timing) => {
  const sessions = await Promise.all(Array.from({ length: 4 }, () => pair.node.session()));
  await pair.compute.query(`CREATE TABLE post (id int PRIMARY KEY, comments int);
    CREATE TABLE comment (id int GENERATED ALWAYS AS IDENTITY, post int REFERENCES post ${timing}); INSERT INTO post VALUES (1, 0)`);
  const insert = 'INSERT INTO comment (post) VALUES (1)';
  const ways = [
    [insert],
    ['SAVEPOINT a', insert, 'SAVEPOINT b', 'SELECT * FROM post FOR NO KEY UPDATE'],
    [insert, 'SELECT * FROM post', 'SAVEPOINT c'],
  ];
  await Promise.all(
    sessions.map(async (session) => {
      for (let turn = 0; turn < 9; turn += 1)
        for (const sql of [
          'BEGIN',
          ...(ways[turn % 3] ?? []),
          'UPDATE post SET comments = comments + 1',
          'COMMIT',
        ])
          await session.query(sql);
    }),
  );
  const { rows } = await pair.compute.query(
    'SELECT comments, (SELECT count(*)::int FROM comment) AS found FROM post',
  );
  expect(rows).toEqual([{ comments: 36, found: 36 }]);
  await pair.compute.query('DROP TABLE comment, post');
});

test('of a deletion and the check of a deferred foreign key, the later one fails', async () => {
  const [writer, deleter] = [await pair.node.session(), await pair.node.session()];
  // The rows come last, so that the shard gets the key.
  await writer.query(`CREATE TABLE owner (id int PRIMARY KEY);
    CREATE TABLE owned (id int PRIMARY KEY, owner int REFERENCES owner INITIALLY DEFERRED);
    INSERT INTO owner VALUES (1), (2)`);
  await writer.query('BEGIN; INSERT INTO owned VALUES (1, 9), (2, 1)');
  // As in PostgreSQL, only the check locks the referenced rows.
  await writer.query('INSERT INTO owner VALUES (9); SET CONSTRAINTS ALL IMMEDIATE');
  const refused = expect(deleter.query('DELETE FROM owner WHERE id = 1')).rejects.toMatchObject({
    code: '23503',
  });
  await writer.query('COMMIT');
  await refused;
  await deleter.query('BEGIN; DELETE FROM owner WHERE id = 2');
  await writer.query('BEGIN; INSERT INTO owned VALUES (3, 8), (4, 2)');
  const commit = expect(writer.query('COMMIT')).rejects.toMatchObject({ code: '23503' });
  await deleter.query('COMMIT');
  await commit;
  const { rows } = await writer.query('SELECT id FROM owned ORDER BY id');
  expect(rows).toEqual([{ id: 1 }, { id: 2 }]);
  await writer.query('DROP TABLE owned, owner');
});

test('deferrable keys hold between sessions, also when both are deferred', async () => {
  const [first, second] = [await pair.node.session(), await pair.node.session()];
  const duplicate = (place: number): object => ({
    code: '23505',
    constraint: 'seat_place_key',
    detail: `Key (place)=(${String(place)}) already exists.`,
  });
  await first.query(`CREATE TABLE seat (id int PRIMARY KEY, place int UNIQUE DEFERRABLE);
    INSERT INTO seat VALUES (1, 10), (2, 20)`);
  await expect(
    first.query('ALTER TABLE seat ADD n int DEFAULT 1, ADD UNIQUE (n) DEFERRABLE'),
  ).rejects.toMatchObject({ code: '23505' });

  await first.query('BEGIN; UPDATE seat SET place = 1 WHERE id = 1');
  const refused = expect(second.query('UPDATE seat SET place = 1 WHERE id = 2')).rejects.toMatchObject(
    duplicate(1),
  );
  await first.query('COMMIT');
  await refused;

  await first.query('BEGIN; UPDATE seat SET place = 3 WHERE id = 1');
  const stored = second.query('INSERT INTO seat VALUES (3, 3)');
  await first.query('ROLLBACK');
  await stored;

  await second.query('BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO seat VALUES (4, 5)');
  const waiting = first.query('BEGIN; SET CONSTRAINTS ALL DEFERRED; INSERT INTO seat VALUES (5, 5)');
  await second.query('COMMIT');
  await waiting;
  await expect(first.query('COMMIT')).rejects.toMatchObject(duplicate(5));
  expect(await column(first, 'SELECT place FROM seat ORDER BY 1')).toEqual([1, 3, 5, 20]);
  await first.query('DROP TABLE seat');
});

test('a shard converts capital letters like the compute node, or refuses them in an earlier index', async () => {
  const sql = await pair.node.session();
  const letters = Array.from({ length: 0x1_ffff }, (_, code) => String.fromCodePoint(code + 1));
  const capitals = letters.filter((letter) => letter.toLowerCase() !== letter);
  await besideEarlierNode(pair.node, () =>
    sql.query(`CREATE TABLE capital (c text) WITH (shard = 1); CREATE TABLE once (c text);
    CREATE UNIQUE INDEX ON once (lower(c))`),
  );
  await sql.query('INSERT INTO capital SELECT unnest($1::text[])', [capitals]);
  const { rows } = await sql.query<{ c: string }>({
    text: `SELECT answer[1] AS c FROM kluster.query_on_shard(1, $1) AS answer WHERE lower(answer[1]) <> answer[2]`,
    values: ['SELECT c, LOWER(c) FROM `postgres_$$_public`.capital'],
  });
  const accepted: string[] = [];
  for (const { c } of rows)
    await sql.query('INSERT INTO once VALUES ($1)', [c]).then(
      () => accepted.push((c.codePointAt(0) ?? 0).toString(16)),
      () => undefined,
    );
  expect(accepted.join()).toBe('');
  await sql.query('DROP TABLE capital, once');
});

test('row level security can be copied, because dumps with foreign tables leave it out', async () => {
  const sql = await pair.node.session();
  await sql.query(`CREATE ROLE reader; CREATE SCHEMA own; CREATE TABLE own."T" (a int, b text);
    CREATE POLICY "p 1" ON own."T" USING (a > 0 AND EXISTS (SELECT FROM own."T" AS t WHERE t.b = 'it''s'));
    CREATE POLICY p2 ON own."T" AS RESTRICTIVE FOR INSERT TO reader, CURRENT_USER WITH CHECK (b <> '');
    ALTER TABLE own."T" ENABLE ROW LEVEL SECURITY; ALTER TABLE own."T" FORCE ROW LEVEL SECURITY`);
  const state = async (): Promise<unknown[]> =>
    (
      await sql.query(
        'SELECT relforcerowsecurity, pg_policies.* FROM pg_policies, pg_class WHERE relname = $$T$$ ORDER BY policyname',
      )
    ).rows;
  const before = await state();
  expect(before.length).toBe(2);
  const statements = await withTextSession(
    { ...pair.node.address, database: 'postgres' },
    AbortSignal.timeout(10_000),
    (session) => rowSecurityOf(session, [{ schema: 'own', table: 'T', hasRows: true }], 'shards'),
  );
  await sql.query('DROP TABLE own."T"; CREATE TABLE own."T" (a int, b text)');
  for (const { statement } of statements) await sql.query(statement);
  expect(await state()).toEqual(before);
  await sql.query('DROP SCHEMA own CASCADE; DROP ROLE reader');
});

test('LOCK TABLE keeps other sessions out until the end of the transaction', async () => {
  const [holder, other] = [await pair.node.session(), await pair.node.session()];
  await holder.query('CREATE TABLE locked (a int); CREATE VIEW locked_view AS SELECT * FROM locked');
  await other.query("SET lock_timeout = '100ms'");
  for (const [lock, kept, free] of [
    ['locked IN SHARE MODE', 'INSERT INTO locked VALUES (1)', 'SELECT * FROM locked'],
    ['locked_view', 'SELECT * FROM locked', 'SELECT 1'],
  ] as const) {
    await holder.query(`BEGIN; LOCK TABLE ${lock}`);
    await expect(other.query(kept)).rejects.toMatchObject({ code: '55P03' });
    await other.query(free);
    await holder.query('COMMIT');
    await other.query(kept);
  }
  // Without privileges on the view, nobody even waits for the locks on its tables.
  await holder.query('CREATE ROLE nobody');
  await holder.query('BEGIN; LOCK TABLE locked');
  await expect(other.query('BEGIN; SET LOCAL ROLE nobody; LOCK TABLE locked_view')).rejects.toMatchObject({
    code: '42501',
    message: 'permission denied for view locked_view',
  });
  await holder.query('COMMIT; DROP TABLE locked CASCADE; DROP ROLE nobody');
});

test('a long COPY finds duplicates in deferrable keys between its first and last rows', async () => {
  const sql = await pair.node.session();
  await sql.query('CREATE TABLE many (n int UNIQUE DEFERRABLE)');
  await expect(sql.query("COPY many FROM PROGRAM 'seq 1 12000; echo 5'")).rejects.toMatchObject({
    code: '23505',
    detail: 'Key (n)=(5) already exists.',
  });
  await sql.query("COPY many FROM PROGRAM 'seq 1 12000'");
  expect(await column(sql, 'SELECT count(*)::int FROM many')).toEqual([12_000]);
  await sql.query('DROP TABLE many');
});

const column = async (sql: Client, statement: string): Promise<unknown[]> =>
  (await sql.query({ text: statement, rowMode: 'array' })).rows.map((row: unknown[]) => row[0]);

test('a partial unique index holds for its rows, and indexes that MySQL lacks are accepted', async () => {
  const sql = await pair.node.session();
  await sql.query('CREATE TABLE task (id int PRIMARY KEY, page int, status varchar(9), words tsvector)');
  await sql.query("CREATE UNIQUE INDEX one_open ON task (page) WHERE status IN ('open', 'late')");
  await sql.query('CREATE INDEX ON task USING gin (words); CREATE INDEX ON task (lower(status), page)');
  await sql.query("INSERT INTO task VALUES (1, 1, 'open'), (2, 1, 'done'), (3, 1, 'done')");
  await expect(sql.query("INSERT INTO task VALUES (4, 1, 'late')")).rejects.toMatchObject({
    code: '23505',
    constraint: 'one_open',
  });
  await expect(sql.query("UPDATE task SET status = 'open' WHERE id = 2")).rejects.toMatchObject({
    code: '23505',
  });
  expect(
    await column(sql, "SELECT indexdef FROM pg_indexes WHERE tablename = 'task' ORDER BY indexname"),
  ).toEqual([
    `CREATE UNIQUE INDEX one_open ON public.task USING btree (page) WHERE ((status)::text = ANY ((ARRAY['open'::character varying, 'late'::character varying])::text[]))`,
    'CREATE INDEX task_lower_page_idx ON public.task USING btree (lower((status)::text), page)',
    'CREATE UNIQUE INDEX task_pkey ON public.task USING btree (id)',
    'CREATE INDEX task_words_idx ON public.task USING gin (words)',
  ]);
  await sql.query("DROP INDEX one_open; INSERT INTO task VALUES (4, 1, 'late'); DROP TABLE task");
});

test('columns of any length can have a unique index, also a partial one', async () => {
  const sql = await pair.node.session();
  await sql.query('CREATE TABLE mail (address text, gone boolean, seal bytea)');
  await sql.query(
    'CREATE UNIQUE INDEX in_use ON mail (address) WHERE NOT gone; CREATE UNIQUE INDEX ON mail (seal)',
  );
  await sql.query(String.raw`INSERT INTO mail VALUES ('a', false, '\x00'), ('a', true, '\x01')`);
  const used = { code: '23505', constraint: 'in_use' };
  await expect(sql.query("INSERT INTO mail VALUES ('a', false)")).rejects.toMatchObject(used);
  const long = `INSERT INTO mail VALUES (repeat('x', 5000), false)`;
  await sql.query(long);
  await expect(sql.query(long)).rejects.toMatchObject(used);
  await sql.query('DROP TABLE mail');
});

test('node-postgres: parameters, named statements, and its own types', async () => {
  const session = await pair.node.session();
  await session.query(
    'CREATE TABLE np (id serial PRIMARY KEY, doc jsonb, at timestamptz, data bytea, tags text[], big bigint)',
  );
  const values = [
    { a: [1, 'ü'] },
    new Date('2024-05-06T07:08:09.123Z'),
    Buffer.from([0, 255, 39, 92]),
    ['x', 'y"z'],
    '9007199254740993',
  ];
  const inserted = await session.query(
    'INSERT INTO np (doc, at, data, tags, big) VALUES ($1, $2, $3, $4, $5) RETURNING id',
    [JSON.stringify(values[0]), ...values.slice(1)],
  );
  const { rows } = await session.query({
    name: 'np',
    text: 'SELECT doc, at, data, tags, big FROM np WHERE id = $1',
    values: [inserted.rows[0].id],
  });
  expect(rows.map(Object.values)).toEqual([values]);
  await session.query('DROP TABLE np');
});

test('pgbench: its standard and its select-only script, unmodified', { timeout: 180_000 }, async () => {
  const pgbench = new Pgbench(await postgresWithExtension(), pair.node.address);
  await pgbench.initialise();
  await pgbench.rate(['-t', '25', '-c', '4', '-M', 'prepared']);
  await pgbench.rate(['-t', '25', '-c', '2', '-S']);
  const { rows } = await pair.compute.query(
    `SELECT (SELECT sum(abalance) FROM pgbench_accounts) AS accounts, (SELECT sum(tbalance) FROM pgbench_tellers) AS tellers,
       (SELECT sum(bbalance) FROM pgbench_branches) AS branches, (SELECT sum(delta) FROM pgbench_history) AS history,
       (SELECT count(*) FROM pgbench_history) AS transactions`,
  );
  const [{ history, transactions }] = rows;
  expect(rows).toEqual([{ accounts: history, tellers: history, branches: history, history, transactions }]);
  expect(transactions).toBe('100');
});
