import { constants } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { hasCode } from '../core/errors/has-code.ts';

/** Only the types of browsers have it. */
declare const WebAssembly: { Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer } };

const webAssemblyPage = 64 * 1024;

/**
 * Buffers for direct reads and writes, which must begin at a page of memory. Only the memory of WebAssembly does this in
 * Node.js. The system provides a page when it is first used.
 * @param bytes of each buffer; a multiple of 64 KiB
 */
export function alignedBuffers(count: number, bytes: number): Buffer[] {
  const memory = memoryOf(count * bytes);
  return Array.from({ length: count }, (_, index) => Buffer.from(memory, index * bytes, bytes));
}

/** One of `alignedBuffers`. */
export const alignedBuffer = (bytes: number): Buffer => Buffer.from(memoryOf(bytes));

function memoryOf(bytes: number): ArrayBuffer {
  try {
    return new WebAssembly.Memory({ initial: bytes / webAssemblyPage }).buffer;
  } catch (error) {
    // WebAssembly reserves gigabytes of addresses, which `ulimit -v` may forbid. Then the cache of the system is used.
    if (error instanceof RangeError) return new ArrayBuffer(bytes);
    throw error;
  }
}

/** Both functions return the number of bytes, which can be smaller than the buffer. */
export interface DirectFile {
  read(into: Buffer, position: number): Promise<number>;
  write(content: Buffer, position: number): Promise<number>;
}

/**
 * Opens a file a second time, past the cache of the system (O_DIRECT of open(2)). An image is read or written once, and
 * would only push the files of running servers out of this cache. Filling the cache also needs processor time.
 *
 * Direct access needs `alignedBuffers`, and positions and lengths that are multiples of the disk's blocks. Whatever the
 * file system refuses is done through the cache.
 */
export async function withDirectAccess<Result>(
  file: FileHandle,
  access: 'read' | 'write',
  work: (direct: DirectFile) => Promise<Result>,
): Promise<Result> {
  const flags = constants.O_DIRECT | (access === 'read' ? constants.O_RDONLY : constants.O_WRONLY);
  const direct = await open(`/proc/self/fd/${String(file.fd)}`, flags).catch(nullIfRefused);
  const call = async <Done>(io: (handle: FileHandle) => Promise<Done>): Promise<Done> =>
    (direct === null ? null : await io(direct).catch(nullIfRefused)) ?? io(file);
  try {
    return await work({
      read: async (into, at) => (await call((one) => one.read(into, 0, into.length, at))).bytesRead,
      write: async (content, at) =>
        (await call((one) => one.write(content, 0, content.length, at))).bytesWritten,
    });
  } finally {
    await direct?.close();
  }
}

/** A write to a nearly full disk can be short without an error. The next one has the error. */
export async function writeAll(file: DirectFile, content: Buffer, position: number): Promise<void> {
  for (let done = 0; done < content.length;)
    done += await file.write(content.subarray(done), position + done);
}

function nullIfRefused(error: unknown): null {
  if (hasCode(error, 'EINVAL')) return null;
  throw error;
}
