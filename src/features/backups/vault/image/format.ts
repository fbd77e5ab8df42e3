import { createCipheriv, createHash, randomBytes } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import Type, { type Static } from 'typebox';

/**
 * Format of the images of a data directory in a vault, relative to the folder of the shard:
 *
 *   images/<id>/manifest       description; written last, so that an image without it is incomplete
 *   images/<id>/index/<n>      places of all chunks, in the order of the file names
 *   images/<id>/begun          empty; an `EarlyPass` has stored packs, for which it uses an id of its own
 *   packs/<id>/<part>-<n>      chunks
 *
 * Files are split into chunks of equal size. A chunk that is equal to the one in an earlier image is not
 * stored again: the index then names the pack of that image.
 */
export const chunkBytes = 256 * 1024;
/** In bytes of chunks before compression. Images of earlier versions have packs of 8 MiB. */
export const packBytes = 4 * 1024 * 1024;
/**
 * Chunks per object of the index, for 4 GiB of files. An interrupted backup continues after the last complete
 * object.
 */
export const chunksPerPart = 16_384;

/** See `checksumOf`. */
const Checksum = Type.String({ pattern: '^([\\w-]{22}|[\\w-]{43})$' });

/** Checksum, number of the pack in the list of this part, position of the chunk in the pack. 0: only zeros. */
const Chunk = Type.Union([
  Type.Literal(0),
  Type.Tuple([Checksum, Type.Integer({ minimum: 0 }), Type.Integer({ minimum: 0 })]),
]);
export type Chunk = Static<typeof Chunk>;

const Segment = Type.Object({
  /** Relative to the data directory, with `/`. */
  path: Type.String(),
  /** Size of the whole file. */
  bytes: Type.Integer({ minimum: 0 }),
  /** Position of the first of these chunks in the file. */
  first: Type.Integer({ minimum: 0 }),
  chunks: Type.Array(Chunk),
});
export type Segment = Static<typeof Segment>;

export const IndexPart = Type.Object({
  /** Of its checksums. Images of earlier versions have none. */
  checksumKey: Type.Optional(Type.String({ pattern: '^[\\w-]{43}$' })),
  packs: Type.Array(Type.String()),
  segments: Type.Array(Segment),
});
export type IndexPart = Static<typeof IndexPart>;

export const Manifest = Type.Object({
  format: Type.Literal(1),
  /** Version of the server that wrote the files. */
  version: Type.String(),
  /** ISO 8601. */
  takenAt: Type.String(),
  /** Transactions in the image; the logs continue from here. */
  gtids: Type.String(),
  /** Number of objects in the index. */
  parts: Type.Integer({ minimum: 0 }),
  /** Total size of all files. */
  bytes: Type.Integer({ minimum: 0 }),
  /** Size of the chunks that earlier images did not have, before compression. */
  newBytes: Type.Integer({ minimum: 0 }),
});
export type Manifest = Static<typeof Manifest>;

/** The same for all chunks, so that equal ones get equal checksums. Safe, because nothing is encrypted with the key. */
const nonce = Buffer.alloc(12);

/** In base64url. */
export const newChecksumKey = (): string => randomBytes(32).toString('base64url');

/**
 * Recognises an unchanged chunk, and is checked by every restore. It is the chunk's GMAC (NIST SP 800-38D), which needs a
 * third of the time of SHA-256. Two different chunks have the same one with a probability below 2⁻¹¹³, unless somebody
 * has chosen them who knows the key.
 * @param key of the part of the index. Parts of earlier versions have none, and use SHA-256.
 */
export function checksumOf(chunk: Buffer, key: string | undefined): string {
  if (key === undefined) return createHash('sha256').update(chunk).digest('base64url');
  const gmac = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64url'), nonce).setAAD(chunk);
  gmac.final();
  return gmac.getAuthTag().toString('base64url');
}

const zeros = Buffer.alloc(chunkBytes);

/** Such a chunk needs no checksum, and is not stored. */
export const isZero = (chunk: Buffer): boolean => chunk.equals(zeros.subarray(0, chunk.length));

export interface ImageFile {
  /** Relative to the directory, with `/`. */
  readonly path: string;
  readonly bytes: number;
}

/** The files of a directory. */
export interface ImageFiles {
  list(): Promise<readonly ImageFile[]>;
  open<T>(path: string, work: (file: FileHandle) => Promise<T>): Promise<T>;
}

/** In the order of the index. */
export const sortedFiles = async (files: ImageFiles): Promise<readonly ImageFile[]> =>
  (await files.list()).toSorted((a, b) => (a.path < b.path ? -1 : 1));
