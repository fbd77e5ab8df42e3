import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { ChangeGenerator, changedRows } from '../../support/sql/generators/change-generator.ts';
import { generatedTables, tableNames } from '../../support/sql/generated-tables.ts';
import { IndexGenerator } from '../../support/sql/generators/index-generator.ts';
import { indexedObjects } from '../../support/sql/indexed-values.ts';
import { LongValueGenerator, longValueTables } from '../../support/sql/generators/long-value-generator.ts';
import { QueryGenerator } from '../../support/sql/generators/query-generator.ts';
import { startServerPair, withoutPlacement, type ServerPair } from '../../support/server-pair.ts';
import { difference, outcomeOf, type Outcome } from '../../support/two-servers.ts';

/** Generated SQL must give the same rows and errors on a compute node and on plain PostgreSQL. */

const seed = Number(process.env['KLUSTER_TEST_SEED'] ?? 20_260_101);
const queries = Number(process.env['KLUSTER_TEST_QUERIES'] ?? 500);
const changes = Math.ceil(queries / 10);
const schemas = Math.ceil(queries / 250);
const statementsPerSchema = 50;
const rowsPerTable = 120;

let pair: ServerPair;

beforeAll(async () => {
  pair = await startServerPair(25_501);
  for (const sql of [`SET TimeZone = 'Europe/Berlin'`, ...generatedTables]) await pair.run(sql);
  const generator = new QueryGenerator(seed);
  for (const table of tableNames) await pair.run(generator.rows(table, rowsPerTable));
}, 180_000);

test('generated queries return the same rows', { timeout: 300_000 }, async () => {
  const generator = new QueryGenerator(seed + 1);
  const differences: string[] = [];
  for (let count = 0; count < queries && differences.length < 10; count += 1) {
    const found = await pair.compare(generator.query());
    if (found !== undefined) differences.push(found);
  }
  expect(differences.join('\n')).toBe('');
});

test('generated changes leave the same rows', { timeout: 300_000 }, async () => {
  const generator = new QueryGenerator(seed + 2);
  const differences: string[] = [];
  for (let count = 0; count < changes && differences.length < 5; count += 1) {
    const change = generator.change();
    await pair.run('BEGIN');
    const found = [await pair.compare(change)];
    for (const table of tableNames) found.push(await pair.compare({ text: `SELECT * FROM ${table}` }));
    await pair.run('ROLLBACK');
    const first = found.find((text) => text !== undefined);
    if (first !== undefined) differences.push(`after ${change.text}\n${first}`);
  }
  expect(differences.join('\n')).toBe('');
});

/** Of several rows that fail, the servers may find different ones first. */
const errorOfRow = /^(?:23|P0001|21000|27000)/u;

/** Differences that docs/sql/queries.md describes. The statement changes nothing then. */
const isRefusal = ({ error, message = '' }: Outcome): boolean =>
  error === '0A000' && /cannot read table .* again/u.test(message);

async function compareChange(text: string, stored = changedRows): Promise<string | undefined> {
  const there = await outcomeOf(pair.compute, { text });
  if (isRefusal(there)) return undefined;
  const here = await outcomeOf(pair.plain, { text: withoutPlacement(text) });
  const isSame = [there, here].every(({ error }) => errorOfRow.test(error ?? ''));
  const found = isSame ? undefined : difference({ text }, there, here);
  if (found !== undefined) return found;
  const rows = await pair.compare({ text: stored });
  return rows === undefined ? undefined : `after ${text}${rows.slice(stored.length)}`;
}

test(
  'changes by WITH, functions, triggers and foreign keys happen in the same order',
  { timeout: 3_600_000 },
  async () => {
    const differences: string[] = [];
    for (let at = 0; at < schemas && differences.length < 5; at += 1) {
      const generator = new ChangeGenerator(seed + at);
      const schema = generator.schema();
      for (const sql of ['CREATE SCHEMA changed; SET search_path = changed', ...schema]) await pair.run(sql);
      const found: (string | undefined)[] = [];
      for (let count = 1; count < statementsPerSchema; count += 1) {
        await pair.run('BEGIN');
        found.push(await compareChange(generator.statement()));
        await pair.run('ROLLBACK');
      }
      // Outside of a transaction block, the compute node can send a statement together with its commit.
      found.push(await compareChange(generator.statement()));
      await pair.run('DROP SCHEMA changed CASCADE; RESET search_path');
      const shown = found.filter((text) => text !== undefined);
      const tables = schema.filter((sql) => sql.startsWith('CREATE T'));
      if (shown.length > 0) differences.push([`seed ${String(seed + at)}:`, ...tables, ...shown].join('\n'));
    }
    expect(differences.join('\n\n')).toBe('');
  },
);

/** PostgreSQL refuses values that are too long for its index even when they are compressed. */
const overLimit = '54000';

test('long values are stored whole, and are compared to their ends', { timeout: 3_600_000 }, async () => {
  const generator = new LongValueGenerator(seed + 3);
  const differences: (string | undefined)[] = [];
  const stored = { text: 'SELECT id, md5(l::text) FROM long_values l' };
  for (const sql of longValueTables) await pair.run(sql);
  for (let count = 0; count < changes / 2 && differences.length < 5; count += 1) {
    const change = { text: generator.change() };
    const here = await outcomeOf(pair.plain, change);
    const found = [
      here.error === overLimit ? undefined : difference(change, await outcomeOf(pair.compute, change), here),
    ];
    found.push(await pair.compare(count % 10 === 9 ? stored : generator.query()));
    differences.push(...found.filter((text) => text !== undefined));
  }
  expect(differences.join('\n')).toBe('');
});

/** The differences of one table with its indexes. */
async function compareIndexed(generator: IndexGenerator): Promise<readonly string[]> {
  const stored = 'SELECT id, md5(indexed::text) FROM indexed';
  const schema = generator.schema();
  const found: (string | undefined)[] = [];
  for (const sql of schema) found.push(await compareChange(sql, 'SELECT'));
  // Queries on different rows would only repeat the difference.
  let areEqual = found.every((text) => text === undefined);
  for (let count = 1; count <= statementsPerSchema * 2 && areEqual; count += 1) {
    found.push(await pair.compare(generator.query()));
    if (count % 8 !== 0) continue;
    found.push(await compareChange(generator.change(), stored));
    areEqual = found.at(-1) === undefined;
  }
  const { rows } = await pair.compute
    .query(`SELECT checked.* FROM (SELECT DISTINCT table_name FROM kluster.index_columns) own,
    kluster.check_indexes(table_name) checked WHERE missing + wrong + duplicates > 0`);
  const shown = [...found.filter((text) => text !== undefined), ...rows.map((row) => JSON.stringify(row))];
  const definitions = schema.filter((sql) => sql.startsWith('CREATE'));
  const short = (text: string): string => text.replaceAll(/(?<=^.{500}).+(?=.{200}$)/gmu, ' … ');
  return shown.length === 0 ? [] : [...definitions, ...shown.slice(0, 4).map(short)];
}

test('indexes of every kind change no result', { timeout: 3_600_000 }, async () => {
  const differences: string[] = [];
  for (const sql of [...indexedObjects, 'SET plan_cache_mode = force_generic_plan']) await pair.run(sql);
  for (let at = 0; at < schemas && differences.length < 10; at += 1) {
    const found = await compareIndexed(new IndexGenerator(seed + at));
    if (found.length > 0) differences.push([`seed ${String(seed + at)}:`, ...found].join('\n'));
    await pair.run('DROP TABLE IF EXISTS indexed');
  }
  expect(differences.join('\n\n')).toBe('');
});

test('queries and indexes follow the locale of their database', { timeout: 3_600_000 }, async () => {
  const usual = pair;
  onTestFinished(() => {
    pair = usual;
  });
  const locale = process.env['KLUSTER_TEST_LOCALE'] ?? "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'";
  pair = await usual.withDatabase('spoken', `TEMPLATE template0 ${locale}`);
  const generator = new QueryGenerator(seed + 4);
  const found: (string | undefined)[] = [];
  for (const sql of ["SET TimeZone = 'Europe/Berlin'", ...generatedTables, ...indexedObjects])
    await pair.run(sql);
  for (const table of tableNames) await pair.run(generator.rows(table, rowsPerTable));
  for (let count = 0; count < queries / 5; count += 1) found.push(await pair.compare(generator.query()));
  for (let at = 1; at < schemas; at += 1) {
    found.push(...(await compareIndexed(new IndexGenerator(seed - at))));
    await pair.run('DROP TABLE IF EXISTS indexed');
  }
  expect(found.filter((text) => text !== undefined).join('\n')).toBe('');
});
