import Type from 'typebox';
import { floatSentinels } from '../../../../../base/changes/rows/sentinels.ts';
import { quotedName } from '../../../../../base/core/parameters/sql-name.ts';
import { hidden, valuesField } from '../../../../../base/core/user-values.ts';
import { quoteIdentifier, quoteText } from '../../../../../base/engines/postgres/quote.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { numberOf, textOf, textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { Finding } from '../../../core/findings.ts';
import { shownName, type PlannedColumn, type PlannedTable } from '../../../core/plan.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import { isSeparateCheck } from '../definitions/check-kinds.ts';

/** A kind of row that the cluster would refuse. */
interface Test {
  readonly object: string;
  readonly condition: string;
  /** An expression for the example. */
  readonly value: string;
  readonly problem: string;
  readonly advice: string;
}

export interface ValueLimits {
  /** The smallest max_allowed_packet of the shards. */
  readonly packetBytes: number;
  /** server_version_num of the compute nodes. */
  readonly targetVersion: number;
  /** Nothing has made sure that the texts of the source can be converted to UTF-8. */
  readonly hasUncheckedText: boolean;
  /** The collation of the source that equals the cluster's, if the default one does not. */
  readonly newOrder: string | null;
}

/** Reading a table takes as long as it is large. */
const scanMs = 6 * 3_600_000;

/** The same rule as in compute/src/types/type_map.c: other numbers have room for NaN, or are stored as text. */
function fillsDecimal(typmod: number): boolean {
  const precision = (typmod - 4) >> 16;
  const scale = (((typmod - 4) & 0x7ff) ^ 1024) - 1024;
  return typmod >= 4 && precision === 65 && scale >= 0 && scale <= 30;
}

const years = 'MySQL stores only the years 1 to 9999';
const byInfinity = 'Replace the values on the source, for example by infinity or NULL.';

/** The same rules as in compute/src/types/value.c. */
function valueRule({
  name,
  baseType,
  typmod,
}: PlannedColumn): Pick<Test, 'condition' | 'problem' | 'advice'> | null {
  const column = quoteIdentifier(name);
  switch (baseType) {
    case 'float8':
      return {
        condition: `${column} IN (${[...floatSentinels.keys()].map((number) => quoteText(number)).join(', ')})`,
        problem: 'Shards store NaN or an infinity as this number',
        advice: 'Round the values on the source.',
      };
    case 'numeric':
      return fillsDecimal(typmod)
        ? {
            condition: `${column} = 'NaN'`,
            problem: 'A column of exactly 65 digits has no room for NaN',
            advice: 'Give the column another precision on the source, or none.',
          }
        : null;
    case 'date':
      return {
        condition: `${column} NOT BETWEEN '0001-01-01' AND '9999-12-31' AND isfinite(${column})`,
        problem: years,
        advice: byInfinity,
      };
    case 'timestamp':
    case 'timestamptz':
      return {
        condition: `${column} NOT BETWEEN '0001-01-01' AND '9999-12-31 23:59:59.999997' AND isfinite(${column})`,
        problem: `${years}, without their last two microseconds`,
        advice: byInfinity,
      };
    default:
      return null;
  }
}

const infiniteIntervalsVersion = 170_000;

/** Arrays are searched as text, because an older source does not know such values. */
function intervalRule(
  { name, baseType }: PlannedColumn,
  targetVersion: number,
): ReturnType<typeof valueRule> {
  if (targetVersion >= infiniteIntervalsVersion || !/^_?interval$/u.test(baseType)) return null;
  const column = quoteIdentifier(name);
  return {
    condition: baseType === 'interval' ? `NOT isfinite(${column})` : `${column}::text ~ 'infinity'`,
    problem: 'The PostgreSQL of the cluster has no infinite intervals',
    advice: 'Replace the values on the source, or use a cluster with PostgreSQL 17 or newer.',
  };
}

const shortTypes = /^(?:bool|int[248]|float[48]|date|time.*|uuid|oid|money|interval)$/u;
/** `octet_length` reads only the header of their values. */
const textTypes = /^(?:text|varchar|bpchar)$/u;
/** No method of PostgreSQL compresses better than this, and the text of a value is not much longer than the value. */
const largestGrowth = 1000;

/** A row reaches its shard in one statement, in which a byte of `bytea` is two digits. */
function sizeTest(table: PlannedTable, packetBytes: number): readonly Test[] {
  const least = Math.floor(packetBytes / largestGrowth);
  const sizes = table.columns
    .filter(({ baseType }) => !shortTypes.test(baseType))
    .map(({ name, baseType }) => {
      const column = quoteIdentifier(name);
      if (baseType === 'bytea') return `2 * coalesce(octet_length(${column}), 0)::int8`;
      if (textTypes.test(baseType)) return `coalesce(octet_length(${column}), 0)::int8`;
      return `CASE WHEN pg_column_size(${column}) > ${String(least)} THEN octet_length(${column}::text)::int8 ELSE 0 END`;
    });
  if (sizes.length === 0) return [];
  const size = `(${sizes.join(' + ')})`;
  return [
    {
      object: `table ${shownName(table)}`,
      condition: `${size} >= ${String(packetBytes)}`,
      value: `pg_size_pretty(${size})`,
      problem: `A row must fit into max_allowed_packet of the shards, ${String(packetBytes)} bytes, in which bytea counts twice`,
      advice: 'Raise max_allowed_packet of all shards, or shorten the values on the source.',
    },
  ];
}

const Facts = Type.Object({
  toastBytes: Type.Number(),
  /** The columns with the collation of the database. */
  ordered: Type.Array(Type.String()),
  conditions: Type.Array(Type.Object({ name: Type.String(), text: Type.String() })),
});

/** Only a comparison with `<` or `>` depends on the order. */
const facts = `
  SELECT coalesce(pg_relation_size(nullif(c.reltoastrelid, 0)), 0) AS "toastBytes", ordered,
         ARRAY(SELECT json_build_object('name', name, 'text', text) FROM (
                 SELECT 'the check ' || quote_ident(conname), pg_get_expr(conbin, conrelid) FROM pg_constraint k
                  WHERE conrelid = c.oid AND contype = 'c' AND conkey && numbers AND NOT ${isSeparateCheck}
                 UNION ALL
                 SELECT 'the bounds of the partition', bounds FROM pg_get_partition_constraintdef(c.oid) AS bounds
                  WHERE bounds ~ '::(text|bpchar|character)'
               ) AS rule (name, text) WHERE text ~ ' [<>]=? ') AS conditions
    FROM pg_class c, LATERAL (
      SELECT coalesce(array_agg(attname::text), '{}') AS ordered, array_agg(attnum) AS numbers FROM pg_attribute
       WHERE attrelid = c.oid AND NOT attisdropped AND attcollation = 'pg_catalog."default"'::regcollation) AS texts
   WHERE c.oid = $1`;

/** With a collation, the rows have the order of the cluster. */
function rowsOf(table: PlannedTable, ordered: readonly string[], collation: string | null): string {
  const columns = table.columns.map(({ name }) => {
    const column = quoteIdentifier(name);
    return collation !== null && ordered.includes(name)
      ? `${column} COLLATE ${quoteIdentifier(collation)} AS ${column}`
      : column;
  });
  const name = quoteIdentifier(table.name);
  return `(SELECT ${['ctid', 'tableoid', ...columns].join(', ')} FROM ONLY ${quoteIdentifier(table.schema)}.${name}) AS ${name}`;
}

async function example(
  source: SqlSession,
  table: PlannedTable,
  rows: string,
  test: Test,
): Promise<readonly string[]> {
  const key = table.rowKey ?? table.primaryKey;
  const [row] = await source.query(
    `SELECT left(${key === null ? 'ctid' : `ROW(${key.map(quoteIdentifier).join(', ')})`}::text, 200) AS key,
            (${test.value})::text AS value FROM ${rows} WHERE ${test.condition} LIMIT 1`,
    { timeoutMs: scanMs },
  );
  if (row === undefined) return [];
  const value = textOrNull(row, 'value');
  return [
    `${key === null ? 'ctid' : `(${key.join(', ')})`} = ${textOf(row, 'key')}${value === null ? '' : ` with ${value}`}`,
  ];
}

async function textFindings(source: SqlSession, table: PlannedTable): Promise<readonly Finding[]> {
  const name = `${quoteIdentifier(table.schema)}.${quoteIdentifier(table.name)}`;
  try {
    await source.query(`SELECT count(convert_to((checked.*)::text, 'UTF8')) FROM ONLY ${name} AS checked`, {
      timeoutMs: scanMs,
    });
    return [];
  } catch (error) {
    if (!(error instanceof EngineSqlError && ['22021', '22P05'].includes(error.sqlState ?? ''))) throw error;
    const problem = `It has text that cannot be converted to UTF-8: ${error.message.split('statement: ').at(-1) ?? ''}.`;
    return [
      {
        severity: 'error',
        topic: 'value',
        object: `table ${shownName(table)}`,
        problem,
        ...valuesField(error.userValues),
        advice: 'Correct the text on the source.',
      },
    ];
  }
}

/** Reads the table once if it can have such rows, and a second time for an example of each kind that it has. */
export async function valueFindings(
  source: SqlSession,
  table: PlannedTable,
  limits: ValueLimits,
): Promise<readonly Finding[]> {
  const [known] = await typedRows(source, Facts, facts, [table.oid]);
  if (known === undefined) return [];
  const object = `table ${shownName(table)}`;
  const tests: readonly Test[] = [
    ...table.columns.flatMap((column) => {
      const rule = valueRule(column) ?? intervalRule(column, limits.targetVersion);
      const name = quotedName([table.schema, table.name, column.name]);
      return rule === null
        ? []
        : [{ ...rule, object: `column ${name}`, value: quoteIdentifier(column.name) }];
    }),
    ...(known.toastBytes * largestGrowth >= limits.packetBytes ? sizeTest(table, limits.packetBytes) : []),
    ...(limits.newOrder === null ? [] : known.conditions).map(({ name, text }) => ({
      object,
      condition: `NOT (${text})`,
      value: 'NULL',
      problem: `The cluster orders text by another locale. In its order, rows violate ${name}`,
      advice: 'Change the rows, or name a collation in the definition on the source.',
    })),
  ];
  const findings = limits.hasUncheckedText ? [...(await textFindings(source, table))] : [];
  if (tests.length === 0 || findings.length > 0) return findings;
  const rows = rowsOf(table, known.ordered, limits.newOrder);
  const counts = tests.map(
    ({ condition }, place) => `count(*) FILTER (WHERE ${condition}) AS "${String(place)}"`,
  );
  const [counted = {}] = await source.query(`SELECT ${counts.join(', ')} FROM ${rows}`, {
    timeoutMs: scanMs,
  });
  for (const [place, test] of tests.entries()) {
    const count = numberOf(counted, String(place));
    if (count === 0) continue;
    const values = await example(source, table, rows, test);
    const found = `${String(count)} ${count === 1 ? 'row' : 'rows'} cannot be stored${values.length === 0 ? '' : `, such as ${hidden}`}.`;
    findings.push({
      severity: 'error',
      topic: 'value',
      object: test.object,
      problem: `${found} ${test.problem}.`,
      ...valuesField(values),
      advice: test.advice,
    });
  }
  return findings;
}
