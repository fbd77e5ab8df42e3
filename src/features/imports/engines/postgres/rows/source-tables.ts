import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { textArray } from '../../../../../base/engines/postgres/text-array.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';
import { textOf, type SqlSession } from '../../../../../base/engines/sql.ts';
import { parseLsn, Snapshot } from '../../../core/rows/snapshot.ts';
import { shownName } from '../../../core/plan.ts';
import { SourceTable, type TableName } from '../../../core/source-table.ts';

/** The text of `money` depends on the locale; in this one it has the digits that are stored. */
export const rowSettings = { lc_monetary: 'C' } as const;

export const qualified = ({ schema, name }: TableName): string =>
  `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;

export const columnList = (columns: readonly { readonly name: string }[], prefix = ''): string =>
  columns.map(({ name }) => `${prefix}${quoteIdentifier(name)}`).join(', ');

/** A deferrable key can have duplicates for a while, and generated values are not replicated. */
const usableKey = `
  SELECT json_agg(attname ORDER BY attnum)
    FROM pg_index JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
   WHERE indrelid = class.oid AND indimmediate AND indisvalid
     AND CASE class.relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
  HAVING bool_and(attgenerated = '')`;

/** Those that the source still has, as they are now. */
export async function readSourceTables(
  session: SqlSession,
  tables: readonly { readonly oid: number }[],
): Promise<readonly SourceTable[]> {
  const rows = await session.rows(
    `SELECT json_build_object(
              'oid', class.oid::bigint, 'schema', nspname, 'name', relname, 'key', (${usableKey}),
              'columns', (SELECT coalesce(json_agg(json_build_object('name', attname, 'typeOid', atttypid::bigint,
                                   'typeModifier', atttypmod, 'isGenerated', attgenerated <> '') ORDER BY attnum), '[]')
                            FROM pg_attribute WHERE attrelid = class.oid AND attnum > 0 AND NOT attisdropped)) AS facts
       FROM unnest($1::oid[]) WITH ORDINALITY AS wanted (oid, place) JOIN pg_class AS class USING (oid)
       JOIN pg_namespace ON pg_namespace.oid = relnamespace ORDER BY wanted.place`,
    [textArray(tables.map(({ oid }) => String(oid)))],
  );
  return Value.Parse(
    Type.Array(SourceTable),
    rows.map((row): unknown => JSON.parse(textOf(row, 'facts'))),
  );
}

/** Begins a transaction in which all tables are read at one moment. */
export async function beginSnapshot(session: SqlSession): Promise<Snapshot> {
  await session.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
  const [row = {}] = await session.rows(
    'SELECT pg_current_snapshot()::text AS snapshot, pg_current_wal_insert_lsn()::text AS lsn',
  );
  await session.query('SAVEPOINT unlocked');
  return new Snapshot(textOf(row, 'snapshot'), parseLsn(textOf(row, 'lsn')));
}

/**
 * Runs `work` while nobody writes to the table. New writers wait for at most a tenth of a second beyond that.
 * @returns null if the present writers did not end in this time
 */
export async function withoutWriters<T>(
  session: SqlSession,
  table: SourceTable,
  work: () => Promise<T>,
): Promise<T | null> {
  const isLocked = await session
    .query(
      `BEGIN; SET LOCAL lock_timeout = 100; SET LOCAL idle_in_transaction_session_timeout = 1000;
            LOCK TABLE ONLY ${qualified(table)} IN SHARE MODE`,
    )
    .then(
      () => true,
      (error: unknown) => {
        if (error instanceof EngineSqlError && error.sqlState === '55P03') return false;
        throw error;
      },
    );
  const result = isLocked ? await work() : null;
  await session.query('ROLLBACK');
  return result;
}

/**
 * Locks the table that is read next, and releases the one before, so that the application's TRUNCATE waits only while its table
 * is read.
 * @returns false if the table has got new files since the snapshot, which then cannot read it
 */
export async function turnToTable(session: SqlSession, table: SourceTable): Promise<boolean> {
  await session.query(`ROLLBACK TO unlocked; LOCK TABLE ONLY ${qualified(table)} IN ACCESS SHARE MODE`);
  const [row] = await session.rows(
    'SELECT relfilenode = pg_relation_filenode($2::regclass) AS is_same FROM pg_class WHERE oid = $1',
    [table.oid, qualified(table)],
  );
  return row?.['is_same'] === true;
}

/** Gives the errors that a retry cannot solve their meaning for the import. */
export function sourceFault(error: unknown, table?: TableName): unknown {
  if (!(error instanceof EngineSqlError)) return error;
  const { sqlState = '', userValues } = error;
  const message = table === undefined ? error.message : `${shownName(table)}: ${error.message}`;
  if (/^(?:42P01|42703|3F000)$/u.test(sqlState))
    return new KlusterError('import_source_changed', message, { userValues });
  if (sqlState.startsWith('22')) return new KlusterError('import_value_refused', message, { userValues });
  return /^(?:42|0A|54)/u.test(sqlState)
    ? new KlusterError('import_rows_unreadable', message, { userValues })
    : error;
}
