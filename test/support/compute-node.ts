import { Client } from 'pg';
import { afterAll, onTestFinished, TestRunner } from 'vitest';
import { startComputeEngines, type ComputeEngines } from './compute-engines.ts';
import { scratchDirectory } from './scratch.ts';

/** A compute node with two shards, for all tests of a file. */
export interface ComputeNode extends Omit<ComputeEngines, 'stop'> {
  /**
   * Opens a session, by default in database `postgres` as a superuser. It is closed after the test or after
   * all tests of the file.
   */
  session(database?: string, role?: { readonly user: string; readonly password: string }): Promise<Client>;
}

const ofThisFile: (() => Promise<void>)[] = [];

// Registered when a test file imports this module, i.e. before its own hooks, so it runs after them.
afterAll(async () => {
  for (const cleanup of ofThisFile.splice(0).toReversed()) await cleanup();
});

/**
 * `port`: of PostgreSQL on 127.0.0.1; `parameters`: `name=value`. Everything ends after the tests of the
 * file.
 */
export async function startComputeNode(
  port: number,
  parameters: readonly string[] = [],
  { hasLogs = false } = {},
): Promise<ComputeNode> {
  const engines = await startComputeEngines(await scratchDirectory(), port, parameters, { hasLogs });
  ofThisFile.push(() => engines.stop());
  const { hostaddr: host, ...superuser } = engines.address;
  const session: ComputeNode['session'] = async (database = 'postgres', { user, password } = superuser) => {
    const client = new Client({ host, port, user, password, database });
    // Tests kill the server on purpose, so broken sessions are no failure.
    client.on('error', () => undefined);
    await client.connect();
    const close = () => client.end().catch(() => undefined);
    if (TestRunner.getCurrentTest() === undefined) ofThisFile.push(close);
    else onTestFinished(close);
    return client;
  };
  return { ...engines, session };
}
