import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { isAbsence, isAgentDown, isPassingFault } from '../../base/engines/faults.ts';
import type { RetryPolicy } from './plan.ts';

/** For `prepare`, whose failure loses no work: three attempts, for temporary faults only (`isPassingFault`). */
export const briefRetry: RetryPolicy = { attempts: 3, firstDelayMs: 300, maximumDelayMs: 5_000 };

/**
 * Default for steps. It also outlasts the restart of an agent, because a failure undoes all work of the job. The delays
 * add up to 10 to 19 s, and an agent needs 8 s to start on a machine that has much else to do.
 */
export const defaultRetry: RetryPolicy = {
  ...briefRetry,
  attempts: 8,
  isPassing: (error, attempts) =>
    attempts < briefRetry.attempts ? isPassingFault(error) : isAgentDown(error),
};

/**
 * For steps after the point of no return, where giving up would leave incomplete work. Any error is retried,
 * except the one with which an update gives up.
 * The delays add up to seven to nine minutes: long enough for the restart of a machine or a failover, and
 * short enough for a useful error.
 */
export const forwardOnlyRetry: RetryPolicy = {
  attempts: 30,
  firstDelayMs: 500,
  maximumDelayMs: 30_000,
  isPassing: (error) => !(error instanceof KlusterError && error.kind === 'update_stopped'),
};

/**
 * For the undo of a step with this policy. It waits longer for unreachable servers than the forward run,
 * where a failure only undoes the job. The delays add up to one or two minutes: enough for the restart of an
 * agent or an engine.
 */
export function undoRetry(own: RetryPolicy): RetryPolicy {
  const isPassing = (error: unknown, attempts: number) =>
    own.isPassing?.(error, attempts) ?? isPassingFault(error);
  return {
    attempts: 20,
    firstDelayMs: 300,
    maximumDelayMs: 10_000,
    isPassing: (error, attempts) =>
      isAbsence(error) || (attempts < own.attempts && isPassing(error, attempts)),
  };
}

/**
 * For the start of the manager, when the metadata server may still be busy after a restart of the machine.
 */
export const startRetry: RetryPolicy = { attempts: 8, firstDelayMs: 300, maximumDelayMs: 5_000 };
