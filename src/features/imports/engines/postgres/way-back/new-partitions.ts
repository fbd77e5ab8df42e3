import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { isLastingFault } from '../../../../../base/engines/faults.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { textOf } from '../../../../../base/engines/sql.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import { typedRows } from '../definitions/catalog-query.ts';
import { passClusterGate } from '../gate/cluster-gate.ts';
import { guardTables } from '../gate/source-triggers.ts';
import type { Sides } from './state.ts';

// After the cut-over a partition is created in the old database first, so that the way back has a place for its first row.

const NewPartition = Type.Object({
  oid: Type.Integer(),
  /** These three are quoted. */
  name: Type.String(),
  schema: Type.String(),
  parent: Type.String(),
  statements: Type.String(),
});
export type NewPartition = Static<typeof NewPartition>;

const partitions = `
  SELECT c.oid::int8, c.oid::regclass::text AS name, relnamespace::regnamespace::text AS schema, inhparent::regclass::text AS parent,
         format('CREATE TABLE %s PARTITION OF %s %s %s; ALTER TABLE %1$s OWNER TO %5$s', c.oid::regclass, inhparent::regclass,
                pg_get_expr(relpartbound, 0), 'PARTITION BY ' || pg_get_partkeydef(c.oid), relowner::regrole) AS statements
    FROM pg_class c JOIN pg_inherits ON inhrelid = c.oid
   WHERE relispartition AND relkind IN ('r', 'p') AND c.oid <> ALL ($1::oid[]) ORDER BY c.oid`;

/** Those that only the old database has, and that are not left out. A lower level shows when the cluster has its parent. */
export async function missingPartitions(
  { source, cluster }: Sides,
  plan: ImportPlan,
): Promise<readonly NewPartition[]> {
  const planned = textArray([...plan.tables, ...plan.partitionedTables].map(({ oid }) => String(oid)));
  const all = await typedRows(source, NewPartition, partitions, [planned]);
  const missing = await cluster.rows(
    `SELECT name FROM json_to_recordset($1) AS one (name text, schema text, parent text)
      WHERE to_regclass(name) IS NULL AND to_regnamespace(schema) IS NOT NULL AND to_regclass(parent) IS NOT NULL`,
    [JSON.stringify(all)],
  );
  const names = new Set(missing.map((row) => textOf(row, 'name')));
  return all.filter(({ name }) => names.has(name) && !plan.leftOut.includes(`table ${name}`));
}

/** @throws KlusterError import_source_changed */
export async function addPartition(
  { source, cluster }: Sides,
  name: string,
  partition: NewPartition,
): Promise<void> {
  await guardTables(source, name, [partition], 1);
  // The way back would delete them.
  if ((await source.query(`SELECT FROM ${partition.name} LIMIT 1`)).length > 0)
    throw new KlusterError(
      'import_source_changed',
      `the new partition ${partition.name} of the old database has rows, so the cluster does not get it. Replace it by an empty one, and write the rows to the cluster`,
    );
  await passClusterGate(cluster, name, 'cut over');
  try {
    // Applications wait behind its lock.
    await cluster.query(`BEGIN; SET LOCAL lock_timeout = '1s'; ${partition.statements}; COMMIT`);
  } catch (error) {
    if (isLastingFault(error)) await cluster.query('ROLLBACK');
    throw error;
  }
}
