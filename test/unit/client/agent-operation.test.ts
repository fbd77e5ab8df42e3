import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runOperation, type OperationHost } from '../../../src/base/client/agent-operation.ts';
import type { OperationView } from '../../../src/base/core/agent-protocol.ts';
import { pause } from '../../../src/base/core/timing.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const lastsMs = 10_010;

/** Runs an operation on a host that waits for its end, or on one that answers at once. */
async function run({ waits }: { readonly waits: boolean }): Promise<{ lateMs: number; looks: number }> {
  const endsAt = Date.now() + lastsMs;
  let looks = 0;
  const view = (): OperationView => {
    const state = Date.now() < endsAt ? 'running' : 'done';
    return { key: 'key', kind: 'kind', state, progress: null, result: null, error: null };
  };
  const host: OperationHost = {
    beginOperation: () => Promise.resolve(view()),
    async operation(_, { waitMs = 0 } = {}) {
      looks += 1;
      if (waits) await pause(Math.min(waitMs, endsAt - Date.now()));
      return view();
    },
    removeOperation: vi.fn<OperationHost['removeOperation']>(),
    seal: vi.fn<OperationHost['seal']>(),
    unseal: vi.fn<OperationHost['unseal']>(),
  };
  const operation = { key: 'key', kind: 'kind', request: {} };
  const ended = runOperation(host, operation, new AbortController().signal).then(() => Date.now());
  await vi.runAllTimersAsync();
  return { lateMs: (await ended) - endsAt, looks };
}

test('the end of an operation is noticed at once', async () => {
  expect((await run({ waits: true })).lateMs).toBeLessThan(5);
});

test('an agent of an earlier version answers at once, and is still asked only twice a second', async () => {
  const { lateMs, looks } = await run({ waits: false });
  expect(lateMs).toBeLessThanOrEqual(500);
  expect(looks).toBeLessThan(30);
});
