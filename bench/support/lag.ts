import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';

const patienceMs = 900_000;

/** In ms. Commits a row in the table `probe` of the source, and waits until the follower has it. */
export async function lagBetween(source: Client, follower: Client): Promise<number> {
  const { rows } = await source.query<{ id: number }>(
    'INSERT INTO probe SELECT coalesce(max(id), 0) + 1 FROM probe RETURNING id',
  );
  const committed = performance.now();
  while ((await follower.query('SELECT FROM probe WHERE id = $1', [rows[0]?.id])).rowCount === 0) {
    if (performance.now() - committed > patienceMs) throw new Error('a row does not arrive');
    await sleep(Math.max(10, (performance.now() - committed) / 50));
  }
  return performance.now() - committed;
}
