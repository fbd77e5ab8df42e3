import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { expect } from 'vitest';
import type { ComputeNode } from '../compute-node.ts';

/**
 * Sends the statement to a backend of the compute node, which kills itself at this point; then waits
 * for the restart.
 */
export async function dieAt(node: ComputeNode, point: string, statement: string): Promise<Client> {
  const [victim, witness] = [await node.session(), await node.session()];
  // The server ends all sessions when it notices the killed backend; until then it accepts new ones.
  const restarting = new Promise((resolve) => {
    witness.once('end', resolve);
  });
  await victim.query(`SET kluster.fault_point = '${point}'`);
  await expect(victim.query(statement)).rejects.toThrow();
  await restarting;
  for (const deadline = performance.now() + 60_000; ; await sleep(100)) {
    let session: Client | undefined;
    try {
      session = await node.session();
      // A superuser gets in before the node has applied its log, and would be ended for a lock in the way of that.
      const { rows } = await session.query('SELECT FROM kluster.ddl_position() WHERE following');
      expect(rows).toHaveLength(1);
      return session;
    } catch (error) {
      await session?.end();
      if (performance.now() > deadline) throw error;
    }
  }
}
