import { expect, onTestFinished, test, vi } from 'vitest';
import { runOperation } from '../../../src/base/client/agent-operation.ts';
import type { OperationView } from '../../../src/base/core/agent-protocol.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { stalledMs } from '../../../src/base/core/progress.ts';
import { sleep } from '../../../src/base/core/timing.ts';
import { runBounded } from '../../../src/control/jobs/deadline.ts';

test('a step ends if its agent crashes at the same place again and again', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let [looks, outcome] = [0, 'runs'];
  const run = (signal: AbortSignal) => {
    const view = async (): Promise<OperationView> => {
      await sleep(300_000, signal);
      looks += 1;
      // Each new agent begins the operation again.
      return {
        key: 'k',
        kind: 'k',
        state: 'running',
        progress: null,
        advances: looks % 3,
        result: null,
        error: null,
      };
    };
    const host = {
      beginOperation: view,
      operation: view,
      removeOperation: () => Promise.resolve(),
      seal: String,
      unseal: String,
    };
    return runOperation(host, { key: 'k', kind: 'k', request: {} }, signal);
  };
  const { signal } = new AbortController();
  runBounded({ what: 'the step', deadlineMs: stalledMs, signal, run }).catch(
    (error: unknown) => (outcome = errorText(error)),
  );
  await vi.advanceTimersByTimeAsync(12 * stalledMs);
  expect(outcome).not.toBe('runs');
});
