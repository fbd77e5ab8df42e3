import type { FileHandle } from 'node:fs/promises';
import { alignedBuffer, withDirectAccess, writeAll } from '../direct-io.ts';

/** In bytes; of one write. */
const blockBytes = 512 * 1024;
/** In bytes. Smaller objects are mostly pieces of logs, which are soon read again and joined. */
const smallestDirectBytes = 256 * 1024;
/** In bytes; a multiple of the blocks of usual disks. */
const sectorBytes = 4096;

/** As many as objects were written at the same time. */
const spare: Buffer[] = [];

/** Fills an empty file. Large objects do not pass through the cache of the system. */
export async function writeObject(file: FileHandle, content: Uint8Array): Promise<void> {
  if (content.length < smallestDirectBytes) return file.writeFile(content);
  const buffer = spare.pop() ?? alignedBuffer(blockBytes);
  const aligned = content.length - (content.length % sectorBytes);
  try {
    await withDirectAccess(file, 'write', async (direct) => {
      for (let position = 0; position < content.length;) {
        // The rest after the last whole sector has a write of its own, which goes through the cache.
        const end = position < aligned ? Math.min(position + blockBytes, aligned) : content.length;
        buffer.set(content.subarray(position, end));
        await writeAll(direct, buffer.subarray(0, end - position), position);
        position = end;
      }
    });
  } finally {
    spare.push(buffer);
  }
}
