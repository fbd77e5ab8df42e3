import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { isOfLog, logsOfPieces, replacedPieces, type ArchivedLog } from './archived-log.ts';
import type { LogPiece } from './log-piece.ts';
import { headOnDisk, LogShipment } from './log-shipment.ts';
import { LogStore, type LogPlace } from './log-store.ts';
import { pruneLogs } from './prune-logs.ts';
import type { LogFile, LogSource } from '../../../../base/engines/log-source.ts';

/** Progress of the archive of a shard's logs. */
export interface ArchiveProgress {
  /** Current log of the server and the number of its stored bytes. */
  readonly file: string;
  readonly position: number;
  /** Time of the latest stored commit in µs since 1970; 0 if there is none yet. */
  readonly committedAt: number;
  /** All transactions in logs or images. */
  readonly gtids: GtidSet;
  /** All transactions in the stored part of this server's logs, and everything that it had executed before. */
  readonly executed: GtidSet;
  /** Transactions in neither logs nor images that this server has already deleted. */
  readonly missing: GtidSet;
}

/** Facts found at the start; valid as long as the server is the same. */
interface Survey {
  readonly server: string;
  readonly archived: readonly ArchivedLog[];
  /**
   * Numbers of the server's logs that contain nothing new for the archive, which may have them from another
   * server.
   */
  readonly unneeded: ReadonlySet<number>;
  readonly missing: GtidSet;
  /** Transactions that the server had before its first log; null if they are unknown. */
  readonly cloned: GtidSet | null;
}

/** Asks the server for `gtid_purged`; null if it does not answer. */
type AskPurged = (signal: AbortSignal) => Promise<GtidSet | null>;

interface CurrentLog {
  readonly file: LogFile;
  readonly shipment: LogShipment;
}

const surveys = 3;

/**
 * Stores the binary logs of a shard from any of its servers. The progress is read from the vault, so it
 * continues after a restart, and on another server after a failover. Two parallel archivers do no harm.
 */
export class LogArchiver {
  readonly #store: LogStore;
  readonly #source: LogSource;
  readonly #askPurged: AskPurged | undefined;
  #gtids: GtidSet;
  #committedAt = 0;
  #survey: Survey | null = null;
  #current: CurrentLog | null = null;

  /** @param held transactions in the oldest image; their logs are not needed */
  constructor(place: LogPlace, source: LogSource, held: GtidSet, askPurged?: AskPurged) {
    this.#askPurged = askPurged;
    this.#store = new LogStore(place);
    this.#source = source;
    this.#gtids = held;
  }

  /**
   * Stores all complete transactions on the server's disk. The server must run or have been shut down
   * normally: after a crash, the logs are correct only when the server has started again. After an error the
   * next call continues.
   */
  async ship(signal: AbortSignal): Promise<ArchiveProgress | null> {
    for (let attempt = 0; attempt < surveys; attempt += 1) {
      const survey = await this.#surveyed(signal);
      if (await this.#shipAll(survey, signal)) return this.#progress(survey);
      // The server has deleted the next log, so its state is read again.
      this.#survey = null;
      this.#current = null;
    }
    return null;
  }

  /**
   * Deletes logs that are older than all images.
   * @param held transactions in the oldest remaining image
   */
  async prune(held: GtidSet, signal: AbortSignal): Promise<void> {
    const current =
      this.#survey === null || this.#current === null
        ? null
        : { server: this.#survey.server, number: this.#current.file.number };
    this.#gtids = this.#gtids.union(held);
    this.#survey = null;
    await pruneLogs(this.#store, { held, current }, signal);
  }

  async #surveyed(signal: AbortSignal): Promise<Survey> {
    const server = await this.#source.serverUuid();
    if (this.#survey?.server === server) return this.#survey;
    this.#current = null;
    const pieces = await this.#store.pieces(signal);
    for (const piece of replacedPieces(pieces)) await this.#store.remove(piece, signal);
    const archived = logsOfPieces(pieces);
    for (const log of archived) this.#note(log);
    const compared = await this.#compare((await this.#askPurged?.(signal)) ?? null);
    if (compared.cloned !== null) await this.#store.setCloned(server, compared.cloned, signal);
    if ((await this.#store.current(signal)) !== server) await this.#store.setCurrent(server, signal);
    this.#survey = { server, archived, ...compared };
    return this.#survey;
  }

  /**
   * Finds the server's logs that contain nothing new.
   * @param purged read before the logs, so a log that is deleted meanwhile does not count as cloned
   */
  async #compare(purged: GtidSet | null): Promise<Pick<Survey, 'unneeded' | 'missing' | 'cloned'>> {
    const unneeded = new Set<number>();
    let missing: GtidSet | null = null;
    let cloned: GtidSet | null = null;
    let before: { readonly file: LogFile; readonly previous: GtidSet } | null = null;
    for (const file of await this.#source.files()) {
      const head = await headOnDisk(this.#source, file);
      if (head === null) continue;
      const { previous } = head;
      cloned ??= purged?.subtract(previous) ?? null;
      missing ??= previous.union(cloned ?? GtidSet.empty).subtract(this.#gtids);
      if (before !== null && this.#gtids.contains(previous.subtract(before.previous)))
        unneeded.add(before.file.number);
      before = { file, previous };
    }
    return { unneeded, missing: missing ?? GtidSet.empty, cloned };
  }

  /** @returns false when the server has deleted a log */
  async #shipAll(survey: Survey, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      // Listed before the log is read: if there is a newer log now, this one is complete.
      const files = await this.#source.files();
      this.#current ??= await this.#open(survey, files);
      if (this.#current === null) return true;
      const { file, shipment } = this.#current;
      if (!(await shipment.ship(signal))) return false;
      const next = await this.#open(survey, files, file.number);
      if (next === null) return true;
      this.#current = next;
    }
  }

  /** The next log after number `after` that the archive needs. */
  async #open(survey: Survey, files: readonly LogFile[], after = 0): Promise<CurrentLog | null> {
    const { server, archived, unneeded } = survey;
    const file = files.find(({ number }) => number > after && !unneeded.has(number));
    const head = file === undefined ? null : await headOnDisk(this.#source, file);
    if (file === undefined || head === null) return null;
    const { number } = file;
    const known = archived.find((log) => isOfLog(log, { server, number, createdAt: head.createdAt }));
    const [store, source] = [this.#store, this.#source];
    const note = (piece: LogPiece): void => {
      this.#note(piece);
    };
    return { file, shipment: new LogShipment({ store, source, server, file, head, note }, known) };
  }

  #note({ gtids, committedAt }: Pick<LogPiece, 'gtids' | 'committedAt'>): void {
    this.#gtids = this.#gtids.union(gtids);
    this.#committedAt = Math.max(this.#committedAt, committedAt);
  }

  #progress({ missing, cloned }: Survey): ArchiveProgress | null {
    if (this.#current === null) return null;
    const { file, shipment } = this.#current;
    return {
      file: file.name,
      position: shipment.position,
      committedAt: this.#committedAt,
      gtids: this.#gtids,
      executed: shipment.executed.union(cloned ?? GtidSet.empty),
      missing,
    };
  }
}
