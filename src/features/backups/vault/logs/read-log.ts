import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { freeBuffer } from '../../../../base/vault/free-buffer.ts';
import { isOfLog, type ArchivedLog } from './archived-log.ts';
import type { LogStore } from './log-store.ts';

/** For one position: a long reading may meet any number of joins. */
const attempts = 5;

/**
 * Reads the bytes of a log from `start` to `end` (exclusive). The log may be archived further meanwhile: then
 * a missing piece is part of a larger one. Each buffer is valid until the next one is requested, or the reading ends.
 * @throws KlusterError backup_damaged
 */
export async function* readLog(
  store: LogStore,
  log: ArchivedLog,
  { start, end }: { readonly start: number; readonly end: number },
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  let { pieces } = log;
  let failures = 0;
  for (let position = start; position < end;) {
    const at = position;
    const piece = pieces.find((candidate) => candidate.start <= at && at < candidate.end);
    const content = piece === undefined ? null : await store.get(piece, signal);
    if (piece !== undefined && content !== null) {
      try {
        yield content.subarray(position - piece.start, end - piece.start);
      } finally {
        freeBuffer(content);
      }
      position = piece.end;
      failures = 0;
      continue;
    }
    failures += 1;
    const now = (await store.logs(signal)).find((other) => isOfLog(other, log));
    if (failures === attempts || now === undefined) {
      throw new KlusterError('backup_damaged', `${store.shownName(log)} lacks its byte ${String(at)}`);
    }
    ({ pieces } = now);
  }
}
