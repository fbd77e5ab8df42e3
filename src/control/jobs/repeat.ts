import { errorText } from '../../base/core/errors/kluster-error.ts';
import { retry } from '../../base/core/retry.ts';
import { isLastingFault, isPassingFault } from '../../base/engines/faults.ts';
import type { RetryPolicy } from './plan.ts';

export interface Repetition {
  readonly policy: RetryPolicy;
  /** Ends the wait between attempts. */
  readonly signal: AbortSignal;
  /** Whether an error ends the attempts regardless of the policy. */
  isFinal(error: unknown): boolean;
  /** Called before the wait for the next attempt. */
  beforeWait(error: unknown, delayMs: number): Promise<void>;
}

/** So many equal errors in a row show that a lasting fault is no accident. */
const alikeAtMost = 3;

/**
 * `retry` by the policy of a step; rejects with the error of the last attempt. A lasting fault that comes again
 * and again ends the attempts early, whatever the policy says.
 */
export async function repeat<T>(repetition: Repetition, attempt: () => Promise<T>): Promise<T> {
  const { policy, signal } = repetition;
  let last = { text: '', times: 0 };
  const when = (error: unknown, failures: number): boolean => {
    const text = errorText(error);
    last = { text, times: text === last.text ? last.times + 1 : 1 };
    if (repetition.isFinal(error) || (last.times >= alikeAtMost && isLastingFault(error))) return false;
    return policy.isPassing?.(error, failures) ?? isPassingFault(error);
  };
  return retry(
    { ...policy, signal, jitter: true, when, beforeWait: (error, ms) => repetition.beforeWait(error, ms) },
    () => attempt(),
  );
}
