import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { open, readFile, writeFile, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { ChunkReader } from '../../../../src/features/backups/vault/image/chunk-reader.ts';
import {
  checksumOf,
  chunkBytes,
  newChecksumKey,
} from '../../../../src/features/backups/vault/image/format.ts';
import { ChunkWriter } from '../../../../src/features/backups/vault/image/chunk-writer.ts';
import { alignedBuffers, withDirectAccess } from '../../../../src/base/vault/direct-io.ts';
import { diskDirectory } from '../../../support/scratch.ts';

/** More than the memory of a reader and of a writer, with a short last chunk. */
const content = randomBytes(40 * chunkBytes + 7);
const chunkAt = (number: number): Buffer => content.subarray(number * chunkBytes, (number + 1) * chunkBytes);

async function opened(path: string) {
  const file = await open(path);
  onTestFinished(() => file.close());
  return file;
}

async function onDisk(bytes: Buffer): Promise<string> {
  const path = join(await diskDirectory(), 'file');
  await writeFile(path, bytes);
  return path;
}

test('a disk accepts aligned buffers for direct reads', async () => {
  const file = await open(await onDisk(content), constants.O_DIRECT);
  onTestFinished(() => file.close());
  for (const buffer of alignedBuffers(3, chunkBytes)) {
    await file.read(buffer, 0, chunkBytes, chunkBytes);
    expect(buffer.equals(chunkAt(1))).toBe(true);
  }
});

test('what cannot be read directly is read in the usual way', async () => {
  const read = (file: FileHandle, position: number): Promise<Buffer> =>
    withDirectAccess(file, 'read', async (direct) => {
      const buffer = Buffer.alloc(5);
      return buffer.subarray(0, await direct.read(buffer, position));
    });
  expect(await read(await opened(await onDisk(content)), 3)).toEqual(content.subarray(3, 8));
  // This file system has no direct access.
  expect(String(await read(await opened('/proc/self/status'), 0))).toBe('Name:');
});

test('a reader gets what was just written, from any chunk on, and notices a file that became shorter', async () => {
  const file = await opened(await onDisk(content));
  const reader = new ChunkReader();
  for (const first of [0, 3, 40]) {
    const read: Buffer[] = [];
    await reader.read(file, { first, bytes: content.length }, async (chunk) => {
      expect(chunk.number).toBe(first + read.length);
      read.push(Buffer.from(chunk.content));
    });
    expect(Buffer.concat(read).equals(content.subarray(first * chunkBytes))).toBe(true);
  }
  const longer = { first: 0, bytes: content.length + chunkBytes };
  await expect(reader.read(file, longer, () => Promise.resolve())).rejects.toThrow('became shorter');
});

test('a writer puts each chunk at its position, and leaves the gaps between them', async () => {
  const path = await onDisk(Buffer.alloc(content.length));
  const gaps = new Set([1, 35, 37]);
  const numbers = Array.from({ length: 41 }, (_, number) => number);
  const chunks = numbers
    .filter((number) => !gaps.has(number))
    .map((number) => ({ position: number * chunkBytes, content: chunkAt(number) }));
  for (const writer of ChunkWriter.several(2)) await writer.write(path, chunks);
  const expected = numbers.map((number) => (gaps.has(number) ? Buffer.alloc(chunkBytes) : chunkAt(number)));
  expect((await readFile(path)).equals(Buffer.concat(expected))).toBe(true);
});

test('a checksum depends on each bit, on the length and on the key', async () => {
  const key = newChecksumKey();
  const chunk = chunkAt(0);
  const known = checksumOf(chunk, key);
  expect(checksumOf(Buffer.from(chunk), key)).toBe(known);
  expect(checksumOf(chunk, newChecksumKey())).not.toBe(known);
  expect(checksumOf(Buffer.from([1, 0]), key)).not.toBe(checksumOf(Buffer.from([1]), key));
  await fc.assert(
    fc.property(fc.nat(chunkBytes - 1), fc.nat(7), (position, bit) => {
      const changed = Buffer.from(chunk);
      changed.writeUInt8(chunk.readUInt8(position) ^ (1 << bit), position);
      return checksumOf(changed, key) !== known;
    }),
  );
});
