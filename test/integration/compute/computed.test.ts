import { beforeAll, expect, test } from 'vitest';
import { startServerPair, type ServerPair } from '../../support/server-pair.ts';
import {
  ComputedGenerator,
  simpleOperations,
  type ComputedStatement,
} from '../../support/sql/generators/computed-generator.ts';
import {
  EdgeGenerator,
  guestObjects,
  lazyObjects,
  precisionTables,
} from '../../support/sql/generators/edge-generator.ts';
import { difference, outcomeOf, type Outcome } from '../../support/two-servers.ts';

/** What shards compute must have PostgreSQL's values, scales and errors. */

const seed = Number(process.env['KLUSTER_TEST_SEED'] ?? 20_260_101);
const statements = Number(process.env['KLUSTER_TEST_QUERIES'] ?? 800);

let pair: ServerPair;

beforeAll(async () => {
  // What is sent depends on the estimates, and an automatic sample can find a table before or after it is filled.
  pair = await startServerPair(15_912, ['autovacuum=off']);
  // Plans that were switched off have costs at which PostgreSQL would compile each statement.
  for (const sql of [`SET TimeZone = 'UTC'; SET jit = off`, ...new ComputedGenerator(seed).tables()])
    await pair.run(sql);
  await pair.run('ANALYZE computed, computed_parts, computed_mirror');
}, 180_000);

async function planOf(query: string): Promise<string> {
  const { rows } = await pair.compute.query<[string]>({
    text: `EXPLAIN (COSTS OFF) ${query}`,
    rowMode: 'array',
  });
  return rows.join('\n');
}

/** The compute node does nothing but receive the rows. */
const isSent = (plan: string): boolean => plan.startsWith('Foreign Scan') && !/Filter:|SubPlan/u.test(plan);

async function notSent(queries: readonly string[]): Promise<readonly string[]> {
  const kept: string[] = [];
  for (const query of queries) if (!isSent(await planOf(query))) kept.push(query);
  return kept;
}

async function differences(queries: readonly string[]): Promise<string> {
  const found: (string | undefined)[] = [];
  for (const text of queries) found.push(await pair.compare({ text }));
  return found.filter((text) => text !== undefined).join('\n');
}

test('every operation of the generated statements is sent', async () => {
  const queries = simpleOperations().map((text) => `SELECT id FROM computed WHERE (${text}) IS NULL`);
  expect(await notSent(queries)).toEqual([]);
});

const isAboutValue = ({ error = '', message = '' }: Outcome): boolean =>
  error.startsWith('22') || error === '21000' || /cannot convert (?:infinity|NaN)/u.test(message);

async function compareComputed(statement: ComputedStatement): Promise<string | undefined> {
  const { text, values = [], isSingle } = statement;
  const literals = values.map((value) => `'${String(value).replaceAll("'", "''")}'`).join(', ');
  const run = {
    text:
      values.length === 0
        ? text
        : `DEALLOCATE ALL; PREPARE computed AS ${text}; EXECUTE computed (${literals})`,
  };
  const changes = !text.startsWith('SELECT');
  if (changes) await pair.run('BEGIN');
  const [there, here] = await Promise.all([outcomeOf(pair.compute, run), outcomeOf(pair.plain, run)]);
  if (changes) await pair.run('ROLLBACK');
  // Of several errors either can come first, and MySQL skips operands that cannot change a result.
  if (!isSingle && isAboutValue(here) && (there.error === undefined || isAboutValue(there))) return undefined;
  return difference(run, there, here);
}

test('generated computations give the same values and errors', { timeout: 3_600_000 }, async () => {
  const generator = new ComputedGenerator(seed + 1);
  const found: string[] = [];
  // So that the shards also form groups of single rows.
  await pair.run('SET plan_cache_mode = force_generic_plan; SET enable_hashagg = off; SET enable_sort = off');
  for (let count = 0; count < statements && found.length < 40; count += 1) {
    if (count === Math.floor(statements * 0.85)) await pair.run(`SET TimeZone = 'Europe/Berlin'`);
    const different = await compareComputed(generator.statement());
    if (different !== undefined) found.push(different);
  }
  await pair.run(`RESET ALL; SET TimeZone = 'UTC'; SET jit = off`);
  expect(found.join('\n')).toBe('');
});

test(
  'generated searches for values of another precision or type find the same rows',
  { timeout: 3_600_000 },
  async () => {
    const generator = new EdgeGenerator(seed + 2);
    for (const sql of precisionTables) await pair.run(sql);
    expect(await differences(Array.from({ length: statements }, () => generator.precision()))).toBe('');
  },
);

/** The difference of a statement, or of what `stored` shows after it. */
async function compareAndUndo(text: string, stored: string): Promise<readonly string[]> {
  await pair.run('BEGIN');
  const found = await differences([text, stored]);
  await pair.run('ROLLBACK');
  return found === '' ? [] : [found.startsWith(text) ? found : `after ${text}\n${found}`];
}

test('generated values fail or have effects only if a row needs them', { timeout: 3_600_000 }, async () => {
  const generator = new EdgeGenerator(seed + 3);
  const found: string[] = [];
  for (const sql of lazyObjects) await pair.run(sql);
  for (let count = 0; count < statements / 4; count += 1) {
    await pair.run(`SELECT setval('lazy_calls', 1)`);
    found.push(...(await compareAndUndo(generator.lazy(), `SELECT *, currval('lazy_calls') FROM lazy`)));
  }
  expect(found.join('\n')).toBe('');
});

test(
  'generated statements of a role that owns nothing have the same rights',
  { timeout: 3_600_000 },
  async () => {
    const generator = new EdgeGenerator(seed + 4);
    const found: string[] = [];
    for (const sql of guestObjects) await pair.run(sql);
    for (let count = 0; count < statements / 4; count += 1) {
      if (count % 25 === 0) await pair.run(generator.grants());
      found.push(
        ...(await compareAndUndo(`SET LOCAL ROLE guest; ${generator.asGuest()}`, 'RESET ROLE; TABLE visit')),
      );
    }
    expect(found.join('\n')).toBe('');
  },
);

test('groups, aggregates and orders of computed values are sent', async () => {
  const queries = [
    'SELECT c, sum(n * (1 - m)), avg(n * (1 - m) * (1 + m)), sum(n), avg(n), count(*) FROM computed GROUP BY c',
    'SELECT sum(CASE WHEN id < 0 THEN n * (1 - m) ELSE 0 END), sum(coalesce(m, 0)), avg(greatest(n, 0)) FROM computed',
    'SELECT sum(CASE WHEN id < 9 THEN n * (1 - m) ELSE 0 END) / sum(n) FROM computed',
    'SELECT count(*) FILTER (WHERE b), min(d + 1) FILTER (WHERE i > 0), max(n * 2), max(ts::date) FROM computed',
    'SELECT extract(year FROM d), extract(year FROM ts), extract(epoch FROM ts), count(*) FROM computed GROUP BY 1, 2, 3',
    `SELECT date_trunc('month', tz), date_part('year', ts), substring(c FROM 1 FOR 2), count(*) FROM computed GROUP BY 1, 2, 3`,
    'SELECT id FROM computed ORDER BY n * m DESC, id LIMIT 3',
    `SELECT count(*) FROM computed WHERE d <= date '2024-05-29' - interval '90 day'`,
  ];
  await pair.run('SET enable_hashagg = off; SET enable_sort = off');
  expect(await notSent(queries)).toEqual([]);
  const parts = 'SELECT sum(n * m), avg(n * m), sum(m), sum(g), avg(g) FILTER (WHERE b) FROM computed_parts';
  expect(await differences([...queries, parts])).toBe('');
  expect(await planOf(parts)).not.toContain('Partial');
  await pair.run('RESET enable_hashagg; RESET enable_sort');
});

test('the limits of each type fail as in PostgreSQL, and the values before them do not', async () => {
  await pair.run(`CREATE TABLE limits (s smallint, i int, g bigint, z int, n numeric(25,1), d date, ts timestamp, o oid);
    INSERT INTO limits VALUES (-32768, -2147483648, -9223372036854775808, 0, 99.5, '0001-01-01', 'infinity', 4294967295)`);
  const values =
    `s - 1::smallint|s + 0::smallint|-s|-(s + 1::smallint)|s / -1::smallint|i - 1|i + z|abs(i)|abs(i + 1)|i / -1|i % -1
    i::smallint|g * 1|g / 1|g / (z + 1)|g / (z - 1)|g % (z - 1)|-g|-1 - g|g::int|i * 4294967296|i / z|i % z|i % 0|nullif(z, 0) / z
    9223372036854775756 + (z + 100)|n::numeric(2,0)|n::numeric(3,1)|(n * 1e17)::bigint|(n * 1e17)::int|(n - 0.1 + g - 99)::bigint
    d - 1721426|d - 1721427|d - i|d + (2145762067 + z)|d + (2145762068 + z)|extract(year FROM ts)::int|date_part('year', ts)::int
    o::int|coalesce(nullif(d, d), 'infinity')|CASE WHEN z = 0 THEN 0 ELSE i / z END`.split(/\s*[|\n]\s*/u);
  const queries = values.flatMap((value) => [
    `SELECT max(${value}) FROM limits`,
    `UPDATE limits SET z = 0 WHERE (${value}) IS NOT NULL`,
  ]);
  expect(await differences(queries)).toBe('');
});

test('an UPDATE that computes numbers is one statement, with the values and errors of PostgreSQL', async () => {
  await pair.run(`CREATE TABLE priced (id int PRIMARY KEY, s smallint, i int NOT NULL, n numeric(6,2), u numeric, b boolean);
    INSERT INTO priced VALUES (1, 3, 7, 10.05, 1.50, true), (2, -3, -7, -10.05, NULL, NULL), (3, NULL, 0, NULL, 2, false)`);
  const sent =
    `n = n * 1.1|n = n * 0.5|n = i * 3|i = n * 10|i = i / 2|s = i * 2|b = NOT b|b = n > i|n = greatest(n - 11, 0)|i = s * 2
    i = CASE WHEN b THEN i * i ELSE -i END|n = n * 1000|s = i * 10000|i = 7 / i|i = i * 2147483647`.split(
      /\s*[|\n]\s*/u,
    );
  for (const change of sent)
    expect(await planOf(`UPDATE priced SET ${change}`)).toContain('Remote SQL: UPDATE');
  for (const change of [...sent, 'u = n * 2', 'i = s * 1 + 1, s = i * 2']) {
    await pair.run('BEGIN');
    const found = await differences([`UPDATE priced SET ${change}`, 'SELECT * FROM priced ORDER BY id']);
    await pair.run('ROLLBACK');
    expect(found).toBe('');
  }
});

test('a condition that can fail does not see the rows that other conditions leave out', async () => {
  await pair.run(`CREATE TABLE guarded (id int PRIMARY KEY, kind text, divisor int);
    INSERT INTO guarded VALUES (1, 'none', 0), (2, 'some', 5);
    CREATE VIEW visible WITH (security_barrier) AS SELECT * FROM guarded WHERE kind = 'some';
    PREPARE guarded (int) AS SELECT id FROM guarded WHERE CASE WHEN $1 = 0 THEN true ELSE divisor + 1 > 10 / $1 END;
    SET plan_cache_mode = force_generic_plan`);
  const found = await differences([
    'SELECT id FROM guarded WHERE 10 / divisor = 2 AND divisor <> 0',
    'SELECT count(*) FROM guarded WHERE 10 / divisor = 2 AND divisor <> 0',
    `SELECT id FROM guarded WHERE kind ~ 'so' AND 10 / divisor = 2`,
    'SELECT id FROM guarded WHERE divisor = 0 OR 10 / divisor = 2',
    `SELECT id FROM guarded WHERE kind ~ 'so' ORDER BY 10 / divisor`,
    'SELECT id FROM visible WHERE 10 / divisor = 2',
    'SELECT sum(10 / divisor) FILTER (WHERE divisor <> 0) FROM guarded',
    'EXECUTE guarded (0)',
  ]);
  await pair.run('RESET plan_cache_mode');
  expect(found).toBe('');
});

test('a parameter is compared exactly, however many digits it has', async () => {
  await pair.run(`CREATE TABLE digits (id int PRIMARY KEY, n numeric(9,2), y numeric(40,30)); CREATE INDEX ON digits (n);
    INSERT INTO digits VALUES (1, 1, 1), (2, -1, -1), (0, 0, 1e-30), (3, 0.01, 0)`);
  const values = [
    '1 + 1e-40',
    '1 - 1e-40',
    '-1 - 1e-31',
    '1e-31',
    '-1e-50',
    '1 + 0e-40',
    '1e-30 + 1e-60',
    '1e70',
    '-1e70',
  ];
  const queries = ['id', 'n', 'y', 'n * 2 - id'].flatMap((column) =>
    ['=', '<', '>=', '<>'].flatMap((sign) =>
      values.map((value) => `SELECT id FROM digits WHERE ${column} ${sign} (SELECT ${value})`),
    ),
  );
  expect(await differences(queries)).toBe('');
});

test('a cached plan follows the time zone', async () => {
  await pair.run(
    `PREPARE days AS SELECT date_trunc('day', tz), count(*) FROM computed WHERE id < 30 GROUP BY 1`,
  );
  expect(isSent(await planOf('EXECUTE days'))).toBe(true);
  await pair.run(`BEGIN; SET LOCAL TimeZone = 'Asia/Tokyo'`);
  const found = await differences(['EXECUTE days']);
  await pair.run('COMMIT');
  expect(found).toBe('');
});

test('subqueries on the same shard or on mirrored tables are sent', async () => {
  const queries = [
    'SELECT id FROM computed WHERE i NOT IN (SELECT j FROM computed_mirror WHERE id < 3)',
    'SELECT count(*) FROM computed WHERE b OR v IN (SELECT v FROM computed WHERE id < 3)',
    'SELECT id FROM computed o WHERE b OR NOT EXISTS (SELECT FROM computed WHERE d = o.e AND i > 0)',
    'SELECT id FROM computed o WHERE b OR EXISTS (SELECT FROM computed WHERE id = o.id + 1 AND n > o.n)',
    'SELECT id FROM computed o WHERE n = (SELECT min(n) FROM computed_mirror WHERE d = o.d)',
    'SELECT id FROM computed o WHERE n = (SELECT n FROM computed WHERE d = o.d)',
    `SELECT id FROM computed o WHERE i NOT IN (SELECT i FROM computed m WHERE id < 9 AND
       n = (SELECT max(n) FROM computed WHERE d = m.d))`,
  ];
  const parts =
    'SELECT count(*) FROM computed_parts WHERE b OR i IN (SELECT j FROM computed_mirror WHERE id < 3)';
  expect(await notSent(queries)).toEqual([]);
  expect(await planOf(parts)).not.toMatch(/Filter:|Partial/u);
  expect(await differences([...queries, parts])).toBe('');
});

test('a subquery that is sent needs its privileges, and has its policies', async () => {
  await pair.run(`CREATE TABLE shown (id int PRIMARY KEY) WITH (shard = all); INSERT INTO shown VALUES (1), (2);
    ALTER TABLE shown ENABLE ROW LEVEL SECURITY; CREATE POLICY first ON shown USING (id = 1);
    CREATE ROLE reader; GRANT SELECT ON computed, shown TO reader`);
  await pair.run('SET ROLE reader');
  const query = (table: string): string =>
    `SELECT id FROM computed WHERE id NOT IN (SELECT id FROM ${table})`;
  const [kept, found] = [
    await notSent([query('shown')]),
    await differences([query('shown'), query('computed_mirror')]),
  ];
  await pair.run('RESET ROLE');
  expect([kept, found]).toEqual([[], '']);
});

test.for(['id NOT IN (SELECT id FROM booked)', 'NOT EXISTS (SELECT FROM booked WHERE booked.id = rooms.id)'])(
  'SERIALIZABLE notices changes of the rows that a subquery has read: %s',
  async (condition) => {
    const [first, second] = [await pair.node.session(), await pair.node.session()];
    await first.query(`DROP TABLE IF EXISTS rooms, booked; CREATE TABLE rooms (id int PRIMARY KEY, is_open boolean) WITH (shard = 1);
    CREATE TABLE booked (id int PRIMARY KEY) WITH (shard = 1)`);
    await first.query(
      'INSERT INTO rooms VALUES (1, true), (2, true); INSERT INTO booked SELECT generate_series(2, 500)',
    );
    await first.query('ANALYZE rooms, booked');
    const free = `SELECT id FROM rooms WHERE ${condition}`;
    expect(await notSent([free])).toEqual([]);
    await first.query(`BEGIN ISOLATION LEVEL SERIALIZABLE; ${free}`);
    await second.query(
      'BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM rooms WHERE is_open; INSERT INTO booked VALUES (1); COMMIT',
    );
    await expect(first.query('UPDATE rooms SET is_open = false WHERE id = 1; COMMIT')).rejects.toMatchObject({
      code: '40001',
    });
  },
);

test('many rows with keys of text are grouped by a sort', async () => {
  await pair.run(`CREATE TABLE flags (flag char(2), note varchar(9), n numeric(9,2));
    INSERT INTO flags SELECT nullif(chr(97 + g % 3), 'c'), repeat(' ', g % 2), g / 7.0 FROM generate_series(1, 12000) g`);
  await pair.run('ANALYZE flags');
  const query = 'SELECT flag, note, sum(n), avg(n), count(DISTINCT n) FROM flags GROUP BY 1, 2';
  expect(await planOf(query)).toContain('SQL_BIG_RESULT');
  expect(await differences([query])).toBe('');
});
