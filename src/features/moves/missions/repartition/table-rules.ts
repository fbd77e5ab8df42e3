import { sourceRowColumn } from '../../../../base/changes/copy-notes.ts';
import type { Violation } from '../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../base/engines/postgres/quote.ts';
import { readTableShape, type TableShape } from '../../../../base/engines/postgres/table-shape.ts';
import { textArray } from '../../../../base/engines/postgres/text-array.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { logsActions, logSettings } from '../../../../base/changes/postgres/log-settings.ts';
import { violatedLogRules } from '../../../../base/engines/mysql/move-obstacles.ts';
import type { TableName } from './prepared.ts';
import { pairViolation, type TablePair } from './table-pairs.ts';

const shown = ({ schema, name }: TableName): string => `${schema}.${name}`;
export const quoted = ({ schema, name }: TableName): string =>
  `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;

/** The violated rules of the tables, checked on compute nodes of both clusters. */
export async function tableViolations(
  source: SqlSession,
  target: SqlSession,
  pairs: readonly TablePair[],
): Promise<readonly Violation[]> {
  const found: Violation[] = [];
  for (const { from, to } of pairs) {
    const [there, here] = [await readTableShape(source, from), await readTableShape(target, to)];
    if (there === null)
      found.push(
        pairViolation(shown(from), 'must be a table of the source cluster whose rows are on shards'),
      );
    if (here === null)
      found.push(pairViolation(shown(to), 'must be a table of the target cluster whose rows are on shards'));
    if (there === null || here === null) continue;
    const rules = [
      ...columnRules(there, here),
      ...(await sourceRules(source, there)),
      ...(await targetRules(target, here, pairs)),
      ...(await sequenceRules(target, here)),
      ...(await inheritanceRules(source, there)),
      ...(await inheritanceRules(target, here)),
    ];
    found.push(...rules.map((rule) => pairViolation(`${shown(from)}=>${shown(to)}`, rule)));
  }
  return found;
}

export function columnRules(from: TableShape, to: TableShape): readonly string[] {
  const rules: string[] = [];
  const there = new Map(from.columns.map((column) => [column.name, column]));
  for (const column of to.columns) {
    const same = there.get(column.name);
    there.delete(column.name);
    if (same === undefined) rules.push(`both must have a column ${column.name}, but the first has none`);
    else if (same.type !== column.type)
      rules.push(`column ${column.name} must have one type, but is ${same.type} and ${column.type}`);
    else if (column.isGenerated && !same.isGenerated)
      rules.push(`column ${column.name} must not be generated in the second, because it is not in the first`);
  }
  for (const name of there.keys()) rules.push(`both must have a column ${name}, but the second has none`);
  if (from.columns.some(({ name }) => name === sourceRowColumn.name))
    rules.push(`no column may be called ${sourceRowColumn.name}, which is needed while rows are copied`);
  if (from.key.length === 0 && from.parts.some(({ rowColumn }) => rowColumn === null))
    rules.push('a partitioned table whose partitions have primary keys must have one itself');
  return rules;
}

async function sourceRules(
  session: SqlSession,
  { schema, name, key, parts }: TableShape,
): Promise<readonly string[]> {
  const rules: string[] = [];
  const renamed = await session.rows(
    `SELECT attname::text AS name FROM pg_attribute
      WHERE attrelid = $1::regclass AND attname = ANY ($2::text[]) AND atttypid IN (SELECT type FROM kluster.enum_labels)`,
    [quoted({ schema, name }), textArray(key)],
  );
  for (const row of renamed)
    rules.push(
      `column ${textOf(row, 'name')} of the primary key must not be of an enumeration whose values were renamed`,
    );
  const cascading = await session.rows(
    `SELECT conname::text AS name FROM pg_constraint
      WHERE conrelid = $1::regclass AND contype = 'f' AND (confdeltype IN ('c', 'n') OR confupdtype IN ('c', 'n'))`,
    [quoted({ schema, name })],
  );
  const shards = new Set(parts.map(({ shard }) => shard));
  for (const shard of shards) {
    const settings = await logSettings(session, shard === 'all' ? null : shard);
    rules.push(...violatedLogRules(settings).map((rule) => `on a shard of the first, ${rule}`));
    if (cascading.length > 0 && !logsActions(settings))
      rules.push(
        `its foreign key ${cascading.map((row) => textOf(row, 'name')).join(', ')} must not change rows, because this version of MySQL does not log that`,
      );
  }
  return [...new Set(rules)];
}

async function targetRules(
  session: SqlSession,
  { schema, name }: TableShape,
  pairs: readonly TablePair[],
): Promise<readonly string[]> {
  const rules: string[] = [];
  const table = quoted({ schema, name });
  const rows = await session.rows(`SELECT 1 AS found FROM ${table} LIMIT 1`);
  if (rows.length > 0) rules.push('the second must be empty');
  // A foreign key of a partitioned table has an entry for each partition too, and these get the rows of their table.
  const links = await session.rows(
    `SELECT key.conname::text AS key, schema.nspname::text AS schema, other.relname::text AS name
       FROM pg_constraint AS key
       JOIN pg_class AS other ON other.oid = CASE key.conrelid WHEN $1::regclass THEN key.confrelid ELSE key.conrelid END
       JOIN pg_namespace AS schema ON schema.oid = other.relnamespace
      WHERE key.contype = 'f' AND $1::regclass IN (key.conrelid, key.confrelid)
        AND NOT EXISTS (SELECT FROM unnest($2::text[]) AS filled (name)
                         WHERE to_regclass(filled.name) IN (SELECT other.oid::regclass UNION ALL SELECT pg_partition_ancestors(other.oid)))`,
    [table, textArray(pairs.map(({ to }) => quoted(to)))],
  );
  for (const link of links) {
    const other = { schema: textOf(link, 'schema'), name: textOf(link, 'name') };
    rules.push(
      `the foreign key ${textOf(link, 'key')} links the second with ${shown(other)}, which gets no rows here: add it afterwards`,
    );
  }
  return rules;
}

/** At the end of the job, each sequence is advanced beyond the values of its column. */
async function sequenceRules(session: SqlSession, table: TableShape): Promise<readonly string[]> {
  const owning = table.columns.filter(({ sequence }) => sequence !== null).map(({ name }) => name);
  const rows = await session.rows(
    `SELECT attname::text AS name FROM pg_attribute JOIN pg_type ON pg_type.oid = atttypid
      WHERE attrelid = $1::regclass AND attname = ANY ($2::text[]) AND (typcategory <> 'N' OR atttypid = 'money'::regtype)`,
    [quoted(table), textArray(owning)],
  );
  return rows.map(
    (row) =>
      `column ${textOf(row, 'name')} of the second must not own a sequence, because it has no numbers from which the sequence could continue: use ALTER SEQUENCE … OWNED BY NONE, and set the sequence yourself`,
  );
}

/** Queries of such a table also return the rows of the other tables, which are not copied. */
async function inheritanceRules(
  session: SqlSession,
  { schema, name }: TableName,
): Promise<readonly string[]> {
  const rows = await session.rows(
    `SELECT inhrelid::regclass::text AS heir FROM pg_inherits JOIN pg_class ON pg_class.oid = inhrelid
      WHERE inhparent = $1::regclass AND NOT relispartition`,
    [quoted({ schema, name })],
  );
  return rows.map((row) => `${textOf(row, 'heir')} must not inherit from ${shown({ schema, name })}`);
}
