/** A place in the WAL of the source. */
export type Lsn = bigint;

export function parseLsn(text: string): Lsn {
  const [, high, low] = /^([\dA-F]{1,8})\/([\dA-F]{1,8})$/iu.exec(text) ?? [];
  if (high === undefined || low === undefined) throw new TypeError(`not an LSN: ${text}`);
  return (BigInt(`0x${high}`) << 32n) | BigInt(`0x${low}`);
}

export const lsnText = (lsn: Lsn): string =>
  `${(lsn >> 32n).toString(16)}/${BigInt.asUintN(32, lsn).toString(16)}`.toUpperCase();

/** A transaction, as logical replication announces it. */
export interface Commit {
  /** Its lower 32 bits, with or without a sign. */
  readonly xid: number;
  readonly lsn: Lsn;
}

const lowerBits = (xid: string): number => Number(BigInt.asIntN(32, BigInt(xid)));

/** Tells which transactions a snapshot of the source has seen. */
export class Snapshot {
  /** The result of pg_current_snapshot(). */
  readonly text: string;
  /** The end of the WAL at some time after the snapshot. */
  readonly lsn: Lsn;
  readonly #firstUnseen: number;
  readonly #running: ReadonlySet<number>;

  constructor(text: string, lsn: Lsn) {
    const [, xmax, running] = /^\d+:(\d+):([\d,]*)$/u.exec(text) ?? [];
    if (xmax === undefined || running === undefined) throw new TypeError(`not a snapshot: ${text}`);
    this.text = text;
    this.lsn = lsn;
    this.#firstUnseen = lowerBits(xmax);
    this.#running = new Set(running === '' ? [] : running.split(',').map(lowerBits));
  }

  /** Transaction ids repeat after 2^32 transactions, so they count only for commits near the snapshot. */
  sees({ xid, lsn }: Commit): boolean {
    return lsn < this.lsn && ((xid - this.#firstUnseen) | 0) < 0 && !this.#running.has(xid | 0);
  }
}
