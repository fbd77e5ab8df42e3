import type { Logger } from 'pino';
import { withDeadline } from '../../base/core/abort.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import { retry } from '../../base/core/retry.ts';
import { isPassingFault } from '../../base/engines/faults.ts';
import { startRetry } from '../jobs/retry.ts';

const attemptMs = 60_000;

/**
 * Runs a part of the start that needs the metadata server. Repeats it while the server is busy or restarting,
 * for example after a restart of the machine.
 * @throws the error of the last attempt, or at once an error that a repetition cannot solve
 */
export async function withStartRetries<T>(
  logger: Logger,
  part: (signal: AbortSignal) => Promise<T>,
  signal: AbortSignal = new AbortController().signal,
): Promise<T> {
  return retry(
    {
      ...startRetry,
      signal,
      jitter: true,
      when: isPassingFault,
      beforeWait: (error) =>
        logger.warn({ reason: errorText(error) }, 'the start waits for the metadata server'),
    },
    () => withDeadline(attemptMs, signal, part),
  );
}
