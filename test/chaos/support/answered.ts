import { setTimeout as sleep } from 'node:timers/promises';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';

const pauseMs = 100;
/** Errors of a manager that is stopped or busy, or whose metadata server or etcd does not answer. */
const passing: ReadonlySet<string> = new Set([
  'manager_unreachable',
  'not_leader',
  'managers_unavailable',
  'metadata',
  'step_deadline',
]);

/**
 * Repeats a request while the manager, or something that it needs, does not answer.
 * @throws the last error
 */
export async function answered<T>(milliseconds: number, question: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + milliseconds;
  for (;;) {
    try {
      return await question();
    } catch (error) {
      const isAway = error instanceof KlusterError && passing.has(error.kind);
      if (!isAway || performance.now() > deadline) throw error;
    }
    await sleep(pauseMs);
  }
}
