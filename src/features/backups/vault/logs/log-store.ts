import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { LogReader, type LogHead } from '../../../../base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { Budget } from '../budget.ts';
import { freeBuffer } from '../../../../base/vault/free-buffer.ts';
import { readListed } from '../read-listed.ts';
import { getSealed, putSealed, type SealedFolder } from '../sealed-folder.ts';
import { logKey, logsOfPieces, type ArchivedLog, type LogInHistory } from './archived-log.ts';
import { withCloned } from './cloned-gtids.ts';
import { parsePieceName, pieceName, type LogPiece } from './log-piece.ts';
import { isRelayServer } from './relay-server.ts';

const headsAtOnce = 8;
const usualHeadBytes = 4096;
/** A restore reads pieces in the manager, which needs a little more memory than this. */
const defaultPieceBytes = 4 * 1024 * 1024;

/** Place of the logs of one shard. */
export interface LogPlace extends SealedFolder {
  /** Maximum size of an object in bytes of the log; default 4 MiB. Earlier versions stored up to 16 MiB. */
  readonly pieceBytes?: number;
}

/** Relative to the folder of the shard. */
const currentName = 'logs/current';
const currentRelayName = 'logs/current-relay';
const clonedName = (server: string): string => `logs/cloned/${server}`;
const nameOf = (piece: LogPiece): string => `logs/${pieceName(piece)}`;

function firstOf({ pieces: [piece] }: ArchivedLog): LogPiece {
  if (piece === undefined) throw new RangeError('a log without pieces');
  return piece;
}

/** Reads and writes pieces of logs. */
export class LogStore {
  readonly #place: LogPlace;
  /** From the last `history`, by name of the first piece. */
  #heads = new Map<string, LogHead>();

  constructor(place: LogPlace) {
    this.#place = place;
  }

  get pieceBytes(): number {
    return this.#place.pieceBytes ?? defaultPieceBytes;
  }

  async pieces(signal: AbortSignal): Promise<readonly LogPiece[]> {
    const objects = await this.#place.vault.list(`${this.#place.folder}/logs`, signal);
    return objects.flatMap(({ name }) => parsePieceName(name) ?? []);
  }

  /**
   * A listing takes time. If the archiver joins pieces meanwhile, it can lack both the joined piece and its parts, and the log
   * would seem to end there. The next listing has the joined one. Logs that only this one has are left out: it can lack the
   * end of the log before them, which would seem to be a gap.
   */
  async logs(signal: AbortSignal): Promise<readonly ArchivedLog[]> {
    const [first, second] = [await this.pieces(signal), await this.pieces(signal)];
    const known = new Set(first.map(logKey));
    return logsOfPieces([...first, ...second.filter((piece) => known.has(logKey(piece)))]);
  }

  /** All logs with their headers; enough to plan a replay. */
  async history(signal: AbortSignal): Promise<readonly LogInHistory[]> {
    // A head is only checked together with its whole piece, so large pieces are read one by one.
    const memory = new Budget(this.pieceBytes);
    const heads = new Map<string, LogHead>();
    const former = await this.current(signal);
    const logs = await readListed({
      list: async () => new Map((await this.logs(signal)).map((log) => [nameOf(firstOf(log)), log])),
      read: async (log) => {
        const piece = firstOf(log);
        const head = this.#heads.get(nameOf(piece)) ?? (await this.#head(piece, memory, signal));
        heads.set(nameOf(piece), head);
        return { ...log, head };
      },
      atOnce: headsAtOnce,
    });
    this.#heads = heads;
    const [latest, relay] = [await this.current(signal), await this.#text(currentRelayName, signal)];
    // The archiver may have moved since the listing. Without a current server, the lost transactions of a former primary could count.
    const current = logs.some(({ server }) => server === latest) ? latest : former;
    const cloned = await this.#cloned(logs, signal);
    return logs.map((log) => {
      const role = { isCurrent: log.server === current, isCurrentRelay: log.server === relay };
      // The archiver writes the heads of relay logs itself.
      const read = { ...log, ...role, isHeadWhole: isRelayServer(log.server) && cloned.size > 0 };
      const before = cloned.get(log.server);
      return before === undefined ? read : withCloned(read, before);
    });
  }

  /** UUID of the server that is archived now or was archived last; null if there was none. */
  async current(signal: AbortSignal): Promise<string | null> {
    return this.#text(currentName, signal);
  }

  async setCurrent(server: string, signal: AbortSignal): Promise<void> {
    await putSealed(this.#place, currentName, Buffer.from(server), signal);
  }

  /** Stores the transactions that a server had before its first log. */
  async setCloned(server: string, cloned: GtidSet, signal: AbortSignal): Promise<void> {
    // With a line end, because the set may be empty.
    const text = `${cloned.toString()}\n`;
    if ((await this.#text(clonedName(server), signal)) === text) return;
    await putSealed(this.#place, clonedName(server), Buffer.from(text), signal);
  }

  /** Names the relay logs that are being archived; see `relayServer`. */
  async setCurrentRelay(server: string, signal: AbortSignal): Promise<void> {
    await putSealed(this.#place, currentRelayName, Buffer.from(server), signal);
  }

  /** Name of a log for messages. */
  shownName({ server, number }: Pick<LogPiece, 'server' | 'number'>): string {
    return `${this.#place.vault.description}: log ${String(number)} of the server ${server} in ${this.#place.folder}`;
  }

  async put(piece: LogPiece, content: Buffer, signal: AbortSignal): Promise<void> {
    await putSealed(this.#place, nameOf(piece), content, signal);
  }

  /**
   * Null if the piece does not exist, e.g. because a larger one has replaced it.
   * @throws KlusterError backup_damaged
   */
  async get(piece: LogPiece, signal: AbortSignal): Promise<Buffer | null> {
    const bytes = piece.end - piece.start;
    const content = await getSealed(this.#place, nameOf(piece), signal, bytes);
    if (content === null || content.length === bytes) return content;
    throw new KlusterError('backup_damaged', `${this.#shown(piece)} is not what its name says`);
  }

  async remove(piece: LogPiece, signal: AbortSignal): Promise<void> {
    await this.#place.vault.remove(`${this.#place.folder}/${nameOf(piece)}`, signal);
  }

  /** By server; earlier versions have stored nothing. */
  async #cloned(logs: readonly ArchivedLog[], signal: AbortSignal): Promise<ReadonlyMap<string, GtidSet>> {
    const found = new Map<string, GtidSet>();
    for (const server of new Set(logs.map((log) => log.server))) {
      const text = isRelayServer(server) ? null : await this.#text(clonedName(server), signal);
      if (text !== null) found.set(server, GtidSet.parse(text));
    }
    return found;
  }

  async #text(name: string, signal: AbortSignal): Promise<string | null> {
    return (await getSealed(this.#place, name, signal))?.toString('utf8') ?? null;
  }

  /** @throws KlusterError backup_damaged */
  async #head(first: LogPiece, memory: Budget, signal: AbortSignal): Promise<LogHead> {
    const reader = new LogReader(this.#shown(first));
    await memory.take(first.end);
    try {
      const content = (await this.get(first, signal)) ?? Buffer.alloc(0);
      for (let at = 0; reader.head === null && at < content.length; at += usualHeadBytes)
        reader.push(content.subarray(at, at + usualHeadBytes));
      freeBuffer(content);
    } finally {
      memory.give(first.end);
    }
    if (reader.head !== null) return reader.head;
    throw new KlusterError(
      'backup_damaged',
      `${this.#shown(first)} is missing, or not the beginning of a log`,
    );
  }

  #shown(piece: LogPiece): string {
    return `${this.#place.vault.description}: ${this.#place.folder}/${nameOf(piece)}`;
  }
}
