import { GtidSet } from '../../../src/base/core/gtid-set.ts';
import type { LogFile, LogSource } from '../../../src/base/engines/log-source.ts';
import { logBeginning, loggedTransaction, type WrittenTransaction } from '../binary-log-writer.ts';

interface HistoryEntry extends WrittenTransaction {
  readonly gtid: string;
}

interface LoggingServer {
  readonly uuid: string;
  /** Number of executed transactions of the history. */
  executed: number;
  /** Number of transactions that it got by a clone. The heads of its logs do not name them. */
  cloned: number;
  /** The same number, with the transactions in its deleted logs. */
  purged: number;
  files: LoggedFile[];
  /** Number of received transactions of the history, also those that are not executed yet. */
  received: number;
  /** What this server has received since its source has changed. */
  relay: LoggedFile[];
  relayBegin: number;
}

interface LoggedFile {
  readonly number: number;
  /** Number of transactions before it; absent in the first log. */
  readonly after?: number;
  bytes: Buffer;
}

const servers = 3;
const firstSecond = 1_700_000_000;

/**
 * Three servers that log the same history in different files. It simulates what replication and failovers do
 * to logs, without real servers.
 */
export class LoggingShard {
  history: HistoryEntry[] = [];
  primary = 0;
  #seconds = firstSecond;
  #made = 0;
  readonly #servers: LoggingServer[] = Array.from({ length: servers }, () => this.#make());

  #make(): LoggingServer {
    this.#made += 1;
    const uuid = `00000000-0000-0000-0000-${String(this.#made).padStart(12, '0')}`;
    return {
      uuid,
      executed: 0,
      cloned: 0,
      purged: 0,
      files: [{ number: 1, bytes: logBeginning(this.#now(), GtidSet.empty) }],
      received: 0,
      relay: [{ number: 1, bytes: logBeginning(this.#now(), GtidSet.empty) }],
      relayBegin: 0,
    };
  }

  #now(): number {
    this.#seconds += 1;
    return this.#seconds;
  }

  #server(which: number): LoggingServer {
    const server = this.#servers[which];
    if (server === undefined) throw new RangeError('no such server');
    return server;
  }

  executedAfter(transactions: number): GtidSet {
    return GtidSet.parse(
      this.history
        .slice(0, transactions)
        .map(({ gtid }) => gtid)
        .join(','),
    );
  }

  /** Commits on the primary; the other servers get the transaction now or later. */
  commit(amount: number, follower: number): void {
    const { uuid: source } = this.#server(this.primary);
    for (let index = 0; index < amount; index += 1) {
      const number = this.history.filter((entry) => entry.source === source).length + 1;
      const committedAt = this.#now() * 1e6;
      // Some transactions are larger than a piece.
      const size = this.history.length % 17 === 5 ? 3000 : 20 + ((this.history.length * 7) % 200);
      this.history.push({ source, number, committedAt, size, gtid: `${source}:${String(number)}` });
    }
    this.#apply(this.#server(this.primary), this.history.length);
    this.#apply(this.#server(follower), this.history.length - (amount % 3));
  }

  #apply(server: LoggingServer, until: number): void {
    if (server !== this.#server(this.primary)) this.#receive(server, until);
    server.executed += this.#log(server.files, server.executed, until);
    server.received = Math.max(server.received, server.executed);
    // A server deletes the relay logs that it has executed.
    if (server.executed === server.received) server.relay.splice(0, server.relay.length - 1);
  }

  #receive(server: LoggingServer, until: number): void {
    server.received += this.#log(server.relay, server.received, until);
  }

  /** @returns the number of logged transactions */
  #log(files: readonly LoggedFile[], from: number, until: number): number {
    const file = files.at(-1);
    const missing = this.history.slice(from, until);
    if (file !== undefined) file.bytes = Buffer.concat([file.bytes, ...missing.map(loggedTransaction)]);
    return missing.length;
  }

  /** The server receives everything, but executes nothing of it. */
  receive(which: number): void {
    if (which !== this.primary) this.#receive(this.#server(which), this.history.length);
  }

  rotate(which: number): void {
    const { files, relay, executed, cloned, received, relayBegin } = this.#server(which);
    const next = (logs: LoggedFile[], previous: GtidSet): void => {
      const number = (logs.at(-1)?.number ?? 0) + 1;
      logs.push({ number, after: executed, bytes: logBeginning(this.#now(), previous) });
    };
    next(files, this.executedAfter(executed).subtract(this.executedAfter(cloned)));
    next(relay, this.executedAfter(received).subtract(this.executedAfter(relayBegin)));
  }

  purge(which: number): void {
    const server = this.#server(which);
    if (server.files.length > 1) server.files.shift();
    server.purged = server.files[0]?.after ?? server.purged;
  }

  /** As `gtid_purged`. */
  purged(which: number): GtidSet {
    return this.executedAfter(this.#server(which).purged);
  }

  /** Replaces a replica by a clone of the primary. */
  rebuild(which: number): void {
    if (which === this.primary) return;
    const { executed } = this.#server(this.primary);
    this.#servers[which] = { ...this.#make(), executed, cloned: executed, purged: executed };
    this.#changeSource(this.#server(which));
  }

  /**
   * Transactions that the new primary lacks are lost. Servers that have them are created again from the new
   * primary.
   */
  failOver(which: number, skew: number): void {
    if (which === this.primary) return;
    this.primary = which;
    // The clocks of the servers differ.
    this.#seconds += skew;
    // Before it accepts clients, it executes everything that it has received.
    const chosen = this.#server(which);
    this.#apply(chosen, chosen.received);
    const { executed } = chosen;
    this.history = this.history.slice(0, executed);
    for (const [index, server] of this.#servers.entries()) {
      if (server.executed > executed) this.rebuild(index);
      this.#changeSource(this.#server(index));
    }
  }

  /** Deletes the relay logs, and begins new ones with the same names. */
  #changeSource(server: LoggingServer): void {
    server.received = server.executed;
    server.relayBegin = server.executed;
    server.relay = [{ number: 1, bytes: logBeginning(this.#now(), GtidSet.empty) }];
  }

  catchUp(): void {
    for (const server of this.#servers) this.#apply(server, this.history.length);
  }

  source(which: number): LogSource {
    return this.#source(which, 'files');
  }

  relay(which: number): LogSource {
    return this.#source(which, 'relay');
  }

  #source(which: number, kind: 'files' | 'relay'): LogSource {
    const bytesOf = ({ number }: LogFile): Buffer | null =>
      this.#server(which)[kind].find((file) => file.number === number)?.bytes ?? null;
    return {
      serverUuid: async () => this.#server(which).uuid,
      files: async () =>
        this.#server(which)[kind].map(({ number }) => ({ number, name: `log.${String(number)}` })),
      durableBytes: async (file) => bytesOf(file)?.length ?? null,
      async read(file, offset, length) {
        const bytes = bytesOf(file);
        // A copy, because the caller may free it.
        return bytes === null ? null : Buffer.from(bytes.subarray(offset, offset + length));
      },
    };
  }
}
