import { quotedName } from '../../../../../base/core/parameters/sql-name.ts';
import { hidden } from '../../../../../base/core/user-values.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOrNull, type SqlSession } from '../../../../../base/engines/sql.ts';
import type { Finding } from '../../../core/findings.ts';
import type { PlannedTable } from '../../../core/plan.ts';
import type { TableShape } from '../definitions/table-shapes.ts';
import type { Read } from './reading.ts';

// The cluster computes generated columns itself. "Immutable" functions can give other results there: the stemmers change with
// the version of PostgreSQL, and the case of letters with the locale. The comparison would show it only after the copy.

interface Sides {
  readonly source: SqlSession;
  /** With the definitions of the source. */
  readonly cluster: SqlSession;
}

interface Context {
  readonly read: Read;
  readonly tables: readonly PlannedTable[];
  readonly keepsLetters: boolean;
  readonly targetVersion: number;
}

type Column = TableShape['columns'][number] & { readonly generated: string };

const rowsAtOnce = 500;
/** In ms; the next row that is not ASCII may be at the end of the table. */
const scanMs = 6 * 3_600_000;
const majorOf = (version: number): string => String(Math.floor(version / 10_000));

interface Risk {
  readonly cause: string;
  readonly advice: string;
  readonly sparesAscii: boolean;
}

function riskOf({ type, generated }: Column, { read, keepsLetters, targetVersion }: Context): Risk | null {
  const [from, to] = [majorOf(read.relations.sourceVersion), majorOf(targetVersion)];
  const searches = /tsvector|tsquery|ts_lexize/u.test(`${type} ${generated}`);
  if (searches && from !== to)
    return {
      cause: `Text search can find other stems in PostgreSQL ${from} of the source than in ${to} of the cluster.`,
      advice: `Import into a cluster with PostgreSQL ${from}, or let a trigger fill the column on the source (ALTER COLUMN … DROP EXPRESSION).`,
      sparesAscii: false,
    };
  if (keepsLetters || !(searches || /\b(?:upper|lower|initcap)"?\(/u.test(generated))) return null;
  return {
    cause: 'The locale of the source can change the case of letters in another way than that of the cluster.',
    advice:
      'Name a collation in the expression, or let a trigger fill the column on the source (ALTER COLUMN … DROP EXPRESSION).',
    sparesAscii: true,
  };
}

/** Lets the cluster compute the column for the rows of the source, up to the first that differs. */
async function firstDifference({ source, cluster }: Sides, table: TableShape, column: Column, risk: Risk) {
  const used = table.columns.filter(({ name }) => name === column.name || column.generated.includes(name));
  const names = used.map(({ name }) => name).join(', ');
  const labels = used.map((_, place) => `v${String(place)}`);
  const compare = `
    SELECT left(stored, 200) AS stored, left(computed, 200) AS computed FROM (
      SELECT ${column.name}::text COLLATE "C", ((${column.generated})::${column.type})::text COLLATE "C"
        FROM (SELECT ${used.map(({ name, type }) => `${name}::${type} AS ${name}`).join(', ')}
                FROM unnest(${used.map((_, place) => `$${String(place + 1)}::text[]`).join(', ')}) AS given (${names})) AS typed
    ) AS pair (stored, computed) WHERE stored IS DISTINCT FROM computed LIMIT 1`;
  await source.query(
    `BEGIN READ ONLY; DECLARE generated NO SCROLL CURSOR FOR
       SELECT * FROM (SELECT ${used.map(({ name }) => `${name}::text`).join(', ')} FROM ONLY ${table.name}) AS one (${labels.join(', ')})
        WHERE ${risk.sparesAscii ? "one::text ~ '[^[:ascii:]]'" : 'true'}`,
  );
  for (;;) {
    const rows = await source.query(`FETCH ${String(rowsAtOnce)} FROM generated`, { timeoutMs: scanMs });
    const [found] = await cluster.rows(
      compare,
      labels.map((label) => textArray(rows.map((row) => textOrNull(row, label)))),
    );
    if (found === undefined && rows.length === rowsAtOnce) continue;
    await source.query('ROLLBACK');
    return (
      found &&
      `${textOrNull(found, 'stored') ?? 'NULL'} would become ${textOrNull(found, 'computed') ?? 'NULL'}`
    );
  }
}

export async function generatedFindings(sides: Sides, context: Context): Promise<readonly Finding[]> {
  const { relations, definitions } = context.read;
  const shapes = new Map(definitions.catalogs.tables.map((one) => [one.oid, one]));
  await sides.cluster.rows("SELECT set_config('search_path', $1, false)", [
    `pg_catalog, ${relations.searchPath}`,
  ]);
  const findings: Finding[] = [];
  for (const { oid, schema, name, columns } of context.tables) {
    const shape = shapes.get(oid);
    for (const [place, { generated, ...rest }] of shape?.columns.entries() ?? []) {
      if (shape === undefined || generated === null) continue;
      const risk = riskOf({ ...rest, generated }, context);
      if (risk === null) continue;
      const example = await firstDifference(sides, shape, { ...rest, generated }, risk);
      const effect =
        example === undefined
          ? 'All present rows get the same values, but later ones may not.'
          : `This generated column would get other values: ${hidden}.`;
      findings.push({
        severity: example === undefined ? 'warning' : 'error',
        topic: 'value',
        object: `column ${quotedName([schema, name, columns[place]?.name ?? ''])}`,
        problem: `${risk.cause} ${effect}`,
        ...(example !== undefined && { user_values: [example] }),
        advice: risk.advice,
      });
    }
  }
  return findings;
}
