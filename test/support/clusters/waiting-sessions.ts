import type { Client } from 'pg';
import { expect } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import type { ComputeNode } from '../compute-node.ts';
import { outcomeOf, valueOf } from './cluster-messages.ts';

/** A session that the views show by its name. */
export interface NamedSession {
  readonly client: Client;
  readonly pid: number;
  /** Its number in the cluster. */
  readonly number: number;
  /** Gives 'done' or the SQLSTATE. */
  run(statement: string): Promise<string>;
}

export async function named(name: string, opening: Promise<Client>, first = ''): Promise<NamedSession> {
  const client = await opening;
  await client.query("SELECT set_config('application_name', $1, false)", [name]);
  const pid = Number(await valueOf(client, 'SELECT pg_backend_pid()'));
  const own = 'SELECT session FROM kluster.local_sessions() WHERE pid = pg_backend_pid()';
  const number = Number(await valueOf(client, own));
  await client.query(first);
  return { client, pid, number, run: (statement) => outcomeOf(client.query(statement)) };
}

/** kluster.lock_waits, with a line for each row. */
export async function waitTree(session: Client): Promise<string[]> {
  const { rows } = await session.query<{ line: string }>(
    `SELECT repeat('  ', depth) || concat_ws(' | ', coalesce(nullif(application, ''), kind), waits_for, wait_place, wait_object) AS line
       FROM kluster.lock_waits`,
  );
  return rows.map(({ line }) => line);
}

export const expectTree = (session: Client, lines: readonly string[]): Promise<void> =>
  expect.poll(() => waitTree(session), { timeout: 20_000, interval: 50 }).toEqual(lines);

export const blockersOf = (session: Client, pid: number): Promise<unknown> =>
  valueOf(session, `SELECT pg_blocking_pids(${String(pid)})`);

/** Works in a connection of its own to a shard or to the metadata server. */
export function directly(
  node: ComputeNode,
  server: number | 'metadata',
  work: (session: SqlSession) => Promise<unknown>,
): Promise<unknown> {
  const { port } = server === 'metadata' ? node.metadata : (node.shards[server - 1] ?? node.metadata);
  return withMysql(
    { hostaddr: '127.0.0.1', port, ...node.topology.account },
    AbortSignal.timeout(60_000),
    work,
  );
}

/** The SQLSTATE and the message of each. */
export async function warningsOf(session: Client, statement: string): Promise<string[]> {
  const warnings: string[] = [];
  const listener = (notice: { code: string | undefined; message: string | undefined }): void => {
    warnings.push(`${String(notice.code)} ${String(notice.message)}`);
  };
  session.on('notice', listener);
  await session.query(statement);
  session.off('notice', listener);
  return warnings;
}
