import { open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';

/** A segment of a spool is a file of frames. Sizes: kind 1, length 4, checksum 4, then the content. */
const headerBytes = 9;
const blockBytes = 1024 * 1024;

export const frameKinds = { head: 1, item: 2, rows: 3, statement: 4, changes: 5 } as const;
export type FrameKind = (typeof frameKinds)[keyof typeof frameKinds];

export function frameHeader(kind: FrameKind, content: Buffer): Buffer {
  const header = Buffer.allocUnsafe(headerBytes);
  header.writeUInt8(kind, 0);
  header.writeUInt32LE(content.length, 1);
  header.writeUInt32LE(crc32(content, kind), 5);
  return header;
}

export interface Frame {
  readonly kind: number;
  /** Empty if it was not wanted. */
  readonly content: Buffer;
  readonly end: number;
}

export class SpoolDamaged extends Error {
  override readonly name = 'SpoolDamaged';
}

/** A file, as far as it is written. */
export interface FramedFile {
  readonly path: string;
  readonly bytes: number;
}

const nothing = Buffer.alloc(0);

/** Reads frames, and keeps the last block of a file, because most frames are short. */
export class FrameReader {
  #path = '';
  #from = 0;
  #block: Buffer = nothing;

  /**
   * @param only the content of other kinds is not read
   * @throws SpoolDamaged
   */
  async read(file: FramedFile, at: number, only?: FrameKind): Promise<Frame> {
    const header = this.#kept(file, at, headerBytes) ?? (await this.#load(file, at, headerBytes));
    const [kind, length] = [header.readUInt8(0), header.readUInt32LE(1)];
    const [from, end] = [at + headerBytes, at + headerBytes + length];
    if (only !== undefined && kind !== only) return { kind, content: nothing, end };
    const content = this.#kept(file, from, length) ?? (await this.#load(file, from, length));
    if (kind === 0 || crc32(content, kind) !== header.readUInt32LE(5)) throw damaged(file, at);
    return { kind, content, end };
  }

  #kept({ path }: FramedFile, at: number, length: number): Buffer | null {
    const from = at - this.#from;
    const isKept = path === this.#path && from >= 0 && from + length <= this.#block.length;
    return isKept ? this.#block.subarray(from, from + length) : null;
  }

  async #load(file: FramedFile, at: number, length: number): Promise<Buffer> {
    if (at + length > file.bytes) throw damaged(file, at);
    const block = Buffer.allocUnsafe(Math.min(Math.max(length, blockBytes), file.bytes - at));
    const handle = await open(file.path, 'r');
    try {
      const { bytesRead } = await handle.read(block, 0, block.length, at);
      if (bytesRead < block.length) throw damaged(file, at);
    } finally {
      await handle.close();
    }
    [this.#path, this.#from, this.#block] = [file.path, at, block];
    return block.subarray(0, length);
  }
}

const damaged = ({ path }: FramedFile, at: number): SpoolDamaged =>
  new SpoolDamaged(`${path} is damaged at byte ${String(at)}, so its log is received again`);
