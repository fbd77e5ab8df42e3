import { randomUUID } from 'node:crypto';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { LogFile, LogSource } from '../../../../base/engines/log-source.ts';
import type { LogPiece } from './log-piece.ts';
import { headOnDisk, LogShipment } from './log-shipment.ts';
import { LogStore, type LogPlace } from './log-store.ts';
import { relayPart } from './relay-part.ts';
import { relayServer } from './relay-server.ts';

interface CurrentLog {
  readonly file: LogFile;
  readonly shipment: LogShipment;
}

/** A search that finds nothing is repeated after this many times its duration. */
const searchPause = 20;

/**
 * Stores the transactions that a replica has received but not executed yet. They are in no binary log of the
 * replica, so without this, a slow replica would make the archive incomplete for as long.
 *
 * In the archive, they are further binary logs of a server of their own. When the replica has executed them, they are
 * also in its binary logs, and `pruneLogs` deletes the copies.
 */
export class RelayArchiver {
  readonly #store: LogStore;
  readonly #relay: LogSource;
  #server = '';
  #current: CurrentLog | null = null;
  /** The transactions before and in the stored part of the relay logs. */
  #gtids = GtidSet.empty;
  #committedAt = 0;
  /** By `performance.now()`. */
  #searchAt = 0;

  /** @param relay the relay logs of the server */
  constructor(place: LogPlace, relay: LogSource) {
    this.#store = new LogStore(place);
    this.#relay = relay;
  }

  /** The stored transactions, together with those that the server had executed before. */
  get gtids(): GtidSet {
    return this.#gtids;
  }

  /** Time of the latest stored commit in µs since 1970; 0 if there is none yet. */
  get committedAt(): number {
    return this.#committedAt;
  }

  /**
   * Stores all complete transactions that the server has received. After an error the next call continues.
   * @param executed the transactions in the server's binary logs, as far as these are stored
   * @returns false if some may be missing; the next call stores them
   */
  async ship(executed: GtidSet, signal: AbortSignal): Promise<boolean> {
    if (this.#current === null && !(await this.#begin(executed, signal))) return false;
    while (this.#current !== null) {
      const { file, shipment } = this.#current;
      // Listed before the log is read: if there is a newer log now, this one is complete.
      const files = await this.#relay.files();
      if (!(await shipment.ship(signal))) {
        // The server deletes a relay log when it has executed it, or when it gets another source.
        this.restart();
        return false;
      }
      const next = await this.#open(files.filter(({ number }) => number > file.number));
      if (next === null) break;
      this.#current = next;
    }
    return true;
  }

  /** Whether the next call continues after the stored transactions. */
  get isFollowing(): boolean {
    return this.#current !== null;
  }

  /**
   * The next call begins anew, after the executed transactions. Necessary when the stored logs may have been
   * deleted.
   */
  restart(): void {
    this.#current = null;
  }

  /** @returns false if the search for the first transaction comes later */
  async #begin(executed: GtidSet, signal: AbortSignal): Promise<boolean> {
    const startedAt = performance.now();
    if (startedAt < this.#searchAt) return false;
    const files = await this.#relay.files();
    const following = await filesAfter(this.#relay, files, executed);
    if (following === null) return false;
    this.#server = relayServer(randomUUID());
    this.#gtids = executed;
    const first = await this.#open(following);
    if (first === null) this.#searchAt = performance.now() + searchPause * (performance.now() - startedAt);
    else await this.#store.setCurrentRelay(this.#server, signal);
    this.#current = first;
    return true;
  }

  /** Opens the first of these logs that has new transactions. */
  async #open(files: readonly LogFile[]): Promise<CurrentLog | null> {
    for (const file of files) {
      const source = await relayPart(this.#relay, file, this.#gtids);
      const head = source === null ? null : await headOnDisk(source, file);
      if (source === null || head === null) continue;
      const note = (piece: LogPiece): void => {
        this.#gtids = this.#gtids.union(piece.gtids);
        this.#committedAt = Math.max(this.#committedAt, piece.committedAt);
      };
      const shipped = { store: this.#store, source, server: this.#server, file, head, note };
      return { file, shipment: new LogShipment(shipped, undefined) };
    }
    return null;
  }
}

/**
 * The newest relay log that follows only executed transactions, and all later ones. Null if there is none: then the
 * server has deleted relay logs whose transactions are not in `executed` yet.
 */
async function filesAfter(
  relay: LogSource,
  files: readonly LogFile[],
  executed: GtidSet,
): Promise<readonly LogFile[] | null> {
  for (const [index, file] of [...files.entries()].toReversed()) {
    const head = await headOnDisk(relay, file);
    if (head !== null && executed.contains(head.previous)) return files.slice(index);
  }
  return null;
}
