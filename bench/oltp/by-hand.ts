import { mkdir } from 'node:fs/promises';
import { engineUser, findMysql, findPostgres } from '../../src/base/engines/installation/installation.ts';
import { BareMysql } from '../cluster/bare-mysql.ts';

const account = { user: 'bench', password: 'An0ther-Secret' };
/** What Kluster changes for speed. The settings for durability, and the size of the buffer pool, are the same. */
const defaultOptions = ['replica_parallel_workers', 'innodb_redo_log_capacity'];

export const handMadeDatabase = 'app';

/** A primary and two semi-synchronous replicas, as the manual of MySQL sets them up. */
export async function startByHand(
  directory: string,
  hostaddr: string,
): Promise<{ readonly url: URL; readonly servers: readonly BareMysql[] }> {
  const input = {
    user: await engineUser(),
    mysql: await findMysql(),
    postgres: await findPostgres(),
    hostaddr,
  };
  await mkdir(directory);
  const make = (index: number) => new BareMysql(input, directory, index, { defaultOptions });
  const [primary, ...replicas] = [make(0), make(1), make(2)] as const;
  const servers = [primary, ...replicas];
  await Promise.all(servers.map((server) => server.initialise()));
  await Promise.all(servers.map((server) => server.start()));
  const { user, password } = account;
  await primary.administer([
    'SET GLOBAL read_only = OFF',
    `CREATE USER ${user}@'%' IDENTIFIED BY '${password}'`,
    `GRANT ALL ON *.* TO ${user}@'%'`,
    `CREATE DATABASE ${handMadeDatabase}`,
    'SET GLOBAL rpl_semi_sync_source_enabled = ON',
  ]);
  const port = String(primary.at.port);
  for (const replica of replicas)
    await replica.administer([
      'SET GLOBAL rpl_semi_sync_replica_enabled = ON',
      `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${hostaddr}', SOURCE_PORT = ${port}, SOURCE_USER = '${user}',
         SOURCE_PASSWORD = '${password}', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1`,
      'START REPLICA',
    ]);
  return { url: new URL(`mysql://${user}:${password}@${hostaddr}:${port}`), servers };
}
