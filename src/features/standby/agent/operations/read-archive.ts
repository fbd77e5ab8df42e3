import { promisify } from 'node:util';
import { deflateRaw } from 'node:zlib';
import { parseBody } from '../../../../agent/bodies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { withBackupPlace } from '../../../backups/agent/operations/backup-place.ts';
import { LogStore } from '../../../backups/vault/logs/log-store.ts';
import { readTransactions, type LogPortion } from '../../../backups/vault/logs/read-transactions.ts';
import { errorText, toKlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { sleep, within } from '../../../../base/core/timing.ts';
import {
  portionBytes,
  PortionRequest,
  readArchiveKind,
  ReadArchiveRequest,
  type PortionAnswer,
} from '../../core/follow/archive-calls.ts';

/** In ms; a message to an operation must be answered soon. */
const answerMs = 2000;
/** In ms. A follower that asks later begins a new reading. */
const idleMs = 300_000;
const lasting: ReadonlySet<string> = new Set([
  'restore_time_unreachable',
  'backup_damaged',
  'backup_key_wrong',
  'binary_log_unreadable',
]);
const deflated = promisify(deflateRaw);
const ended: PortionAnswer = { failure: 'unreadable', reason: 'this reading has ended' };
const deaf = (): Promise<null> => Promise.resolve(null);

/** Reads one portion ahead, and keeps the last one, whose answer may get lost. */
class Portions {
  readonly #source: AsyncGenerator<LogPortion, void>;
  #number = -1;
  #present: Promise<PortionAnswer> = Promise.resolve(ended);
  #next: Promise<PortionAnswer> | null = null;

  constructor(source: AsyncGenerator<LogPortion, void>) {
    this.#source = source;
  }

  async answer(number: number): Promise<PortionAnswer> {
    if (number === this.#number + 1) {
      this.#number = number;
      this.#present = this.#next ?? this.#read();
      this.#next = this.#read();
    }
    const answer = number === this.#number ? await within(answerMs, this.#present) : ended;
    return answer === 'late' ? { isPending: true } : answer;
  }

  async #read(): Promise<PortionAnswer> {
    try {
      const next = await this.#source.next();
      if (next.done === true) return ended;
      const events = (await deflated(next.value.bytes, { level: 1 })).toString('base64');
      return { events, checksumBytes: next.value.checksumBytes === 0 ? 0 : 4 };
    } catch (error) {
      const failure = lasting.has(toKlusterError(error).kind) ? 'incomplete' : 'unreadable';
      return { failure, reason: errorText(error) };
    }
  }
}

/** Gives archived transactions of a shard to the follower of its standby, until nobody asks any more. */
export const readArchiveOperation = defineOperation({
  name: readArchiveKind,
  request: ReadArchiveRequest,
  subject: () => null,
  run: ({ signal, secret, listen }, request) =>
    withBackupPlace(request.place, secret, async (place) => {
      const [known, wanted] = [GtidSet.parse(request.known), GtidSet.parse(request.wanted)];
      const portions = new Portions(
        readTransactions(new LogStore(place), { known, wanted, portionBytes }, signal),
      );
      let askedAt = performance.now();
      listen(async (message) => {
        const { reading, portion } = parseBody(PortionRequest, message);
        askedAt = performance.now();
        return reading === request.reading ? portions.answer(portion) : ended;
      });
      try {
        for (let restMs = idleMs; restMs > 0; restMs = askedAt + idleMs - performance.now())
          await sleep(restMs, signal);
        return null;
      } finally {
        // The agent keeps the listener for days, and with it the portions.
        listen(deaf);
      }
    }),
});
