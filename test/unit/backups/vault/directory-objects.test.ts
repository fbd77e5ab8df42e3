import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openVault } from '../../../../src/features/backups/vault/open-vault.ts';
import { ownDirectory } from '../../../support/scratch.ts';

const signal = AbortSignal.timeout(60_000);
const kibibyte = 1024;
/** Around the limits of direct writes, of their sectors and of their blocks. */
const sizes = [0, 256, 260, 512, 1024, 1300].flatMap((size) => [size * kibibyte, size * kibibyte + 7]);

test('objects of any size that are written at the same time keep their content', async () => {
  const vault = await openVault({ kind: 'directory', path: join(await ownDirectory(), 'vault') });
  // The second round uses the buffers of the first one.
  for (const round of ['first', 'second']) {
    const objects = sizes.map((size) => ({ name: `${round}/${String(size)}`, content: randomBytes(size) }));
    await Promise.all(objects.map(({ name, content }) => vault.put(name, content, signal)));
    for (const { name, content } of objects)
      expect((await vault.get(name, signal))?.equals(content), name).toBe(true);
  }
});
