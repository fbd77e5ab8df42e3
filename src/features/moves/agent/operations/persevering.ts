import Type from 'typebox';
import type { OperationContext } from '../../../../agent/operations/operation.ts';
import { errorText } from '../../../../base/core/errors/kluster-error.ts';
import { fixedDelay, retry } from '../../../../base/core/retry.ts';
import { isResumable } from '../../../../base/engines/faults.ts';
import type { CopyNotes } from '../../../../base/changes/copy-notes.ts';

export const Account = Type.Object({ user: Type.String(), password: Type.String() });

const againMs = 1000;
/** In ms; maximum time without progress. A failover takes seconds. */
const patienceMs = 900_000;

/** @param number of the attempt, from 0 */
type Attempt<T, Notes> = (
  notes: Notes | null,
  keep: (notes: Notes) => Promise<void>,
  number: number,
) => Promise<T>;

/** Repeats a copy from its last notes while a server is away. */
export async function persevering<T, Notes extends CopyNotes>(
  { signal, report, keep }: OperationContext,
  first: Notes | null,
  attempt: Attempt<T, Notes>,
): Promise<T> {
  let notes = first;
  let patientUntil = performance.now() + patienceMs;
  const note = async (now: Notes): Promise<void> => {
    notes = now;
    patientUntil = performance.now() + patienceMs;
    await keep(now);
  };
  return retry(
    {
      ...fixedDelay(againMs),
      signal,
      deadline: () => patientUntil,
      when: (error) => signal.aborted || isResumable(error),
      beforeWait: (error) =>
        report({ doing: 'waiting', done: notes?.rows ?? 0, total: 0, facts: { error: errorText(error) } }),
    },
    (number) => attempt(notes, note, number - 1),
  );
}
