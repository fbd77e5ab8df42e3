import { expect, test, vi } from 'vitest';
import { KlusterError } from '../../src/base/core/errors/kluster-error.ts';
import { clusterId, jobId } from '../../src/base/core/ids.ts';
import { defaultRetry } from '../../src/control/jobs/retry.ts';
import { onCompute, servingComputeNode } from '../../src/control/missions/clusters/compute-session.ts';
import { copyStep } from '../../src/features/backups/missions/logical/copy-step.ts';
import { partly } from '../support/fakes/partly.ts';

vi.mock('../../src/control/missions/clusters/compute-session.ts');
vi.mock('../../src/control/missions/nodes/accounts.ts');

/** Runs the step that restores a table, while the calls of the agent fail, except for the first `answers`. */
function restore(attempt: number, error: Error, answers = 0): Promise<unknown> {
  vi.mocked(servingComputeNode).mockResolvedValue(partly({ hostaddr: '127.0.0.1', port: 1 }));
  vi.mocked(onCompute).mockResolvedValue({ tables: [], parts: [], sequences: [] });
  const name = { database: 'shop', schema: 'public', table: 'item' };
  const copying = { prepared: { target: 1 }, past: () => clusterId(2), item: { from: name, to: name } };
  let calls = 0;
  const operation = () => ((calls += 1) > answers ? Promise.reject(error) : Promise.resolve({}));
  const services = { agents: { of: () => ({ operation }) } };
  const { signal } = new AbortController();
  return copyStep('item', partly(copying)).run(
    partly({ jobId: jobId(1), path: 'item', attempt, signal, services }),
  );
}

const refused = new KlusterError('agent_unreachable', 'no connection');

test('the restore of a table is repeated while its agent restarts', async () => {
  await expect(restore(1, refused)).rejects.toBe(refused);
});

test('a table is given up in the last attempt, so that the others are restored', async () => {
  expect(await restore(defaultRetry.attempts, refused)).toMatchObject({ error: 'no connection' });
});

test('a table is given up if the agent fails later, because its rows may have been dropped', async () => {
  expect(await restore(1, refused, 1)).toMatchObject({ error: 'no connection' });
});

test('any other error gives the table up at once', async () => {
  expect(await restore(1, new KlusterError('agent_refused', 'no'))).toMatchObject({ error: 'no' });
});
