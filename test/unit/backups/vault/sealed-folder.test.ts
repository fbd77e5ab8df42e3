import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { getSealed, putSealed } from '../../../../src/features/backups/vault/sealed-folder.ts';
import { MemoryVault } from '../../../support/vaults/memory-vault.ts';

const signal = new AbortController().signal;
const bytes = 4 * 1024 * 1024;
const contents = {
  compressible: Buffer.from(randomBytes(bytes / 2).toString('hex')),
  random: randomBytes(bytes),
};

test.each([
  ['compressible', null],
  ['compressible', randomBytes(32)],
  ['random', null],
  ['random', randomBytes(32)],
] as const)('large objects leave no garbage behind: %s, case %#', async (kind, key) => {
  const content = contents[kind];
  const place = { vault: new MemoryVault(), folder: 'shard', key };
  const grown = async (work: () => Promise<unknown>): Promise<number> => {
    const before = process.memoryUsage().arrayBuffers;
    await work();
    return process.memoryUsage().arrayBuffers - before;
  };
  // Only the vault's own copy stays, or the result.
  const afterPut = await grown(() => putSealed(place, 'pack', content, signal));
  expect(afterPut).toBeLessThan((place.vault.objects.get('shard/pack')?.length ?? 0) + bytes / 4);
  expect(await grown(() => getSealed(place, 'pack', signal, bytes))).toBeLessThan(1.25 * bytes);
  for (const expected of [undefined, 1000, bytes, 2 * bytes])
    expect((await getSealed(place, 'pack', signal, expected))?.equals(content)).toBe(true);
});
