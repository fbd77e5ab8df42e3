import { constants } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { hasCode } from '../../core/errors/has-code.ts';

/** The types of Node.js 20 lack it. */
declare const WebAssembly: { Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer } };

const webAssemblyPage = 64 * 1024;

/**
 * Buffers for direct reads and writes, which must begin at a page of memory. Only the memory of WebAssembly does this in
 * Node.js. The system provides a page when it is first used.
 * @param bytes of each buffer; a multiple of 64 KiB
 */
export function alignedBuffers(count: number, bytes: number): Buffer[] {
  const { buffer } = new WebAssembly.Memory({ initial: (count * bytes) / webAssemblyPage });
  return Array.from({ length: count }, (_, index) => Buffer.from(buffer, index * bytes, bytes));
}

/**
 * Opens a file a second time, past the cache of the system (O_DIRECT of open(2)). An image is read or written once, and
 * would only push the files of running servers out of this cache. Filling the cache also needs processor time.
 *
 * `work` must use `alignedBuffers`, and positions and lengths that are multiples of 64 KiB. It gets `file` itself if the
 * file system has no direct access.
 */
export async function withDirectAccess<Result>(
  file: FileHandle,
  access: 'read' | 'write',
  work: (direct: FileHandle) => Promise<Result>,
): Promise<Result> {
  const flags = constants.O_DIRECT | (access === 'read' ? constants.O_RDONLY : constants.O_WRONLY);
  const direct = await open(`/proc/self/fd/${String(file.fd)}`, flags).catch((error: unknown) => {
    if (hasCode(error, 'EINVAL')) return null;
    throw error;
  });
  try {
    return await work(direct ?? file);
  } finally {
    await direct?.close();
  }
}
