import { escapeLiteral, type Client } from 'pg';
import { indexDefinitions, type IndexCase } from './index-values.ts';
import { shardWork } from './shard-work.ts';

/** Spans look up about one key for each bit of a time. */
const fewRows = 130;

/**
 * The indexes are on `same(…)`, because MySQL would index most plain columns itself.
 */
export async function prepareIndexComparison(session: Client): Promise<void> {
  await session.query(indexDefinitions);
  await session.query(`SET TimeZone = 'Europe/Berlin';
    CREATE FUNCTION same(anyelement) RETURNS anyelement IMMUTABLE LANGUAGE plpgsql COST 1 AS 'BEGIN RETURN $1; END';
    CREATE FUNCTION pg_temp.differing(conditions text[]) RETURNS SETOF text LANGUAGE plpgsql AS $$
      DECLARE condition text; expected int[]; found int[];
      BEGIN
        FOREACH condition IN ARRAY conditions LOOP
          EXECUTE 'SELECT ARRAY(SELECT id FROM plain WHERE ' || condition || ' ORDER BY id + 0)' INTO expected;
          EXECUTE 'SELECT ARRAY(SELECT id FROM indexed WHERE ' || condition || ' ORDER BY id + 0)' INTO found;
          IF expected <> found THEN RETURN NEXT format('%s: %s instead of %s', condition, found[:9], expected[:9]); END IF;
        END LOOP;
      END $$`);
}

async function column(session: Client, text: string, values: unknown[] = []): Promise<string[]> {
  const { rows } = await session.query<[string]>({ text, values, rowMode: 'array' });
  return rows.map(([value]) => value);
}

/** A query for `id` and `content` of the only index column of this kind, in a table on shard 1. */
export async function storedContents(session: Client, table: string, kind: string): Promise<string> {
  const [source] = await column(session, 'SELECT fields[1] FROM kluster.query_on_shard(1, $1) AS fields', [
    `SELECT CONCAT('SELECT id, ${kind === 'terms' ? '' : 'HEX'}(', COLUMN_NAME, ') FROM \`', TABLE_SCHEMA, '\`.', TABLE_NAME)
       FROM information_schema.COLUMNS WHERE TABLE_NAME = '${table}' AND COLUMN_NAME LIKE 'kluster$${kind}%'`,
  ]);
  if (source === undefined) throw new Error(`${table} has no column for ${kind}`);
  return `SELECT fields[1]::int AS id, fields[2] COLLATE "C" AS content
            FROM kluster.query_on_shard(1, ${escapeLiteral(source)}) AS fields`;
}

async function misplacedKeys(
  session: Client,
  { options = '', isUnordered }: IndexCase,
  value: string,
): Promise<string[]> {
  const order = options === 'text_pattern_ops' ? 'COLLATE "C"' : options.replace(/\w+_ops/u, '');
  const places =
    isUnordered === true
      ? `min(id) OVER (PARTITION BY ${value}) AS expected, min(id) OVER (PARTITION BY content) AS found`
      : `rank() OVER (ORDER BY ${value} ${order}) AS expected, rank() OVER (ORDER BY content) AS found`;
  return column(
    session,
    `SELECT format('%L has the key %s', value, content)
       FROM (SELECT *, ${places} FROM plain JOIN (${await storedContents(session, 'indexed', 'sort')}) AS stored USING (id)) AS placed
      WHERE expected <> found`,
  );
}

/** Those of the class that compare two of its values. */
const operatorsOfIndex = `
  SELECT format('OPERATOR(%s.%s)', oprnamespace::regnamespace, oprname)
    FROM pg_index JOIN pg_opclass AS class ON class.oid = indclass[0] JOIN pg_amop ON amopfamily = opcfamily
    JOIN pg_operator AS operator ON operator.oid = amopopr
   WHERE indexrelid = 'tried'::regclass AND amoppurpose = 's' AND amoplefttype = opcintype AND amoprighttype = opcintype
     AND oprname !~ '^~\\*?$'`;

/** Returns the expression of the index. */
async function createTables(session: Client, tried: IndexCase): Promise<string> {
  const { type, method = 'btree', options = '', values, isParsed = false } = tried;
  const stored = isParsed ? 'text' : type;
  const value = isParsed ? `as_${type}(value)` : 'same(value)';
  const more = tried.more ?? `SELECT NULL::${stored} FROM generate_series(1, ${String(fewRows * 2)})`;
  for (const table of ['plain', 'indexed']) await session.query(`DROP TABLE IF EXISTS ${table}`);
  if (isParsed)
    await session.query(
      `CREATE FUNCTION as_${type}(text) RETURNS ${type} IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'`,
    );
  await session.query(`CREATE TEMPORARY TABLE plain (id serial, value ${stored});
    INSERT INTO plain (value) VALUES (${values.map((text) => escapeLiteral(text)).join('), (')}), (NULL);
    INSERT INTO plain (value) ${more}`);
  await session.query(`CREATE TABLE indexed (id int PRIMARY KEY, value ${stored}) WITH (shard = 1);
    CREATE INDEX tried ON indexed USING ${method} (${value} ${options})`);
  await session.query('INSERT INTO indexed SELECT * FROM plain');
  await session.query('ANALYZE indexed');
  return value;
}

/** What differs from a temporary table with the same rows, and the searches that read too many. */
export async function faultsOfIndex(session: Client, tried: IndexCase): Promise<string[]> {
  const { type, method = 'btree', values, conditions = [] } = tried;
  const literals = values.map((value) => `${escapeLiteral(value)}::${type.replace(/ COLLATE.*/u, '')}`);
  const hasSortKeys = method === 'btree' || method === 'hash';
  const selective = tried.selective ?? (hasSortKeys ? literals.map((value) => `v = ${value}`) : []);
  const indexed = await createTables(session, tried);
  const ofIndex = (condition: string): string => condition.replaceAll(/(?<![\w'])v(?= )/gu, indexed);
  const operators = await column(session, operatorsOfIndex);
  const all = operators.flatMap((operator) => literals.map((value) => `v ${operator} ${value}`));
  const faults = await column(session, 'SELECT pg_temp.differing($1)', [
    [...all, ...conditions, ...selective, 'v IS NULL', 'v IS NOT NULL'].map(ofIndex),
  ]);
  if (hasSortKeys) faults.push(...(await misplacedKeys(session, tried, indexed)));
  for (const condition of tried.selective ?? selective.slice(-2)) {
    const query = `SELECT id FROM indexed WHERE ${ofIndex(condition)}`;
    const { rowsRead } = await shardWork(session, () => session.query(query), [1]);
    if (rowsRead > fewRows) faults.push(`${condition} reads ${String(rowsRead)} rows`);
  }
  return faults;
}
