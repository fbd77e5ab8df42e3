import type { LoggedTransaction } from '../../../../base/core/binary-log/log-reader.ts';
import { GtidSet } from '../../../../base/core/gtid-set.ts';
import type { ReplayStep } from './replay-plan.ts';

/** Where the replay of a shard's logs ends. */
export interface LogEnd {
  /** In µs since 1970. The replay ends before the first transaction that was committed later. */
  readonly until: number | null;
  /** GTID of a transaction. The replay ends before it. */
  readonly before?: string | undefined;
}

/** Decides for each transaction of a replay, in order, whether it is executed. */
export class KeptTransactions {
  readonly #end: LogEnd;
  #isOver = false;

  constructor(end: LogEnd) {
    this.#end = end;
  }

  /** True after the end; no later transaction is executed. */
  get isOver(): boolean {
    return this.#isOver;
  }

  keeps({ lost, gtids }: Pick<ReplayStep, 'lost' | 'gtids'>, transaction: LoggedTransaction): boolean {
    const { until, before } = this.#end;
    const isIn = (set: GtidSet): boolean => set.contains(GtidSet.parse(gtidText(transaction)));
    if (!lost.isEmpty && isIn(lost)) return false;
    // Transactions of the image are ignored here: a former primary may have committed them with a clock that
    // was ahead.
    const isLate = until !== null && transaction.committedAt > until && isIn(gtids);
    this.#isOver ||= isLate || (before !== undefined && gtidText(transaction) === before);
    return !this.#isOver;
  }
}

export const gtidText = ({ source, number }: LoggedTransaction): string => `${source}:${String(number)}`;
