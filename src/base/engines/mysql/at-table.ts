import { EngineSqlError } from '../sql-error.ts';
import type { TableName } from './user-tables.ts';

/** Runs statements for one table. MySQL's errors often name no table, or only its copy; so the name is added. */
export async function atTable<T>({ database, table }: TableName, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof EngineSqlError)) throw error;
    const { symbol: code, errno, sqlState, connectionLost: lost } = error;
    throw new EngineSqlError(
      `table ${database}.${table}: ${error.message}`,
      { code, errno, sqlState, lost },
      error,
    );
  }
}
