import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import type { OldColumn, OldTable } from './old-tables.ts';

/** Parts of the statements that write to the old database. A row on its way there is an array of texts, its cells. */

/** The keys of the rows that have changed in the cluster. `old` has the cells that find the row in the old database. */
export const keys = 'pg_temp.kluster_import_keys';
/**
 * What happens to the rows of the old database, by their `ctid`. A row with a `wave` is deleted first, and inserted again
 * afterwards if it has cells.
 */
export const changes = 'pg_temp.kluster_import_changes';

/** They are in the old database, because a transaction can change more rows than fit into memory. */
export const temporaryTables = `
  CREATE TABLE ${keys} (
    tab oid, part integer, id text COLLATE "C", key text[], old text[], bytes bigint, shard integer,
    is_late boolean NOT NULL DEFAULT false, PRIMARY KEY (tab, part, id)) ON COMMIT DELETE ROWS;
  CREATE TABLE ${changes} (tab oid, tid tid, kind text, cells text[], wave integer, UNIQUE (tab, tid)) ON COMMIT DELETE ROWS;
  CREATE INDEX ON ${changes} (tab, wave) WHERE wave IS NOT NULL`;

export const namesOf = (columns: readonly OldColumn[], prefix = ''): string =>
  columns.map(({ name }) => `${prefix}${quoteIdentifier(name)}`).join(', ');

export const collated = (value: string, collation: string | null): string =>
  collation === null ? value : `(${value} COLLATE ${collation})`;

/** A subquery with the cells as typed columns. The slice reads a long array once instead of once for each column. */
export function typed(columns: readonly OldColumn[], cells: string): string {
  const values = columns.map(({ name, type, collation }, index) => {
    const value = `flat.cells[${String(index + 1)}]::${type}`;
    return `${collated(value, collation)} AS ${quoteIdentifier(name)}`;
  });
  return `LATERAL (SELECT ${values.join(', ')} FROM (SELECT (${cells})[:] AS cells OFFSET 0) AS flat OFFSET 0)`;
}

export const cellsOf = (columns: readonly OldColumn[], alias: string): string =>
  `ARRAY[${columns.map(({ name }) => `${alias}.${quoteIdentifier(name)}::text`).join(', ')}]::text[]`;

/** Unlike the operators, it exists for all types, and tells 1.0 from 1.00. */
export const textOfRow = (columns: readonly OldColumn[], alias: string): string =>
  `(ROW(${namesOf(columns, `${alias}.`)})::text COLLATE pg_catalog."C")`;

export const haveSameText = (columns: readonly OldColumn[], one: string, other: string): string =>
  `${textOfRow(columns, one)} = ${textOfRow(columns, other)}`;

export const storedColumns = (table: OldTable): readonly OldColumn[] =>
  table.columns.filter(({ isGenerated }) => !isGenerated);

/** Operators are not found for all domains, such as those of enumerations. */
export function comparable(table: OldTable, column: string, prefix: string): string {
  const baseType = table.columns.find(({ name }) => name === column)?.baseType ?? null;
  return `${prefix}${quoteIdentifier(column)}${baseType === null ? '' : `::${baseType}`}`;
}
