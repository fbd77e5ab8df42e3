import type { FileHandle } from 'node:fs/promises';
import { alignedBuffers, withDirectAccess, type DirectFile } from '../../../../base/vault/direct-io.ts';
import { chunkBytes } from './format.ts';

/** In bytes. Each read needs processor time. With larger ones, the disk and the checksums wait for each other more often. */
const blockBytes = 4 * chunkBytes;
/** Blocks that are read at the same time, because the system does not read ahead for direct reads. */
const blocksAtOnce = 8;

export interface FileChunk {
  readonly number: number;
  /** Valid until the chunk has been taken: copy what has to stay in memory. */
  readonly content: Buffer;
}

export interface FileRange {
  /** Number of the first chunk. */
  readonly first: number;
  /** Size of the whole file, which must not become smaller. */
  readonly bytes: number;
  /** Such chunks are left out, unless they share a read with others. */
  readonly isKnown?: (chunk: number) => boolean;
}

interface Block {
  readonly buffer: Buffer;
  readonly chunks: Promise<readonly FileChunk[]>;
}

/** Called with the size of each read, and delays the next one. */
export type Rest = (bytes: number) => Promise<void>;

/** Reads one file at a time, always into the same memory. */
export class ChunkReader {
  readonly #buffers = alignedBuffers(blocksAtOnce, blockBytes);
  readonly #rest: Rest;

  constructor(rest: Rest = () => Promise.resolve()) {
    this.#rest = rest;
  }

  /** Passes the chunks to `take` in their order. */
  async read(file: FileHandle, range: FileRange, take: (chunk: FileChunk) => Promise<void>): Promise<void> {
    await withDirectAccess(file, 'read', async (direct) => {
      const positions = blockPositions(range);
      const blocks: Block[] = [];
      const begin = (buffer: Buffer): void => {
        const { value: position } = positions.next();
        if (position === undefined) return;
        const chunks = readBlock(direct, buffer, position, Math.min(blockBytes, range.bytes - position));
        // If an earlier block fails, nobody else handles the error of this one.
        chunks.catch(() => undefined);
        blocks.push({ buffer, chunks });
      };
      for (const buffer of this.#buffers) begin(buffer);
      try {
        for (let block = blocks.shift(); block !== undefined; block = blocks.shift()) {
          const chunks = await block.chunks;
          for (const chunk of chunks) await take(chunk);
          await this.#rest(chunks.reduce((sum, { content }) => sum + content.length, 0));
          begin(block.buffer);
        }
      } finally {
        await Promise.allSettled(blocks.map(({ chunks }) => chunks));
      }
    });
  }
}

function* blockPositions({ first, bytes, isKnown }: FileRange): Generator<number, undefined> {
  for (let position = first * chunkBytes; position < bytes;) {
    const isNeeded = isKnown?.(position / chunkBytes) !== true;
    if (isNeeded) yield position;
    position += isNeeded ? blockBytes : chunkBytes;
  }
}

async function readBlock(
  file: DirectFile,
  buffer: Buffer,
  position: number,
  length: number,
): Promise<readonly FileChunk[]> {
  for (let filled = 0; filled < length;) {
    // Also beyond the end of the file, because a direct read cannot have any length.
    const bytesRead = await file.read(buffer.subarray(filled), position + filled);
    if (bytesRead === 0) throw new Error('a file of the image became shorter while it was stored');
    filled += bytesRead;
  }
  return Array.from({ length: Math.ceil(length / chunkBytes) }, (_, index) => ({
    number: position / chunkBytes + index,
    content: buffer.subarray(index * chunkBytes, Math.min(length, (index + 1) * chunkBytes)),
  }));
}
