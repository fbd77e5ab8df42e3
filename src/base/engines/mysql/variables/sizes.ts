import { connectionsForFiles, preparedStatements } from '../../../core/limits.ts';
import type { ServerSizes } from '../../settings.ts';
import { numberOf, type SqlSession } from '../../sql.ts';
import { persistedVariables, raiseVariable } from './variables.ts';

/** The variables that follow from the size of a node, and the limit of the operating system. */
export async function readMysqlSizes(session: SqlSession): Promise<ServerSizes> {
  const [row = {}] = await session.query(
    `SELECT @@innodb_buffer_pool_size AS innodb_buffer_pool_size, @@innodb_redo_log_capacity AS innodb_redo_log_capacity,
            @@max_connections AS max_connections, @@max_prepared_stmt_count AS max_prepared_stmt_count,
            @@open_files_limit AS open_files_limit`,
  );
  return {
    values: new Map(Object.keys(row).map((name) => [name, numberOf(row, name)])),
    persisted: await persistedVariables(session),
  };
}

/**
 * Lets the server accept at least this number of connections, now and after later starts, as far as its open files allow.
 * @returns the number that it accepts
 */
export async function raiseConnections(session: SqlSession, wanted: number): Promise<number> {
  const { values } = await readMysqlSizes(session);
  const present = values.get('max_connections') ?? 0;
  const possible = Math.min(wanted, connectionsForFiles(values.get('open_files_limit') ?? 0));
  if (possible <= present) return present;
  await raiseVariable(session, 'max_connections', possible);
  if (preparedStatements(possible) > preparedStatements(present))
    await raiseVariable(session, 'max_prepared_stmt_count', preparedStatements(possible));
  return possible;
}

export async function connectionLimit(session: SqlSession): Promise<number> {
  const [row = {}] = await session.query('SELECT @@max_connections AS connections');
  return numberOf(row, 'connections');
}
