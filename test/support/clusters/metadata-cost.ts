import { EventEmitter, once } from 'node:events';
import type { Client } from 'pg';
import { onTestFinished } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { ComputeNode } from '../compute-node.ts';
import { rowsAt } from '../second-compute-node.ts';

export const ofCluster = "FROM information_schema.PROCESSLIST WHERE USER = 'kluster_compute_1'";

/** The first value of a query on the metadata server. */
export const numberAt = async (node: ComputeNode, sql: string): Promise<number> =>
  Number(Object.values((await rowsAt(node, 'metadata', sql))[0] ?? {})[0]);

/** The statements of the compute nodes during the work, and `Connect` for each new connection. */
export async function sentDuring(node: ComputeNode, work: () => Promise<unknown>): Promise<string[]> {
  await rowsAt(node, 'metadata', 'TRUNCATE mysql.general_log');
  await rowsAt(node, 'metadata', "SET GLOBAL log_output = 'TABLE', GLOBAL general_log = ON");
  await work();
  await rowsAt(node, 'metadata', 'SET GLOBAL general_log = OFF');
  const rows = await rowsAt(
    node,
    'metadata',
    `SELECT IF(command_type = 'Query', CONVERT(LEFT(argument, 120) USING utf8mb4), 'Connect') AS text FROM mysql.general_log
      WHERE user_host LIKE '%kluster_compute%' AND command_type IN ('Query', 'Connect')`,
  );
  return rows.map((row) => String(row['text']));
}

export const connectsDuring = async (node: ComputeNode, work: () => Promise<unknown>): Promise<number> =>
  (await sentDuring(node, work)).filter((text) => text === 'Connect').length;

export const sessions = (count: number, at: { session(): Promise<Client> }): Promise<Client[]> =>
  Promise.all(Array.from({ length: count }, () => at.session()));

/** Keeps the locks of a statement on the metadata server until the result is called, or the test ends. */
export async function holdAtMetadata(node: ComputeNode, sql: string): Promise<() => Promise<void>> {
  const { hostaddr, port, currentDatabase } = node.metadata;
  const events = new EventEmitter();
  const [taken, released] = [once(events, 'taken'), once(events, 'released')];
  const address = { hostaddr, port, ...node.topology.account };
  const ended = withMysql(address, AbortSignal.timeout(300_000), async (session) => {
    for (const text of [`USE \`${currentDatabase}\``, 'START TRANSACTION', sql]) await session.query(text);
    events.emit('taken');
    await released;
  });
  const release = (): Promise<void> => {
    events.emit('released');
    return ended;
  };
  onTestFinished(release);
  await Promise.race([taken, ended]);
  return release;
}
