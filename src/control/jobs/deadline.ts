import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { whenAborted } from '../../base/core/timing.ts';
import { onProgress } from '../../base/core/progress.ts';

/** In ms; time for a step to stop after its abort. Then the engine continues without it. */
const defaultNoticeMs = 10_000;

export interface Bounded<T> {
  /** Name of the work for error messages, e.g. `step "start storage node 10.0.0.1:57001"`. */
  readonly what: string;
  /** Begins again whenever the run reports progress. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
  readonly noticeMs?: number;
  readonly onProgress?: () => void;
  run(signal: AbortSignal): Promise<T>;
}

/**
 * Runs something with a deadline and an abort signal. After the deadline it rejects with `step_deadline`,
 * after an abort with the signal's reason. If the run still succeeds in time, its result counts. A run that
 * ignores its signal is abandoned after `noticeMs`.
 */
export async function runBounded<T>(bounded: Bounded<T>): Promise<T> {
  const { what, deadlineMs, signal, noticeMs = defaultNoticeMs } = bounded;
  signal.throwIfAborted();
  const scope = sharedAbort();
  const stopListening = whenAborted(signal, () => scope.abort(signal.reason));
  let expired: KlusterError | undefined;
  const expireAs = (fault: string): NodeJS.Timeout =>
    setTimeout(() => {
      expired = new KlusterError('step_deadline', `${what} ${fault} ${String(deadlineMs)} ms`);
      scope.abort(expired);
    }, deadlineMs);
  let deadline = expireAs('did not end within');
  onProgress(scope.signal, () => {
    clearTimeout(deadline);
    deadline = expireAs('has made no progress for');
    bounded.onProgress?.();
  });
  let notice: NodeJS.Timeout | undefined;
  const leftBehind = new Promise<never>((_resolve, reject) => {
    whenAborted(scope.signal, () => {
      notice = setTimeout(() => reject(new Error('it did not react to the stop')), noticeMs);
    });
  });
  try {
    return await Promise.race([bounded.run(scope.signal), leftBehind]);
  } catch (error) {
    if (!scope.signal.aborted) {
      // Ends what the run has started in parallel, such as waits for other nodes: it would disturb the next attempt.
      scope.abort(error);
      throw error;
    }
    throw expired !== undefined && scope.signal.reason === expired
      ? withLastWords(expired, error)
      : scope.signal.reason;
  } finally {
    onProgress(scope.signal, () => undefined);
    clearTimeout(deadline);
    clearTimeout(notice);
    stopListening();
  }
}

/** Adds the error of the stopped run, because it often says what the run was waiting for. */
function withLastWords(expired: KlusterError, thrown: unknown): KlusterError {
  const isEcho = thrown === expired || (thrown instanceof Error && thrown.name === 'AbortError');
  return isEcho
    ? expired
    : new KlusterError(expired.kind, `${expired.message}: ${errorText(thrown)}`, { cause: thrown });
}
