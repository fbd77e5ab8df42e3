import { GtidSet } from '../../../../base/core/gtid-set.ts';

/**
 * Binary logs are stored in pieces, relative to the folder of their shard:
 *
 *   logs/<uuid of the server>/<number>.<created>.<start>-<end>.<last commit>.<GTIDs>
 *
 *   logs/current             UUID of the server that is archived now or was archived last
 *   logs/current-relay       the same for the relay logs of a slow replica; see `relayServer`
 *   logs/cloned/<uuid>       the transactions that the server had before its first log
 *
 * `created` is in seconds, the last commit in microseconds since 1970. The GTIDs are those of the
 * transactions that end in the piece. So the list of names is enough to plan a replay. Only the transactions
 * that the server had executed before are missing. They are in the first piece of each log, which contains no
 * transactions and is never joined with others.
 */
export interface LogPiece {
  readonly server: string;
  readonly number: number;
  readonly createdAt: number;
  /** Range of bytes in the log; `end` is exclusive. */
  readonly start: number;
  readonly end: number;
  /** Time of the latest commit that ends in this piece; 0 if there is none. */
  readonly committedAt: number;
  readonly gtids: GtidSet;
}

/** File names have at most 255 bytes, and a storage may need some for its temporary names. */
const longestGtids = 130;

const pattern = /(?:^|\/)([0-9a-f-]{36})\/(\d+)\.(\d+)\.(\d+)-(\d+)\.(\d+)(?:\.(.+))?$/;

/** A GTID set in characters that are allowed in object names. */
const gtidsInName = (gtids: GtidSet): string => gtids.toString().replaceAll(',', '..').replaceAll(':', '.');

/** Whether the name of a piece has enough space for this GTID set. */
export const fitsInName = (gtids: GtidSet): boolean => gtidsInName(gtids).length <= longestGtids;

export function pieceName(piece: LogPiece): string {
  const { server, number, createdAt, start, end, committedAt, gtids } = piece;
  const log = `${server}/${String(number).padStart(6, '0')}.${String(createdAt)}`;
  const name = `${log}.${String(start)}-${String(end)}.${String(committedAt)}`;
  return gtids.isEmpty ? name : `${name}.${gtidsInName(gtids)}`;
}

/** Null if it is not the name of a piece. */
export function parsePieceName(name: string): LogPiece | null {
  const match = pattern.exec(name);
  if (match === null) return null;
  const [, server = '', ...rest] = match;
  const [number = 0, createdAt = 0, start = 0, end = 0, committedAt = 0] = rest.slice(0, 5).map(Number);
  const gtids = (rest[5] ?? '').replaceAll('..', ',').replaceAll('.', ':');
  try {
    return { server, number, createdAt, start, end, committedAt, gtids: GtidSet.parse(gtids) };
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** So many pieces of a similar size become one. More would be many objects, fewer would rewrite each byte often. */
const joinedAtOnce = 8;
/** Sizes are similar up to the same power of eight. */
const sizeClasses = 4;

/**
 * The pieces at the end of a log that should become one; none while there are only a few.
 * @param pieces in the order of the log
 * @param largest maximum size of a piece in bytes
 */
export function piecesToJoin(pieces: readonly LogPiece[], largest: number): readonly LogPiece[] {
  const sizes: number[] = [];
  let bytes = 0;
  let gtids = GtidSet.empty;
  let start = pieces.at(-1)?.end;
  for (const piece of pieces.toReversed()) {
    const size = piece.end - piece.start;
    gtids = gtids.union(piece.gtids);
    // The first piece of a log, and parts of a large transaction, have no GTIDs.
    const isFinal = size > largest / 2 || piece.gtids.isEmpty;
    if (isFinal || piece.end !== start || !fitsInName(gtids)) break;
    if (bytes + size > largest) return pieces.slice(-sizes.length);
    sizes.push(size);
    bytes += size;
    ({ start } = piece);
  }
  for (let sizeClass = 1; sizeClass <= sizeClasses; sizeClass += 1) {
    const limit = largest / 2 / joinedAtOnce ** (sizeClasses - sizeClass);
    const larger = sizes.findIndex((size) => size > limit);
    const count = larger === -1 ? sizes.length : larger;
    if (count >= joinedAtOnce) return pieces.slice(-count);
  }
  return [];
}

/** @param pieces neighbours in the order of the log */
export function joinedPiece(pieces: readonly [LogPiece, ...LogPiece[]]): LogPiece {
  const [first, ...others] = pieces;
  return others.reduce(
    (joined, { end, committedAt, gtids }) => ({
      ...joined,
      end,
      committedAt: Math.max(joined.committedAt, committedAt),
      gtids: joined.gtids.union(gtids),
    }),
    first,
  );
}
