import type { GtidEvent } from '../../../../base/core/binary-log/gtid-events.ts';
import { GtidRuns } from '../../../../base/core/binary-log/gtid-runs.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { withMysql } from '../../../../base/engines/mysql/session/connection.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import type { ChangedRows } from '../../../../base/changes/rows/change-queue.ts';
import { ShardChanges, type ShardWriter } from '../../../../base/changes/shard-changes.ts';
import type { MetadataBatch, MetadataPosition, MetadataTransaction } from '../../core/metadata-log.ts';
import { loggedTables, type LoggedTable } from './logged-rows.ts';
import { serverTime, type LoggedCluster } from './present-state.ts';
import { Translator } from './translator.ts';

/** In ms; a reader that nobody asks closes its connections. */
const idleMs = 5000;
/** A batch ends after this time, or after this much of the binary log that concerns the cluster. */
const batchMs = 500;
const batchBytes = 4 * 1024 * 1024;

/** Reads the metadata log of one cluster in batches. Between them it keeps its place in the binary log. */
export class MetadataLogReader {
  readonly #server: string;
  readonly #closing = new AbortController();
  #asked = (): void => undefined;
  /** Of the call that waits. */
  #answer: { resolve(batch: MetadataBatch): void; reject(error: unknown): void } | null = null;
  #position: MetadataPosition;
  #gtids: GtidSet;
  #passed = new GtidRuns();
  #transactions: MetadataTransaction[] = [];

  constructor(address: SqlAddress, cluster: LoggedCluster, from: MetadataPosition) {
    this.#server = colonAddress(address);
    this.#position = from;
    this.#gtids = GtidSet.parse(from.gtids ?? '');
    const { signal } = this.#closing;
    const wanted = { position: this.#gtids, tables: loggedTables(address.database ?? '', cluster.name) };
    withMysql(address, signal, (session) =>
      ShardChanges.with(address, wanted, signal, async (changes) => {
        await session.query("SET SESSION time_zone = '+00:00'");
        return this.#serve(session, changes, new Translator(session, cluster, from));
      }),
    ).catch((error: unknown) => {
      this.close();
      this.#answer?.reject(error);
    });
  }

  /** Whether `next` continues at this position of this server. */
  isAt(address: SqlAddress, { gtids, entry }: MetadataPosition): boolean {
    const isFree = this.#answer === null && !this.#closing.signal.aborted;
    const isThere = gtids === this.#position.gtids && entry === this.#position.entry;
    return isFree && isThere && colonAddress(address) === this.#server;
  }

  /** Call it at once after the constructor, and later only after `isAt`. */
  next(): Promise<MetadataBatch> {
    return new Promise((resolve, reject) => {
      this.#answer = { resolve, reject };
      this.#asked();
    });
  }

  close(): void {
    this.#closing.abort();
    this.#asked();
  }

  async #serve(
    session: SqlSession,
    changes: ShardChanges<LoggedTable>,
    translator: Translator,
  ): Promise<never> {
    let events: ChangedRows<LoggedTable>[] = [];
    let transaction = { committedAt: 0, length: 0 };
    let batch = { since: performance.now(), bytes: 0 };
    const hand = async (completeUntil: number, hasMore: boolean): Promise<void> => {
      await this.#hand({ position: this.#positionOf(translator), completeUntil, hasMore });
      batch = { since: performance.now(), bytes: 0 };
    };
    const writer: ShardWriter<LoggedTable> = {
      begin: (begun) => void (transaction = begun),
      change: (rows) => void (events = events.concat(rows)),
      end: async (gtids: readonly GtidEvent[]) => {
        for (const gtid of gtids) this.#passed.add(gtid);
        const found = await translator.translate(events);
        const { committedAt, length } = transaction;
        events = [];
        if (found !== null) {
          this.#transactions.push({ ...found, committedAt, position: this.#positionOf(translator) });
          batch.bytes += length;
        }
        if (batch.bytes > batchBytes || performance.now() - batch.since > batchMs)
          await hand(committedAt, true);
      },
    };
    for (;;) {
      const [look, now] = [batch, await serverTime(session)];
      await changes.read(writer);
      // A call that came after the start of this look gets one of its own.
      if (look !== batch) continue;
      changes.release();
      await hand(now, false);
    }
  }

  #positionOf(translator: Translator): MetadataPosition {
    this.#gtids = this.#gtids.union(this.#passed.toSet());
    this.#passed = new GtidRuns();
    return translator.positionAt(this.#gtids.toString());
  }

  /** Answers, and waits for the next call. */
  async #hand(end: Omit<MetadataBatch, 'transactions'>): Promise<void> {
    const answer = this.#answer;
    this.#answer = null;
    this.#position = end.position;
    answer?.resolve({ ...end, transactions: this.#transactions });
    this.#transactions = [];
    this.#closing.signal.throwIfAborted();
    const timer = setTimeout(() => this.close(), idleMs);
    await new Promise<void>((resolve) => {
      this.#asked = resolve;
    });
    clearTimeout(timer);
    this.#closing.signal.throwIfAborted();
  }
}
