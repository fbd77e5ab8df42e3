/**
 * Frees a large buffer now, and leaves it empty. Otherwise the buffers of a transfer pile up, and cause many full garbage
 * collections.
 *
 * The caller must own the whole memory, and nothing may still read or write it. A part of other memory is left as it is.
 * It must not be one of `alignedBuffers`.
 */
export function freeBuffer({ buffer, byteOffset }: Buffer): void {
  // Small buffers share the memory of a pool.
  const isOwn = byteOffset === 0 && buffer.byteLength > 2 * Buffer.poolSize;
  if (isOwn && buffer instanceof ArrayBuffer) buffer.transfer(0);
}
