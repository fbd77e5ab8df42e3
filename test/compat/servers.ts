import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from 'pg';
import { withWorkspace } from '../../bench/support/workspace.ts';
import { engineUser } from '../../src/base/engines/installation/installation.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { awaitDefinitions } from '../../src/base/engines/postgres/definitions.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import {
  computeNodeSettings,
  joinComputeNode,
  startComputeEngines,
  type ComputeEngines,
} from '../support/compute-engines.ts';
import { startPostgresIn } from '../support/postgres-process.ts';
import { worker } from '../support/run/workers.ts';

const firstPort = 25_701 + 3 * worker;
const ports = { compute: firstPort, plain: firstPort + 1, second: firstPort + 2 };

/** A compute node over two shards, and the same PostgreSQL without the extension. */
export interface Compared<Server> {
  readonly plain: Server;
  readonly compute: Server;
}

async function serverDirectory(directory: string, name: string): Promise<string> {
  const [owner, made] = [await engineUser(), join(directory, name)];
  await mkdir(made);
  await chown(made, owner.uid, owner.gid);
  return made;
}

/** Adds a compute node to the cluster for the time of `work`. */
export async function withSecondComputeNode(
  engines: ComputeEngines,
  directory: string,
  work: (second: SqlAddress) => Promise<void>,
): Promise<void> {
  const place = { hostaddr: '127.0.0.1', port: ports.second };
  const second = await startPostgresIn(
    await serverDirectory(directory, 'second'),
    place,
    await computeNodeSettings(),
  );
  try {
    await joinComputeNode(engines, second.address, 2);
    // The suites are superusers, whom a compute node admits before it has caught up.
    const signal = AbortSignal.timeout(600_000);
    await withPostgres(second.address, signal, (session) => awaitDefinitions(session, 'comp2', 0, signal));
    await work(second.address);
  } finally {
    await second.stop();
  }
}

/** Starts both servers in a new directory, and ends them after `work`. */
export async function withServers(
  work: (servers: Compared<SqlAddress>, directory: string, engines: ComputeEngines) => Promise<void>,
): Promise<void> {
  await withWorkspace([], async (directory) => {
    const plainDirectory = await serverDirectory(directory, 'plain');
    const engines = await startComputeEngines(directory, ports.compute);
    try {
      const plain = await startPostgresIn(plainDirectory, { hostaddr: '127.0.0.1', port: ports.plain });
      try {
        await work({ plain: plain.address, compute: engines.address }, directory, engines);
      } finally {
        await plain.stop();
      }
    } finally {
      await engines.stop();
    }
  });
}

/** Runs each statement in its own transaction. */
export async function runStatements(
  { hostaddr: host, port, user, password }: SqlAddress,
  database: string,
  statements: readonly string[],
): Promise<void> {
  const client = new Client({ host, port, user, password, database });
  await client.connect();
  try {
    for (const statement of statements) await client.query(statement);
  } finally {
    await client.end();
  }
}
