import {
  checkIndexes,
  inEachDatabase,
  isGated,
  placeText,
  readIndexedTables,
  type IndexedTable,
} from '../../../base/engines/postgres/indexes.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';

/** The tables of a cluster whose indexes need a job, as `table_list` names them. */
export interface IndexWork {
  readonly stale: readonly string[];
  readonly unstamped: readonly string[];
  /** They have rows that are not computed. */
  readonly incomplete: readonly string[];
}

/**
 * An outdated index waits until no compute node can use it any more. Otherwise nodes with different versions of ICU would take
 * it from each other.
 * @param nodes the tables as each compute node sees them
 */
export function staleTables([
  first = [],
  ...others
]: readonly (readonly IndexedTable[])[]): readonly string[] {
  const isOutdated = (tables: readonly IndexedTable[], table: string, index: string): boolean =>
    tables.some(
      (one) =>
        placeText(one) === table &&
        one.flawed.some(({ name, state }) => name === index && state === 'outdated'),
    );
  return first
    .filter((table) =>
      table.flawed.some(
        ({ name, state }) =>
          state === 'earlier' ||
          (state === 'outdated' && others.every((tables) => isOutdated(tables, placeText(table), name))),
      ),
    )
    .map(placeText);
}

/**
 * Reads no table, except for its rows that are not computed.
 * @returns null while a database has an earlier version of the extension
 */
export async function findIndexWork(
  [first, ...others]: readonly [SqlAddress, ...SqlAddress[]],
  signal: AbortSignal,
): Promise<IndexWork | null> {
  const incomplete: string[] = [];
  const unstamped: string[] = [];
  const found = await inEachDatabase(first, signal, async (session, database) => {
    const tables = await readIndexedTables(session, database);
    await session.query("SET lock_timeout = '1s'");
    await session.query("SET statement_timeout = '5s'");
    for (const table of tables?.filter(({ hasColumns }) => hasColumns) ?? []) {
      const differences = await checkIndexes(session, table, { repairs: false, onlyMissing: true }).catch(
        (error: unknown) => {
          // So many rows are not computed. A locked table is looked at the next time.
          if (hasState(error, queryCanceled)) return [null];
          if (hasState(error, lockNotAvailable)) return [];
          throw error;
        },
      );
      if (differences.length > 0) incomplete.push(placeText(table));
    }
    const lacking = tables?.filter(({ lacksStamps }) => lacksStamps) ?? [];
    if (lacking.length > 0 && !(await isGated(session))) unstamped.push(...lacking.map(placeText));
    return tables;
  });
  if (found.includes(null)) return null;
  const nodes = [found.flatMap((tables) => tables ?? [])];
  if (nodes.flat().some(({ flawed }) => flawed.some(({ state }) => state === 'outdated')))
    for (const other of others)
      nodes.push((await inEachDatabase(other, signal, readIndexedTables)).flatMap((tables) => tables ?? []));
  return { stale: staleTables(nodes), unstamped, incomplete };
}

const queryCanceled = '57014';
const lockNotAvailable = '55P03';

const hasState = (error: unknown, state: string): boolean =>
  error instanceof EngineSqlError && error.sqlState === state;
