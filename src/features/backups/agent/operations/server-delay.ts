import { anyAborted, withDeadline } from '../../../../base/core/abort.ts';
import { sharedAbort } from '../../../../base/core/shared-abort.ts';
import type { DataCopies } from '../../../../base/engines/engine.ts';
import {
  type ReplicationDelay,
  readDelay,
} from '../../../../base/engines/mysql/replication/replication-lag.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';

const timeoutMs = 5000;
/** In ms; the other archives of a server share an answer for this time. */
const sharedMs = 1000;

/** Asks a server how far it is behind. All its archives do so each second, and each cluster can have one of the metadata. */
export class ServerDelay {
  static readonly #all = new WeakMap<DataCopies, ServerDelay>();
  readonly #copies: DataCopies;
  #open: { readonly session: Promise<SqlSession>; readonly end: AbortController } | null = null;
  #last: { readonly asker: object; readonly at: number; readonly delay: ReplicationDelay } | null = null;

  private constructor(copies: DataCopies) {
    this.#copies = copies;
  }

  static of(copies: DataCopies): ServerDelay {
    const known = ServerDelay.#all.get(copies) ?? new ServerDelay(copies);
    ServerDelay.#all.set(copies, known);
    return known;
  }

  async read(asker: object, signal: AbortSignal): Promise<ReplicationDelay> {
    const [at, last] = [performance.now(), this.#last];
    if (last?.delay.lag === 0 && last.asker !== asker && at - last.at < sharedMs)
      return { lag: (at - last.at) / 1000, isReceiving: false };
    try {
      const delay = await withDeadline(timeoutMs, signal, async () => readDelay(await this.#session()));
      this.#last = { asker, at, delay };
      return delay;
    } catch {
      this.close();
      signal.throwIfAborted();
      // An overloaded server still writes logs, which can be stored.
      return { lag: null, isReceiving: false };
    }
  }

  #session(): Promise<SqlSession> {
    if (this.#open === null) {
      const end = sharedAbort();
      const session = new Promise<SqlSession>((resolve, reject) => {
        const hold = (opened: SqlSession): Promise<undefined> => {
          resolve(opened);
          return anyAborted(end.signal);
        };
        this.#copies.ask(hold, end.signal).catch(reject);
      });
      this.#open = { session, end };
    }
    return this.#open.session;
  }

  /** The next question opens another session. */
  close(): void {
    this.#open?.end.abort();
    this.#open = null;
  }
}
