import { GtidSet } from '../../core/gtid-set.ts';
import type { SqlSession } from '../sql.ts';
import { executedGtids } from './replication/gtid.ts';

const mebibyte = 1024 * 1024;
/**
 * In MiB per second. Applications lose few of their writes with it (docs/reference/benchmarks.md, "Backups"). A clone may
 * reach twice its limit (MySQL 9.7).
 */
const gentleLimit = 24;
/** Large data get a higher limit, so that their copy needs no longer than this. */
const longestSeconds = 1800;
/** In MiB per second. More would fill a usual disk's bandwidth. 2 TB then take three hours. */
const highestLimit = 200;
/** With fewer transactions per second, a server has enough time left for a copy. */
const busyPerSecond = 20;
/** In ms; a shorter pause of the applications does not end the limit. */
const quietMs = 5000;

export interface ServerActivity {
  /** Number of all transactions that the server has executed. */
  readonly transactions: number;
  /** In ms, on a clock that never goes back. */
  readonly at: number;
}

export const activityOf = async (session: SqlSession): Promise<ServerActivity> => ({
  transactions: GtidSet.parse(await executedGtids(session)).size,
  at: performance.now(),
});

/** Decides how fast the data of a server may be copied or stored: slowly while applications write, otherwise without a limit. */
export class ClonePace {
  readonly #limit: number;
  #before: ServerActivity | null = null;
  #busyAt = Number.NEGATIVE_INFINITY;

  /** @param bytes size of the data */
  constructor(bytes: number) {
    this.#limit = Math.min(highestLimit, Math.max(gentleLimit, Math.ceil(bytes / mebibyte / longestSeconds)));
  }

  /** @returns in MiB per second, or Infinity */
  limit(now: ServerActivity): number {
    const { transactions, at } = this.#before ?? now;
    this.#before = now;
    if (now.transactions - transactions > (busyPerSecond * (now.at - at)) / 1000) this.#busyAt = now.at;
    return now.at - this.#busyAt < quietMs ? this.#limit : Infinity;
  }
}
