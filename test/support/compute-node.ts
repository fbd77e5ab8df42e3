import { Client } from 'pg';
import { onTestFinished, TestRunner } from 'vitest';
import { startComputeEngines, type ComputeEngines, type ComputeOptions } from './compute-engines.ts';
import { scratchDirectory } from './scratch.ts';
import { afterFile } from './run/after-file.ts';

/** A compute node with two shards, for all tests of a file. */
export interface ComputeNode extends Omit<ComputeEngines, 'stop'> {
  /**
   * Opens a session, by default in database `postgres` as a superuser. It is closed after the test or after
   * all tests of the file.
   */
  session(database?: string, role?: { readonly user: string; readonly password: string }): Promise<Client>;
}

/**
 * `port`: of PostgreSQL on 127.0.0.1; `parameters`: `name=value`. Everything ends after the tests of the
 * file.
 */
export async function startComputeNode(
  port: number,
  parameters: readonly string[] = [],
  options: ComputeOptions = {},
): Promise<ComputeNode> {
  const engines = await startComputeEngines(await scratchDirectory(), port, parameters, options);
  afterFile(() => engines.stop());
  const { hostaddr: host, ...superuser } = engines.address;
  const session: ComputeNode['session'] = async (database = 'postgres', { user, password } = superuser) => {
    const client = new Client({ host, port, user, password, database });
    // Tests kill the server on purpose, so broken sessions are no failure.
    client.on('error', () => undefined);
    await client.connect();
    const close = () => client.end().catch(() => undefined);
    if (TestRunner.getCurrentTest() === undefined) afterFile(close);
    else onTestFinished(close);
    return client;
  };
  return { ...engines, session };
}
