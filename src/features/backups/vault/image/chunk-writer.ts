import { open } from 'node:fs/promises';
import {
  alignedBuffers,
  withDirectAccess,
  writeAll,
  type DirectFile,
} from '../../../../base/vault/direct-io.ts';
import { chunkBytes, packBytes } from './format.ts';

export interface PlacedChunk {
  /** In bytes from the start of the file. */
  readonly position: number;
  readonly content: Buffer;
}

/** Writes to one file at a time, always through the same memory. */
export class ChunkWriter {
  readonly #buffer: Buffer;

  private constructor(buffer: Buffer) {
    this.#buffer = buffer;
  }

  static several(count: number): readonly ChunkWriter[] {
    return alignedBuffers(count, packBytes).map((buffer) => new ChunkWriter(buffer));
  }

  /** Writes chunks into an existing file. The caller flushes it. */
  async write(path: string, chunks: readonly PlacedChunk[]): Promise<void> {
    const file = await open(path, 'r+');
    try {
      await withDirectAccess(file, 'write', async (direct) => {
        await this.#writeWhole(
          direct,
          chunks.filter(({ content }) => content.length === chunkBytes),
        );
        // The last chunk of a file can have any length. Joined with others, it would send them all through the cache.
        for (const { content, position } of chunks)
          if (content.length < chunkBytes) await writeAll(direct, content, position);
      });
    } finally {
      await file.close();
    }
  }

  /** Joins neighbours, because each direct write waits for the disk. */
  async #writeWhole(file: DirectFile, chunks: readonly PlacedChunk[]): Promise<void> {
    let filled = 0;
    for (const [index, { position, content }] of chunks.entries()) {
      filled += content.copy(this.#buffer, filled);
      const end = position + chunkBytes;
      if (chunks[index + 1]?.position === end && filled < this.#buffer.length) continue;
      await writeAll(file, this.#buffer.subarray(0, filled), end - filled);
      filled = 0;
    }
  }
}
