import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { inflateRaw } from 'node:zlib';
import { EventCutter } from '../../../../base/core/binary-log/event-cutter.ts';
import { eventHeader, type LogEvent } from '../../../../base/core/binary-log/log-events.ts';
import { errorText, KlusterError, toKlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { GtidSet } from '../../../../base/core/gtid-set.ts';
import { doubledDelayMs, sleep } from '../../../../base/core/timing.ts';
import {
  openArchive,
  portionBytes,
  readArchive,
  type ArchiveFailure,
} from '../../core/follow/archive-calls.ts';
import { cannotFollow } from '../../core/follow/transaction-reader.ts';
import type { Peer } from '../../../../base/core/pairs/peer.ts';

/** Like a `LogStream`. */
export interface EventSource {
  take(): readonly LogEvent[];
  arrival(): Promise<void>;
}

export interface ArchiveWish {
  /** What the spool has; it grows during the reading. */
  readonly received: () => GtidSet;
  readonly purged: GtidSet;
}

const again = { firstDelayMs: 500, maximumDelayMs: 15_000 };
/** In ms without a new transaction. What looks like a gap may be stored in a moment, or be seen only by one machine. */
const patienceMs = { incomplete: 7000, unreadable: 600_000 };
/** A slow attempt must not use up the turns of the other machines. */
const leastAttempts = 3;
const inflated = promisify(inflateRaw);

class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  readonly failure: ArchiveFailure['failure'];

  constructor({ failure, reason }: ArchiveFailure) {
    super(reason);
    this.failure = failure;
  }
}

/** Null for errors that say nothing about the archive. A copy would not get through a cut link either. */
function failureOf(error: unknown): ArchiveFailure['failure'] | null {
  if (error instanceof ArchiveError) return error.failure;
  const { kind } = toKlusterError(error);
  if (kind === 'pair_unreachable' || kind === 'pair_refused' || kind === 'standby_shard_lost') return null;
  // The peer has an earlier version, which does not know the calls.
  return kind === 'pair_wrong_state' ? 'absent' : 'unreadable';
}

/** The archived binary logs of a shard of the primary cluster. Decides when they are given up. */
export class ShardArchive {
  readonly #peer: Peer;
  readonly #shard: number;
  /** Since the follower has had the transactions `known`. */
  #failures = { known: '', count: 0, lostMs: 0 };

  constructor(peer: Peer, shard: number) {
    this.#peer = peer;
    this.#shard = shard;
  }

  /**
   * One attempt. `work` must take the purged transactions that it lacks, and no further event.
   * @throws KlusterError standby_shard_lost if no further attempt is worth while
   */
  async read(
    wish: ArchiveWish,
    signal: AbortSignal,
    work: (source: EventSource) => Promise<void>,
  ): Promise<void> {
    const known = wish.received();
    const { count: attempt } = this.#failuresAt(known);
    const pauseMs = attempt === 0 ? 0 : doubledDelayMs(again, attempt);
    await sleep(pauseMs, signal);
    const reading = new Reading(this.#peer, this.#shard, signal);
    try {
      await reading.open({
        known: known.toString(),
        wanted: wish.purged.subtract(known).toString(),
        attempt,
      });
      await work(reading);
    } catch (error) {
      const failure = signal.aborted ? null : failureOf(error);
      if (failure === null) throw error;
      const failures = this.#failuresAt(wish.received());
      failures.count += 1;
      failures.lostMs += pauseMs + reading.silentMs;
      const text = `its primary has deleted binary logs that the standby has not received, and the archive does not provide them: ${errorText(error)}`;
      const isHopeless =
        failure === 'absent' || (failures.count >= leastAttempts && failures.lostMs >= patienceMs[failure]);
      throw isHopeless ? cannotFollow(text) : new KlusterError('vault_unreachable', text, { cause: error });
    }
  }

  #failuresAt(received: GtidSet): { count: number; lostMs: number } {
    const known = received.toString();
    if (this.#failures.known !== known) this.#failures = { known, count: 0, lostMs: 0 };
    return this.#failures;
  }
}

/** Fetches the portions of one reading. */
class Reading implements EventSource {
  readonly #peer: Peer;
  readonly #signal: AbortSignal;
  readonly #next: { readonly shard: number; readonly reading: string; node: number; portion: number };
  readonly #cutter = new EventCutter();
  #events: LogEvent[] = [];
  #offset = 0;
  /** How long it has asked since the last portion. */
  silentMs = 0;

  constructor(peer: Peer, shard: number, signal: AbortSignal) {
    this.#peer = peer;
    this.#signal = signal;
    this.#next = { shard, reading: randomUUID(), node: 0, portion: 0 };
  }

  async open(wish: {
    readonly known: string;
    readonly wanted: string;
    readonly attempt: number;
  }): Promise<void> {
    const { shard, reading } = this.#next;
    const answer = await this.#timed(this.#peer.call(openArchive, { ...wish, shard, reading }, this.#signal));
    if ('failure' in answer) throw new ArchiveError(answer);
    this.#next.node = answer.node;
  }

  take(): readonly LogEvent[] {
    return this.#events.splice(0);
  }

  async arrival(): Promise<void> {
    while (this.#events.length === 0) {
      const answer = await this.#timed(this.#peer.call(readArchive, { ...this.#next }, this.#signal));
      if ('failure' in answer) throw new ArchiveError(answer);
      if ('events' in answer) await this.#accept(answer.events, answer.checksumBytes);
      else if (this.silentMs >= patienceMs.unreadable)
        throw new ArchiveError({ failure: 'unreadable', reason: 'its storage does not answer' });
    }
  }

  async #accept(events: string, checksumBytes: number): Promise<void> {
    this.#cutter.add(await inflated(Buffer.from(events, 'base64'), { maxOutputLength: portionBytes }));
    this.#next.portion += 1;
    this.silentMs = 0;
    this.#events = this.#cutter.take().map((whole) => {
      const { length } = whole;
      const place = { file: 'from the archive', createdAt: 0, offset: this.#offset };
      this.#offset += length;
      const bytes = whole.subarray(0, length - checksumBytes);
      return { type: whole.readUInt8(eventHeader.typeAt), bytes, length, place };
    });
  }

  async #timed<T>(call: Promise<T>): Promise<T> {
    const begun = performance.now();
    try {
      return await call;
    } finally {
      this.silentMs += performance.now() - begun;
    }
  }
}
