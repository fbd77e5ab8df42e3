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
  /** The same servers with a new database, for which these are the options. */
  withDatabase(name: string, options: string): Promise<ServerPair>;
}

export const withoutPlacement = (sql: string): string => sql.replace(/\s*WITH \(shard = \w+\)/gu, '');

async function plainSession(server: PostgresServer, database: string): Promise<Client> {
  const { hostaddr: host, port, user, password } = server.address;
  const client = new Client({ host, port, user, password, database });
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
  return pairIn(node, server, 'postgres');
}

async function pairIn(node: ComputeNode, server: PostgresServer, database: string): Promise<ServerPair> {
  const [compute, plain] = [await node.session(database), await plainSession(server, database)];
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
    withDatabase: async (name, options) => {
      for (const session of [compute, plain]) await session.query(`CREATE DATABASE ${name} ${options}`);
      return pairIn(node, server, name);
    },
  };
}
