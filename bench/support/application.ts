import { Client } from 'pg';
import { findPostgres } from '../../src/base/engines/installation/installation.ts';
import { Pgbench } from '../../test/support/pgbench.ts';

const loginOf = (url: URL) => ({
  port: Number(url.port),
  user: decodeURIComponent(url.username),
  password: decodeURIComponent(url.password),
});

export const loginAt = (url: URL) => ({ host: url.hostname, ...loginOf(url) });

/** An open session without encryption. The caller ends it. */
export async function connectTo(url: URL, database = 'postgres'): Promise<Client> {
  const client = new Client({ ...loginAt(url), database });
  // Benchmarks kill servers. The next statement of the session then fails.
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

export const pgbenchAt = async (url: URL): Promise<Pgbench> =>
  new Pgbench(await findPostgres(), { hostaddr: url.hostname, ...loginOf(url) });
