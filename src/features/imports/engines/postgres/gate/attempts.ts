import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { doubledDelayMs, sleep } from '../../../../../base/core/timing.ts';
import { EngineSqlError } from '../../../../../base/engines/sql-error.ts';

/** An attempt has given up before it changed who may write. The message says what it has waited for. */
export class GaveUp extends Error {}

/** A lock timeout, a statement timeout, a deadlock, a conflict. */
const conflicts: ReadonlySet<unknown> = new Set(['55P03', '57014', '40P01', '40001']);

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
  for (let number = 1; ; number++) {
    try {
      return await attempt(number);
    } catch (error) {
      const gaveUp = error instanceof GaveUp || isConflict(error);
      if (signal.aborted || !(gaveUp || (reconnects && isServerAway(error)))) throw error;
      if (performance.now() >= deadline) {
        if (!gaveUp) throw error;
        throw new KlusterError(
          'import_switch_gave_up',
          `could not ${goal} in ${String(number)} ${number === 1 ? 'attempt' : 'attempts'}: ${error.message}`,
        );
      }
    }
    await sleep(doubledDelayMs(delays, number), signal);
  }
}
