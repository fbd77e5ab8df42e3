import { startPostgresIn, type PostgresServer, type PostgresServerSettings } from './postgres-process.ts';
import { scratchDirectory } from './scratch.ts';

export type { PostgresServer } from './postgres-process.ts';

/** For the tests of one file. The caller must stop the server. */
export async function startPostgresServer(
  hostaddr: string,
  port: number,
  settings: PostgresServerSettings = {},
): Promise<PostgresServer> {
  return startPostgresIn(await scratchDirectory(), { hostaddr, port }, { isCopy: true, ...settings });
}
