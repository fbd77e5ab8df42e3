import { readFile } from 'node:fs/promises';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { textOf, type SqlRow, type SqlSession } from '../../../src/base/engines/sql.ts';
import { addAccount, nameShard } from '../compute-engines.ts';
import type { MetadataServer } from '../metadata-server.ts';

/** As the administrator of the server. */
export function withServer<T>(server: MetadataServer, work: (session: SqlSession) => Promise<T>): Promise<T> {
  const { hostaddr, port, user, password } = server.options('mysql');
  return withMysql({ hostaddr, port, user, password }, AbortSignal.timeout(30_000), work);
}

/** The rows of the last statement. */
export const runAt = (server: MetadataServer, ...statements: readonly string[]): Promise<readonly SqlRow[]> =>
  withServer(server, async (session) => {
    let rows: readonly SqlRow[] = [];
    for (const statement of statements) rows = await session.query(statement);
    return rows;
  });

async function variableOf(server: MetadataServer, name: string): Promise<string> {
  const [row = {}] = await runAt(server, `SELECT @@GLOBAL.${name} AS value`);
  return textOf(row, 'value');
}

export const processOf = async (server: MetadataServer): Promise<number> =>
  Number(await readFile(await variableOf(server, 'pid_file'), 'utf8'));

/** Makes a new server a replica of the first shard of `startComputeEngines`, which must have no tables yet. Both need logs. */
export async function follow(replica: MetadataServer, primary: MetadataServer): Promise<void> {
  const { hostaddr, port, user, password } = primary.options('mysql');
  await addAccount(replica);
  await nameShard(replica, 0);
  await runAt(
    replica,
    `SET GLOBAL server_id = ${String(replica.port)}`,
    'RESET BINARY LOGS AND GTIDS',
    `SET GLOBAL gtid_purged = '${await variableOf(primary, 'gtid_executed')}'`,
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${hostaddr}', SOURCE_PORT = ${String(port)}, SOURCE_USER = '${user}',
       SOURCE_PASSWORD = '${password}', SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1`,
    'START REPLICA',
  );
}
