import { setTimeout as sleep } from 'node:timers/promises';
import Type, { type Static } from 'typebox';
import { withDeadline } from '../../../../base/core/abort.ts';
import type { ArchiveFacts } from '../../core/operations.ts';
import { BackupPlace } from '../../core/operations.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { instanceId as nodeId } from '../../../../base/core/ids.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { pause } from '../../../../base/core/timing.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import { purgedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import type { ReplicationDelay } from '../../../../base/engines/mysql/replication/replication-lag.ts';
import { ImageStore, type ImagePlace } from '../../vault/image/image-store.ts';
import { LogArchiver, type ArchiveProgress } from '../../vault/logs/log-archiver.ts';
import { RelayArchiver } from '../../vault/logs/relay-archiver.ts';
import type { RepetitionPolicy } from '../../vault/repeating-vault.ts';
import { withBackupPlace } from './backup-place.ts';
import { copiesOf } from '../../../../agent/operations/copies.ts';
import { defineOperation } from '../../../../agent/operations/operation.ts';
import { ServerDelay } from './server-delay.ts';

/** In ms, from the beginning of one look at the logs to the next. */
const intervalMs = 1000;
/**
 * After a look, the pause is this many times as long as the agent has used a processor meanwhile. So a busy machine does not
 * become busier, and a look that has only waited for others is repeated soon.
 */
const restingShare = 3;
const shortestPauseMs = 50;
/** Few retries, because failures should be reported soon. The archive tries again anyway. */
const placePolicy: RepetitionPolicy = {
  attempts: 2,
  firstDelayMs: 1000,
  maximumDelayMs: 1000,
  deadlineMs: 15_000,
  leastBytesPerSecond: 200_000,
};
/** In ms; pause after the first failure and maximum pause. */
const firstPauseMs = 2000;
const longestPauseMs = 60_000;
/** In ms, between deletions of logs that no image needs. The time doubles while the oldest image stays the same. */
const pruneMs = { least: 120_000, most: 3_600_000 };
/** In ms; time limit for the question which logs the server has deleted. */
const askMs = 5000;
/** A replica that is further behind is slow: what it has received is stored before it has executed it. */
const slowSeconds = 1;
/** In ms. It may soon be slow again, and each new beginning needs further objects in the storage. */
const followMs = 300_000;
/** In ms, between checks whether a new image has closed a gap. */
const gapMs = 30_000;

type Stored = Omit<Static<typeof ArchiveFacts>, 'error'>;

interface Look {
  readonly delay: ReplicationDelay;
  readonly progress: ArchiveProgress | null;
}

/** Stores the binary logs of a storage node continuously, until the operation is deleted. */
export const archiveLogsOperation = defineOperation({
  name: 'archive-logs',
  request: Type.Object({ instanceId: Type.String(), place: BackupPlace }),
  // An archive never ends by itself: after a change of the storage, the new one would wait for the old one.
  subject: () => null,
  async run({ signal, instances, secret, report }, { instanceId, place }) {
    const copies = copiesOf(instances, instanceId);
    return withBackupPlace(
      place,
      secret,
      async (opened) => {
        const archive = new Archive(opened, copies);
        let pauseMs = 0;
        while (!signal.aborted) {
          const begunAt = performance.now();
          const begun = process.cpuUsage();
          // Throws when the node is removed.
          const { state } = instances.find(nodeId(instanceId)).view();
          let error = '';
          try {
            // After a crash the logs are correct only when the server has started again.
            if (state === 'running') await archive.store(signal);
            pauseMs = pauseAfter(performance.now() - begunAt, process.cpuUsage(begun));
          } catch (caught) {
            signal.throwIfAborted();
            // The server keeps its logs for days, so nothing is lost while the storage is unreachable.
            error = errorText(caught);
            pauseMs = Math.min(longestPauseMs, Math.max(firstPauseMs, 2 * pauseMs));
          }
          report({ doing: 'archiving', done: 0, total: 0, facts: { ...archive.stored, error } });
          await sleep(pauseMs, undefined, { signal });
        }
        return null;
      },
      placePolicy,
    ).finally(() => ServerDelay.of(copies).close());
  },
});

/** @param lookMs how long the look has taken */
function pauseAfter(lookMs: number, { user, system }: NodeJS.CpuUsage): number {
  const workMs = (user + system) / 1000;
  return Math.max(shortestPauseMs, intervalMs - lookMs, Math.min(intervalMs, restingShare * workMs));
}

/** The binary logs of one server in a storage. */
class Archive {
  readonly #place: ImagePlace;
  readonly #images: ImageStore;
  readonly #copies: DataCopies;
  readonly #relay: RelayArchiver;
  #archiver: LogArchiver | null = null;
  #stored: Stored = { gtids: '', committedAt: 0, missing: '', storedAt: 0 };
  #pruned = { at: performance.now(), pauseMs: pruneMs.least, held: '' };
  #gapAt = 0;
  /** When the replica was slow last. */
  #slowAt = 0;
  /** Transactions in the newest image. */
  #newest = GtidSet.empty;

  constructor(place: ImagePlace, copies: DataCopies) {
    this.#place = place;
    this.#images = new ImageStore(place);
    this.#copies = copies;
    this.#relay = new RelayArchiver(place, copies.relayLogs);
  }

  get stored(): Stored {
    return this.#stored;
  }

  async store(signal: AbortSignal): Promise<void> {
    this.#archiver ??= new LogArchiver(
      this.#place,
      this.#copies.logs,
      await this.#held(0, signal),
      (within) => this.#purged(within),
    );
    const askedAt = Date.now();
    const looking = this.#look(this.#archiver, signal);
    const isFollowed = await this.#followDuring(looking, signal);
    const { delay, progress } = await looking;
    const isSlow = this.#isSlow(delay);
    if (progress !== null) {
      const isReceivedStored =
        isFollowed ||
        ((isSlow || this.#relay.isFollowing) && (await this.#storeReceived(progress.executed, signal)));
      const committedAt = Math.max(progress.committedAt, this.#relay.committedAt);
      const completeUntil =
        isReceivedStored && delay.isReceiving ? askedAt : this.#loggedUntil(askedAt, delay);
      const missing = await this.#missing(progress, signal);
      this.#stored = {
        gtids: progress.gtids.union(this.#relay.gtids).union(this.#newest).toString(),
        committedAt,
        missing: missing.toString(),
        // What was complete once stays complete, also while the lag is estimated higher.
        storedAt: Math.max(this.#stored.storedAt, completeUntil, committedAt / 1000),
      };
    }
    if (performance.now() >= this.#pruned.at + this.#pruned.pauseMs)
      await this.#prune(this.#archiver, signal);
  }

  async #prune(archiver: LogArchiver, signal: AbortSignal): Promise<void> {
    const held = await this.#held(0, signal);
    await archiver.prune(held, signal);
    this.#relay.restart();
    const isSame = held.toString() === this.#pruned.held;
    const pauseMs = isSame ? Math.min(2 * this.#pruned.pauseMs, pruneMs.most) : pruneMs.least;
    this.#pruned = { at: performance.now(), pauseMs, held: held.toString() };
  }

  /** Whether the replica is so slow that received transactions must be stored before it has executed them. */
  #isSlow({ lag }: ReplicationDelay): boolean {
    const isSlow = lag === null || lag > slowSeconds;
    if (isSlow) this.#slowAt = performance.now();
    else if (performance.now() - this.#slowAt > followMs) this.#relay.restart();
    return isSlow;
  }

  async #look(archiver: LogArchiver, signal: AbortSignal): Promise<Look> {
    const delay = await ServerDelay.of(this.#copies).read(this, signal);
    return { delay, progress: await archiver.ship(signal) };
  }

  /**
   * Stores what a slow replica receives. These are the newest transactions, so they do not wait for the answer of the
   * server, nor until its binary logs are stored.
   * @returns whether everything was stored that the server had received at the time of the call
   */
  async #followDuring(looking: Promise<Look>, signal: AbortSignal): Promise<boolean> {
    const over = new AbortController();
    const end = (): void => over.abort();
    const ended = looking.then(end, end);
    try {
      const isFollowed = this.#relay.isFollowing && (await this.#storeReceived(GtidSet.empty, signal));
      while (!over.signal.aborted && this.#relay.isFollowing) {
        await pause(intervalMs, over.signal);
        if (!over.signal.aborted) await this.#storeReceived(GtidSet.empty, signal);
      }
      return isFollowed;
    } finally {
      // The next look must not begin before this one has ended.
      await ended;
    }
  }

  /**
   * @param executed the transactions in the stored binary logs; needed only at the beginning
   * @returns whether everything is stored that the server has received
   */
  async #storeReceived(executed: GtidSet, signal: AbortSignal): Promise<boolean> {
    try {
      return await this.#relay.ship(executed, signal);
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'binary_log_unreadable') throw error;
      // A crash of the machine can damage the end of a relay log. The server then receives these transactions again, and
      // its binary logs are stored in any case.
      this.#relay.restart();
      return false;
    }
  }

  async #missing({ missing }: ArchiveProgress, signal: AbortSignal): Promise<GtidSet> {
    if (!this.#newest.contains(missing) && (this.#newest.isEmpty || performance.now() >= this.#gapAt)) {
      this.#newest = await this.#held(-1, signal);
      this.#gapAt = performance.now() + gapMs;
    }
    // The first image of a new shard will have what its server got by a clone.
    return this.#newest.isEmpty ? GtidSet.empty : missing.subtract(this.#newest);
  }

  /**
   * All commits up to this time are in the binary logs of this server (in ms since 1970). While the replication lag is
   * unknown, this is the last time when it was known.
   */
  #loggedUntil(askedAt: number, { lag }: ReplicationDelay): number {
    return lag === null ? this.#stored.storedAt : askedAt - lag * 1000;
  }

  async #purged(signal: AbortSignal): Promise<GtidSet | null> {
    const ask = (within: AbortSignal): Promise<string> => this.#copies.ask(purgedGtids, within);
    const purged = await withDeadline(askMs, signal, ask).catch(() => null);
    signal.throwIfAborted();
    return purged === null ? null : GtidSet.parse(purged);
  }

  /** The transactions in the oldest image (0) or the newest one (-1). */
  async #held(which: 0 | -1, signal: AbortSignal): Promise<GtidSet> {
    return GtidSet.parse((await this.#images.images(signal)).at(which)?.gtids ?? '');
  }
}
