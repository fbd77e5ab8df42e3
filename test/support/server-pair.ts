import { Client } from 'pg';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import { postgresWithExtension } from './compute-engines.ts';
import { startComputeNode, type ComputeNode } from './compute-node.ts';
import { startPostgresServer, type PostgresServer } from './postgres-server.ts';
import { difference, outcomeOf, type Outcome, type Statement } from './two-servers.ts';
import { afterFile } from './run/after-file.ts';

/** A compute node and a plain PostgreSQL with one session each, for all tests of one file. */
export interface ServerPair {
  readonly node: ComputeNode;
  readonly compute: Client;
  readonly plain: Client;
  readonly plainAddress: SqlAddress;
  /** For preparing statements, which must succeed. Placements on shards are removed for plain PostgreSQL. */
  run(sql: string): Promise<void>;
  /** The difference between the two results; undefined if they are equal. */
  compare(statement: Statement): Promise<string | undefined>;
  /** The same with an existing result of the compute node. */
  compareWith(there: Outcome, statement: Statement): Promise<string | undefined>;
}

export const withoutPlacement = (sql: string): string => sql.replace(/\s*WITH \(shard = \w+\)/gu, '');

async function plainSession(server: PostgresServer): Promise<Client> {
  const { hostaddr: host, port, user, password } = server.address;
  const client = new Client({ host, port, user, password, database: 'postgres' });
  await client.connect();
  afterFile(() => client.end());
  return client;
}

/** Uses two ports of 127.0.0.1, starting at `port`. `parameters` are those of the compute node. */
export async function startServerPair(port: number, parameters: readonly string[] = []): Promise<ServerPair> {
  const node = await startComputeNode(port, parameters);
  const installation = await postgresWithExtension();
  const server = await startPostgresServer('127.0.0.1', port + 1, { installation, isCopy: true });
  afterFile(() => server.stop());
  const [compute, plain] = [await node.session(), await plainSession(server)];
  const compareWith = async (there: Outcome, statement: Statement): Promise<string | undefined> => {
    const here = await outcomeOf(plain, { ...statement, text: withoutPlacement(statement.text) });
    return difference(statement, there, here);
  };
  return {
    node,
    compute,
    plain,
    plainAddress: server.address,
    run: async (sql) => {
      await compute.query(sql);
      await plain.query(withoutPlacement(sql));
    },
    compare: async (statement) => compareWith(await outcomeOf(compute, statement), statement),
    compareWith,
  };
}
