/** A place between two events of a server's binary logs. */
export interface LogPlace {
  readonly file: string;
  /** In seconds since 1970. A server that was created again has other logs with the same names. */
  readonly createdAt: number;
  readonly offset: number;
}

export interface LogEvent {
  readonly type: number;
  /** With header, without checksum. */
  readonly bytes: Buffer;
  /** Size in the log. */
  readonly length: number;
  /** Where it begins. */
  readonly place: LogPlace;
}

export const logEvents = {
  statement: 2,
  stop: 3,
  rotate: 4,
  format: 15,
  tableMap: 19,
  incident: 26,
  heartbeat: 27,
  rowsWritten: 30,
  rowsUpdated: 31,
  rowsDeleted: 32,
  gtid: 33,
  anonymous: 34,
  previousGtids: 35,
  xaPrepare: 38,
  partiallyUpdated: 39,
  compressed: 40,
  taggedGtid: 42,
} as const;

/** Sizes in the header of every event: time 4, type 1, server 4, length 4, end 4, flags 2. */
export const eventHeader = { bytes: 19, typeAt: 4, lengthAt: 9, endAt: 13 } as const;

export const bodyOf = ({ bytes }: LogEvent): Buffer => bytes.subarray(eventHeader.bytes);

/**
 * Checksum size at the end of each event of a log: 4, or 0.
 * @param format its whole format description, which ends with the type of all checksums and its own checksum
 */
export const checksumBytesOf = (format: Buffer): number =>
  format.readUInt8(format.length - 5) === 0 ? 0 : 4;

/** The same format description for events without checksums. Its own checksum is then ignored. */
export function withoutChecksums(format: Buffer): Buffer {
  const copy = Buffer.from(format);
  copy.writeUInt8(0, copy.length - 5);
  return copy;
}

export const rowEvents: ReadonlySet<number> = new Set([
  logEvents.rowsWritten,
  logEvents.rowsUpdated,
  logEvents.rowsDeleted,
  logEvents.partiallyUpdated,
]);
