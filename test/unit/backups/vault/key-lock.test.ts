import { expect, test } from 'vitest';
import { lockKey, unlockKey } from '../../../../src/base/core/backups/key-lock.ts';

const key = Buffer.alloc(32, 7);

test('a short passphrase gets the slow version of the lock, which cannot be changed to the fast one', async () => {
  const lock = await lockKey(key, '123');
  expect(lock[4]).toBe(2);
  expect(await unlockKey(lock, '123')).toEqual(key);
  expect(await unlockKey(Buffer.from(lock).fill(1, 4, 5), '123')).toBeNull();
});

test('a long passphrase gets the lock that earlier versions can open', async () => {
  const lock = await lockKey(key, 'sixteen letters!');
  expect(lock[4]).toBe(1);
  expect(await unlockKey(lock, 'sixteen letters!')).toEqual(key);
});
