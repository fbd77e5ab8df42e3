import type { LoggedStatement } from '../../core/binary-log/branch-steps.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { sleep } from '../../core/timing.ts';

export interface Transaction {
  /** In microseconds since 1970. */
  readonly committedAt: number;
  /** Size in the log. */
  readonly length: number;
  /** DDL, and other statements that are logged as text, of any table. */
  readonly statements: readonly LoggedStatement[];
}

/**
 * Gets committed transactions, each once and in order: `begin`, then `change` any number of times, then `end`. If only the
 * position advances, as after a rollback, it gets `end` alone.
 */
export interface ChangeWriter<Change, Id> {
  begin(transaction: Transaction): Promise<void> | void;
  change(changes: readonly Change[]): Promise<void> | void;
  /** @param id what the position of the source includes from now on */
  end?(id: Id): Promise<void> | void;
}

/** `last`: the source has reached the position at which it shall end. */
export type Read = 'nothing' | 'some' | 'last';

export interface ChangeSource<Change, Id> {
  /** Passes on the transactions that are committed now, and were not passed on before. */
  read(writer: ChangeWriter<Change, Id>): Promise<Read>;
  /** Called when the target has stored the position, so that earlier changes will not be asked for again. */
  release?(): void;
}

export interface ChangeTarget<Change, Id> extends ChangeWriter<Change, Id> {
  /**
   * Makes all changes so far durable.
   * @param mustStore whether the position must be stored even if no rows have changed
   * @returns `conflict` if later changes may make room for a row; the target then keeps the changes for the next call
   */
  commit(mustStore: boolean): Promise<{ readonly isStored: boolean } | { readonly conflict: Error }>;
}

type LagReport = (lagMs: number) => void;

/**
 * In ms; how often the position is stored while the tables do not change. Otherwise the source could delete
 * its logs after the stored position.
 */
const storeMs = 60_000;
/** In ms; how often the lag is reported during a long round. */
const reportMs = 50;
/** In ms; if a round is shorter, the target is up to date. */
const shortRoundMs = 1000;
/** In a row; after this number, the conflict is not caused by the order of changes. */
const mostConflicts = 10;
const conflictMs = 300;

/** Applies the changes of a source to a target, in rounds. */
export class Follower<Change, Id> {
  readonly #source: ChangeSource<Change, Id>;
  readonly #target: ChangeTarget<Change, Id>;
  readonly #signal: AbortSignal;
  /** The first round stores the position, so that the next follower reads little. */
  #storedAt = -Infinity;

  constructor(source: ChangeSource<Change, Id>, target: ChangeTarget<Change, Id>, signal: AbortSignal) {
    this.#source = source;
    this.#target = target;
    this.#signal = signal;
  }

  /**
   * Applies everything that is committed at its start.
   * @throws KlusterError copied_rows_refused
   */
  async round(report?: LagReport): Promise<{ readonly read: Read; readonly ms: number }> {
    const begun = performance.now();
    const writer = this.#reporting(report);
    for (let conflicts = 1; ; conflicts += 1) {
      this.#signal.throwIfAborted();
      const read = await this.#source.read(writer);
      const mustStore = read === 'last' || begun - this.#storedAt > storeMs;
      const outcome = await this.#target.commit(mustStore);
      if ('isStored' in outcome) {
        if (mustStore) this.#storedAt = begun;
        if (outcome.isStored) this.#source.release?.();
        const ms = Math.round(performance.now() - begun);
        report?.(ms);
        return { read, ms };
      }
      if (conflicts === mostConflicts)
        throw new KlusterError('copied_rows_refused', outcome.conflict.message, { cause: outcome.conflict });
      await sleep(conflictMs, this.#signal);
    }
  }

  /** Until a round is short, or no shorter than the one before. In the second case applications write as fast as the target. */
  async catchUp(report: LagReport): Promise<void> {
    for (let before = Infinity; ;) {
      const { ms } = await this.round(report);
      if (ms < shortRoundMs || ms > before * 0.8) return;
      before = ms;
    }
  }

  /**
   * Until the source ends, or the signal is aborted.
   * @param idleMs interval between checks for new changes
   */
  async toEnd(idleMs: number, report: LagReport): Promise<void> {
    for (;;) {
      const { read } = await this.round(report);
      if (read === 'last') return;
      if (read === 'nothing') await sleep(idleMs, this.#signal);
    }
  }

  #reporting(report: LagReport | undefined): ChangeWriter<Change, Id> {
    const target = this.#target;
    let reportAt = performance.now() + reportMs;
    return {
      begin(transaction) {
        if (performance.now() > reportAt) {
          reportAt = performance.now() + reportMs;
          report?.(Math.max(0, Date.now() - transaction.committedAt / 1000));
        }
        return target.begin(transaction);
      },
      change: (changes) => target.change(changes),
      end: (id) => target.end?.(id),
    };
  }
}
