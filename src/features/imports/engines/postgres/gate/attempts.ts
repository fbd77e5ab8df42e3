import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { retry } from '../../../../../base/core/retry.ts';
import { contentions } from '../../../../../base/engines/faults.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';

/** An attempt has given up before it changed who may write. The message says what it has waited for. */
export class GaveUp extends Error {}

/** The attempts also limit their waits with a statement timeout. */
const conflicts: ReadonlySet<unknown> = new Set([...contentions, '57014']);

export const isConflict = (error: unknown): error is EngineSqlError =>
  error instanceof EngineSqlError && conflicts.has(error.sqlState);

const isServerAway = (error: unknown): boolean =>
  (error instanceof EngineSqlError && error.connectionLost) ||
  (error instanceof KlusterError && error.kind === 'import_source_unreachable');

/** Applications catch up between two attempts that have held them. */
const delays = { firstDelayMs: 250, maximumDelayMs: 4000 };

export interface Patience {
  /** For the message: what could not be done. */
  readonly goal: string;
  /** In ms; no attempt begins later. */
  readonly patienceMs: number;
  readonly signal: AbortSignal;
  /** Each attempt has its own sessions, so a lost server is a reason to repeat it. */
  readonly reconnects?: boolean;
}

/**
 * Repeats an attempt that has given up.
 * @throws KlusterError import_switch_gave_up, or the error of the lost server
 */
export async function inAttempts<T>(
  { goal, patienceMs, signal, reconnects = false }: Patience,
  attempt: (number: number) => Promise<T>,
): Promise<T> {
  const deadline = performance.now() + patienceMs;
  const gaveUp = (error: unknown): error is Error => error instanceof GaveUp || isConflict(error);
  const when = (error: unknown): boolean => gaveUp(error) || (reconnects && isServerAway(error));
  let count = 0;
  try {
    return await retry({ ...delays, signal, deadline: () => deadline, when }, (number) => {
      count = number;
      return attempt(number);
    });
  } catch (error) {
    if (signal.aborted || !gaveUp(error)) throw error;
    throw new KlusterError(
      'import_switch_gave_up',
      `could not ${goal} in ${String(count)} ${count === 1 ? 'attempt' : 'attempts'}: ${error.message}`,
    );
  }
}
