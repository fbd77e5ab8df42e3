import { Client } from 'pg';
import { onTestFinished } from 'vitest';
import type { SqlAddress } from '../../../src/base/engines/sql.ts';

/** The SQLSTATE with which the statement fails, or `done`. */
export const stateOf = (session: Client, statement: string): Promise<unknown> =>
  session.query(statement).then(
    () => 'done',
    (error: unknown) => (error instanceof Error && 'code' in error ? error.code : error),
  );

/** A session that ends with the test. */
export async function connect({
  hostaddr: host,
  port,
  user,
  password,
  database,
}: SqlAddress): Promise<Client> {
  const client = new Client({ host, port, user, password, database });
  client.on('error', () => undefined);
  await client.connect();
  onTestFinished(() => client.end().catch(() => undefined));
  return client;
}
