import Type from 'typebox';
import type { OperationContext } from '../../../../agent/operations/operation.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../../base/core/timing.ts';
import { EngineSqlError } from '../../../../base/engines/sql-error.ts';
import type { CopyNotes } from '../../../../base/changes/copy-notes.ts';
import { SourceChanged } from '../../../../base/changes/postgres/source-shards.ts';

export const Account = Type.Object({ user: Type.String(), password: Type.String() });

const againMs = 1000;
/** In ms; maximum time without progress. A failover takes seconds. */
const patienceMs = 900_000;

/**
 * Classes of SQLSTATEs that a retry cannot solve: errors in data, constraints, names, permissions, or missing
 * features.
 */
const lasting = /^(?:0A|22|23|42)/;

/** @param number of the attempt, from 0 */
type Attempt<T> = (
  notes: CopyNotes | null,
  keep: (notes: CopyNotes) => Promise<void>,
  number: number,
) => Promise<T>;

/** Repeats a copy from its last notes while a server is away. */
export async function persevering<T>(
  { signal, report, keep }: OperationContext,
  first: CopyNotes | null,
  attempt: Attempt<T>,
): Promise<T> {
  let notes = first;
  let patientUntil = performance.now() + patienceMs;
  const note = async (now: CopyNotes): Promise<void> => {
    notes = now;
    patientUntil = performance.now() + patienceMs;
    await keep(now);
  };
  for (let number = 0; ; number += 1) {
    try {
      return await attempt(notes, note, number);
    } catch (error) {
      signal.throwIfAborted();
      if (!mayPass(error) || performance.now() > patientUntil) throw error;
      report({ doing: 'waiting', done: notes?.rows ?? 0, total: 0, facts: { error: errorText(error) } });
    }
    await sleep(againMs, signal);
  }
}

function mayPass(error: unknown): boolean {
  if (error instanceof SourceChanged) return true;
  // It has no primary for a moment.
  if (error instanceof KlusterError && error.kind === 'shard_not_found') return true;
  return error instanceof EngineSqlError && (error.sqlState === undefined || !lasting.test(error.sqlState));
}
