import { quotedName } from '../../core/parameters/sql-name.ts';
import { numberOf, textOf, textOrNull, type SqlAddress, type SqlSession } from '../sql.ts';
import { withPostgres } from './connection.ts';
import { mayHaveTables } from './databases.ts';
import { quoteIdentifier } from './quote.ts';

/** What a compute node knows about the indexes of the tables on shards (`compute/src/index/index_column.h`). */

export interface TablePlace {
  readonly homeDatabase: string;
  readonly schema: string;
  readonly name: string;
}

/** An index that does not work on this compute node, or not fully. */
export interface FlawedIndex {
  readonly name: string;
  /** earlier, outdated, unusable */
  readonly state: string;
  readonly reason: string;
  /** Such an index cannot be dropped alone. */
  readonly isOfConstraint: boolean;
}

export interface IndexedTable extends TablePlace {
  /** An estimate; 0 if there is none. */
  readonly rows: number;
  /** Whether compute nodes compute columns for its indexes. */
  readonly hasColumns: boolean;
  /** Whether it is from before the stamps for row locks (`compute/src/table/row_stamps.h`), or a foreign key awaits its index. `addStamps` mends both. */
  readonly lacksStamps: boolean;
  readonly flawed: readonly FlawedIndex[];
}

/** Numbers of rows. */
export interface IndexDifference {
  readonly index: string;
  /** Their index column is not computed. */
  readonly missing: number;
  /** Their index column does not fit their values. */
  readonly wrong: number;
  /** They violate the index, which is unique. Only a repair finds this out. */
  readonly duplicates: number;
}

/** As jobs take it in `table_list`. */
export const placeText = ({ homeDatabase, schema, name }: TablePlace): string =>
  quotedName([homeDatabase, schema, name]);

const relationOf = ({ schema, name }: TablePlace): string =>
  `${quoteIdentifier(schema)}.${quoteIdentifier(name)}`;

const selectIndexes = `
  SELECT nspname::text AS schema, own.relname::text AS name, greatest(own.reltuples, 0) AS rows,
         computed.table_name IS NOT NULL AS has_columns, index.relname::text AS index, flawed.state, flawed.reason,
         EXISTS (SELECT FROM pg_constraint WHERE conindid = index.oid) AS is_of_constraint,
         unstamped.table_name IS NOT NULL AS lacks_stamps
    FROM (SELECT DISTINCT table_name::oid FROM kluster.index_columns) AS computed
    FULL JOIN (SELECT table_name::oid, index_name, state, reason FROM kluster.index_states WHERE state <> 'ready') AS flawed
         USING (table_name)
    FULL JOIN (SELECT ftrelid AS table_name FROM pg_foreign_table JOIN pg_class ON oid = ftrelid
                WHERE ftserver = (SELECT oid FROM pg_foreign_server WHERE srvname = 'kluster') AND 'managed=true' = ANY (ftoptions)
                  AND NOT ftoptions && '{stamps=0,stamps=1,stamps=2}' AND relnamespace <> 'kluster'::regnamespace
                  AND relpersistence <> 't'
               UNION SELECT own.refobjid FROM pg_depend AS mark JOIN pg_depend AS own USING (classid, objid)
                WHERE classid = 'pg_constraint'::regclass AND mark.refclassid = 'pg_foreign_data_wrapper'::regclass
                  AND own.refclassid = 'pg_class'::regclass AND own.deptype = 'a') AS unstamped USING (table_name)
    JOIN pg_class AS own ON own.oid = table_name AND own.relkind <> 'p'
    JOIN pg_namespace AS schema ON schema.oid = own.relnamespace
    LEFT JOIN pg_class AS index ON index.oid = flawed.index_name
   ORDER BY rows, nspname, own.relname, index.relname`;

/**
 * The tables of the session's database with index columns, with flawed indexes or without stamps, smallest first.
 * @returns null if the database has an earlier version of the extension
 */
export async function readIndexedTables(
  session: SqlSession,
  homeDatabase: string,
): Promise<readonly IndexedTable[] | null> {
  const [extension] = await session.rows(
    "SELECT to_regclass('kluster.index_states') IS NOT NULL AS is_new FROM pg_extension WHERE extname = 'kluster'",
  );
  if (extension === undefined) return [];
  if (extension['is_new'] !== true) return null;
  const tables = new Map<string, IndexedTable>();
  for (const row of await session.rows(selectIndexes)) {
    const place = { homeDatabase, schema: textOf(row, 'schema'), name: textOf(row, 'name') };
    const flawed = [...(tables.get(placeText(place))?.flawed ?? [])];
    const name = textOrNull(row, 'index');
    if (name !== null) {
      const [state, reason] = [textOf(row, 'state'), textOrNull(row, 'reason') ?? ''];
      flawed.push({ name, state, reason, isOfConstraint: row['is_of_constraint'] === true });
    }
    const [rows, hasColumns] = [numberOf(row, 'rows'), row['has_columns'] === true];
    tables.set(placeText(place), {
      ...place,
      rows,
      hasColumns,
      flawed,
      lacksStamps: row['lacks_stamps'] === true,
    });
  }
  return [...tables.values()];
}

/** Runs `work` in each database of a compute node, one after the other. */
export async function inEachDatabase<Result>(
  address: SqlAddress,
  signal: AbortSignal,
  work: (session: SqlSession, database: string) => Promise<Result>,
): Promise<readonly Result[]> {
  const databases = await withPostgres(address, signal, (session) =>
    session.rows(`SELECT datname::text FROM pg_database WHERE ${mayHaveTables} ORDER BY 1`),
  );
  const results: Result[] = [];
  for (const database of databases.map((row) => textOf(row, 'datname')))
    results.push(await withPostgres({ ...address, database }, signal, (session) => work(session, database)));
  return results;
}

/** Whether `REINDEX` would help. */
export const isStale = ({ state }: FlawedIndex): boolean => state === 'earlier' || state === 'outdated';

export interface IndexCheck {
  readonly repairs: boolean;
  /** Reads only the rows that are not computed, which is cheap. */
  readonly onlyMissing: boolean;
}

/** The indexes of the table that differ from its rows, or did so before the repair. */
export async function checkIndexes(
  session: SqlSession,
  table: TablePlace,
  { repairs, onlyMissing }: IndexCheck,
): Promise<readonly IndexDifference[]> {
  const rows = await session.rows(
    `SELECT relname::text AS index, missing, wrong, duplicates
       FROM kluster.check_indexes(to_regclass($1), $2::boolean, $3::boolean) JOIN pg_class ON oid = index_name
      WHERE missing + wrong + duplicates > 0 AND to_regclass($1) IS NOT NULL ORDER BY 1`,
    [relationOf(table), String(repairs), String(onlyMissing)],
  );
  return rows.map((row) => ({
    index: textOf(row, 'index'),
    missing: numberOf(row, 'missing'),
    wrong: numberOf(row, 'wrong'),
    duplicates: numberOf(row, 'duplicates'),
  }));
}

export function differenceText({ missing, wrong, duplicates }: IndexDifference): string {
  const parts = [
    [missing, 'not computed'],
    [wrong, 'with a wrong entry'],
    [duplicates, 'against its uniqueness'],
  ] as const;
  return parts
    .filter(([count]) => count > 0)
    .map(([count, what]) => `${String(count)} ${count === 1 ? 'row' : 'rows'} ${what}`)
    .join(', ');
}

/** Others read and write the table meanwhile. If they could not, it fails. */
export async function rebuildIndexes(session: SqlSession, table: TablePlace): Promise<void> {
  await session.query('SET kluster.online_rewrites_only = on');
  await session.query(`REINDEX TABLE CONCURRENTLY ${relationOf(table)}`);
  // InnoDB may have computed its statistics at the begin of the copy. MySQL would read the whole table until it does so again.
  await session.query(`ANALYZE ${relationOf(table)}`);
}

/** Others read and write the table meanwhile. */
export async function addStamps(session: SqlSession, table: TablePlace): Promise<void> {
  // An idle transaction on one table must not hold up the others.
  await session.query("SET lock_timeout = '10min'");
  await session.query('SET kluster.online_rewrites_only = on');
  await session.query(`REINDEX (STAMPS) TABLE CONCURRENTLY ${relationOf(table)}`);
}

/** An import closes the gate of its database, which then refuses DDL, and may lack rows. */
export async function isGated(session: SqlSession): Promise<boolean> {
  const [view] = await session.rows("SELECT to_regclass('kluster.write_gate') IS NOT NULL AS is_there");
  return (
    view?.['is_there'] === true &&
    (await session.rows('SELECT FROM kluster.write_gate WHERE refuses IS NOT NULL')).length > 0
  );
}

/** Otherwise a statement would go on for hours after its session was cut. */
export async function endWithConnection(session: SqlSession): Promise<void> {
  await session.query('SET client_connection_check_interval = 200');
}
