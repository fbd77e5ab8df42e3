import { chown, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { Client } from 'pg';
import { withWorkspace } from '../../bench/support/workspace.ts';
import { engineUser } from '../../src/engines/installation/installation.ts';
import type { SqlAddress } from '../../src/engines/sql.ts';
import { startComputeEngines } from '../support/compute-engines.ts';
import { startPostgresIn } from '../support/postgres-process.ts';

const ports = { compute: 25_701, plain: 25_702 };

/** A compute node over two shards, and the same PostgreSQL without the extension. */
export interface Compared<Server> {
  readonly plain: Server;
  readonly compute: Server;
}

/** Starts both servers in a new directory, and ends them after `work`. */
export async function withServers(
  work: (servers: Compared<SqlAddress>, directory: string) => Promise<void>,
): Promise<void> {
  await withWorkspace([], async (directory) => {
    const owner = await engineUser();
    const plainDirectory = join(directory, 'plain');
    await mkdir(plainDirectory);
    await chown(plainDirectory, owner.uid, owner.gid);
    const engines = await startComputeEngines(directory, ports.compute);
    try {
      const plain = await startPostgresIn(plainDirectory, { hostaddr: '127.0.0.1', port: ports.plain });
      try {
        await work({ plain: plain.address, compute: engines.address }, directory);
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
