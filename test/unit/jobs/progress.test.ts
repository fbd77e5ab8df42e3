import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runOperation } from '../../../src/base/client/agent-operation.ts';
import { whileInstanceWorks } from '../../../src/base/client/patient-call.ts';
import type { OperationView } from '../../../src/base/core/agent-protocol.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { sleep } from '../../../src/base/core/timing.ts';
import { boundedStatement } from '../../../src/base/engines/long-statement.ts';
import { runBounded } from '../../../src/control/jobs/deadline.ts';

const hourMs = 3_600_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Its position changes until it hangs. */
type Work = (signal: AbortSignal, position: () => number) => Promise<unknown>;

const forEver = (signal: AbortSignal): Promise<void> => sleep(100 * hourMs, signal);

const operation =
  (shown: (position: number) => Partial<OperationView>): Work =>
  (signal, position) => {
    const view = async (): Promise<OperationView> => {
      await sleep(30_000, signal);
      return {
        key: 'k',
        kind: 'k',
        state: 'running',
        progress: null,
        result: null,
        error: null,
        ...shown(position()),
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

const works: readonly (readonly [string, Work, string])[] = [
  ['an operation', operation((advances) => ({ advances })), 'the step has made no progress'],
  [
    'an operation of an earlier agent',
    operation((done) => ({ progress: { doing: 'copying', done, total: 0 } })),
    'the step has made no progress',
  ],
  [
    'a statement',
    (signal, position) =>
      boundedStatement(
        {
          signal,
          milliseconds: hourMs,
          interrupt: () => undefined,
          deadlineError: () => new Error('the statement hangs'),
          readWork: () => Promise.resolve(String(position())),
        },
        () => forEver(signal),
      ),
    'the statement hangs',
  ],
  [
    'the start of a server',
    (signal, position) =>
      whileInstanceWorks(
        { signal, deadlineMs: 180_000, view: () => Promise.resolve({ advances: position() }) },
        forEver,
      ),
    'no progress within 180000 ms',
  ],
];

test.each(works)(
  'a step outlasts its deadline while %s makes progress, and ends when it hangs',
  async (_, work, error) => {
    let [position, speed] = [0, 1];
    let outcome = 'runs';
    const { signal } = new AbortController();
    runBounded({
      what: 'the step',
      deadlineMs: 2 * hourMs,
      signal,
      run: (own) => work(own, () => (position += speed)),
    }).catch((thrown: unknown) => (outcome = errorText(thrown)));
    await vi.advanceTimersByTimeAsync(5 * hourMs);
    expect(outcome).toBe('runs');
    speed = 0;
    await vi.advanceTimersByTimeAsync(3 * hourMs);
    expect(outcome).toContain(error);
    expect(vi.getTimerCount()).toBe(0);
  },
);
