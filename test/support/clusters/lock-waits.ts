import { setTimeout as sleep } from 'node:timers/promises';
import { vi } from 'vitest';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import type { ComputeNode } from '../compute-node.ts';
import { rowsAt } from '../second-compute-node.ts';

/** Waits until a session waits for the lock of a row. */
export async function someoneWaits(
  node: ComputeNode,
  server: number | 'metadata' = 'metadata',
): Promise<void> {
  const question = 'SELECT 1 FROM performance_schema.data_lock_waits';
  while ((await rowsAt(node, server, question)).length === 0) await sleep(20);
}

/** Waits until a session of the metadata server has this state in the list of processes, and returns its id. */
export function sessionIn(node: ComputeNode, state: string): Promise<string> {
  const find = async (): Promise<string> => {
    const sessions = await rowsAt(node, 'metadata', 'SELECT ID, STATE FROM information_schema.PROCESSLIST');
    const found = sessions.find((session) => session['STATE'] === state);
    if (found === undefined) throw new Error(`no session has the state ${state}`);
    return String(found['ID']);
  };
  return vi.waitFor(find, { timeout: 30_000 });
}

/** Runs `work` on the metadata server in a session that stays open until the test commits it. */
export async function inTheWay(
  node: ComputeNode,
  work: (session: SqlSession) => Promise<void>,
): Promise<void> {
  const { metadata, account } = node.topology;
  if (metadata === null) throw new Error('no metadata server');
  const address = { hostaddr: metadata.host, port: metadata.port, ...account };
  await rowsAt(node, 'metadata', 'SET GLOBAL innodb_lock_wait_timeout = 1');
  try {
    await withMysql(address, AbortSignal.timeout(60_000), async (session) => {
      await session.query(`USE \`${metadata.database}\``);
      await session.query('START TRANSACTION');
      await work(session);
      await session.query('COMMIT');
    });
  } finally {
    await rowsAt(node, 'metadata', 'SET GLOBAL innodb_lock_wait_timeout = DEFAULT');
  }
}
