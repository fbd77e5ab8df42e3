import { expect, test } from 'vitest';
import { freeBuffer } from '../../../../src/base/vault/free-buffer.ts';

const mebibyte = 1024 * 1024;

test('the memory of a large buffer is free at once', () => {
  const buffer = Buffer.alloc(64 * mebibyte, 1);
  const before = process.memoryUsage().arrayBuffers;
  freeBuffer(buffer);
  expect(buffer).toHaveLength(0);
  expect(before - process.memoryUsage().arrayBuffers).toBeGreaterThan(60 * mebibyte);
});

test('memory that other buffers use stays', () => {
  const whole = Buffer.alloc(mebibyte);
  freeBuffer(whole.subarray(44));
  expect(whole).toHaveLength(mebibyte);
  // Enough to begin a new pool.
  const pooled = Array.from({ length: Buffer.poolSize / 16 }, () => Buffer.allocUnsafe(32));
  for (const buffer of pooled) freeBuffer(buffer);
  expect(pooled.filter(({ length }) => length === 0)).toEqual([]);
});
