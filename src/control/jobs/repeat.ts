import { errorText } from '../../base/core/errors/kluster-error.ts';
import { sleep } from '../../base/core/timing.ts';
import type { RetryPolicy } from './plan.ts';
import { isLastingFault, isPassingFault, retryDelayMs } from './retry.ts';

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
 * Repeats an attempt as the policy allows; rejects with the error of the last attempt. A lasting fault that comes again
 * and again ends the attempts early, whatever the policy says.
 */
export async function repeat<T>(repetition: Repetition, attempt: () => Promise<T>): Promise<T> {
  const { policy, signal } = repetition;
  const isPassing = (error: unknown, attempts: number) =>
    policy.isPassing?.(error, attempts) ?? isPassingFault(error);
  let last = { text: '', times: 0 };
  for (let attempts = 1; ; attempts += 1) {
    try {
      return await attempt();
    } catch (error) {
      const text = errorText(error);
      last = { text, times: text === last.text ? last.times + 1 : 1 };
      if (last.times >= alikeAtMost && isLastingFault(error)) throw error;
      if (attempts >= policy.attempts || repetition.isFinal(error) || !isPassing(error, attempts))
        throw error;
      const delayMs = retryDelayMs(policy, attempts, Math.random);
      await repetition.beforeWait(error, delayMs);
      await sleep(delayMs, signal);
    }
  }
}
