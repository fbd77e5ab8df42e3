import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import type { BackupDescription } from '../../../../src/base/core/backups/description.ts';
import { findDescriptions, putDescription } from '../../../../src/features/backups/vault/descriptions.ts';
import { lockKey } from '../../../../src/base/core/backups/key-lock.ts';
import { MemoryVault } from '../../../support/vaults/memory-vault.ts';

const signal = new AbortController().signal;
const description: BackupDescription = {
  format: 1,
  cluster: { id: 1, name: 'cluster_1', nickName: 'shop' },
  backups: [],
};
const folder = 'backups/installation_1/cluster_1';

test('encrypted backups are only visible with the newest key', async () => {
  const vault = new MemoryVault();
  const key = randomBytes(32);
  const place = { vault, folder, key };
  await putDescription(place, description, await lockKey(key, 'the first'), signal);
  expect(await findDescriptions(vault, 'the first', signal)).toMatchObject([{ folder, description, key }]);
  await putDescription(place, description, await lockKey(key, 'the second'), signal);
  expect(await findDescriptions(vault, 'the second', signal)).toMatchObject([{ description, key }]);
  for (const text of ['the first', null])
    expect(await findDescriptions(vault, text, signal)).toMatchObject([{ description: null, key: null }]);
});

test('backups are visible without the key when none of them is encrypted any more', async () => {
  const vault = new MemoryVault();
  const key = randomBytes(32);
  await putDescription({ vault, folder, key }, description, await lockKey(key, 'forgotten'), signal);
  expect(await findDescriptions(vault, null, signal)).toMatchObject([
    { reason: 'it is encrypted: give its key' },
  ]);
  await putDescription({ vault, folder, key: null }, description, null, signal);
  expect(await findDescriptions(vault, null, signal)).toMatchObject([{ description, key: null, lock: null }]);
  const [withKey] = await findDescriptions(vault, 'forgotten', signal);
  expect(withKey?.reason).toContain('leave out the key');
});

test('a forged description without a key is refused if a key is given', async () => {
  const vault = new MemoryVault();
  const key = randomBytes(32);
  const lock = await lockKey(key, 'the key');
  await putDescription({ vault, folder, key: null }, description, lock, signal);
  expect(await findDescriptions(vault, 'the key', signal)).toMatchObject([
    { description: null, reason: expect.stringContaining('not encrypted, but should be') as string },
  ]);
  await vault.remove(`${folder}/key`);
  expect(await findDescriptions(vault, 'the key', signal)).toMatchObject([{ description: null }]);
  expect(await findDescriptions(vault, null, signal)).toMatchObject([{ description }]);
});
