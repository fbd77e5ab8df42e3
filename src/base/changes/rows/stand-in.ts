/**
 * What a shard stores in a key column for a value that is too long for it (compute/src/types/stand_in.h). Only this is
 * in the key of a logged row.
 */
export interface StandIn {
  /** Of the value, in PostgreSQL's text form. */
  readonly beginning: string;
  /** The first hexadecimal digits of the value's SHA-256. */
  readonly digest: string;
}

export const digestDigits = 48;

const mark = '~kluster$digest~';

/**
 * @param text the stored value in PostgreSQL's text form
 * @returns null for an ordinary value
 */
export function readStandIn(text: string, isBinary: boolean): StandIn | null {
  const length = (mark.length + digestDigits) * (isBinary ? 2 : 1);
  const end = isBinary ? Buffer.from(text.slice(-length), 'hex').toString('latin1') : text.slice(-length);
  if (text.length < length || !end.startsWith(mark)) return null;
  return { beginning: text.slice(0, -length), digest: end.slice(mark.length) };
}
