import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DirectoryVault } from '../../../../src/base/vault/directory/directory-vault.ts';

vi.mock('node:fs/promises', { spy: true });

it('a folder does not seem empty because something in it vanishes during its listing', async () => {
  const parent = await mkdtemp(join(tmpdir(), 'listing-'));
  onTestFinished(() => rm(parent, { recursive: true }));
  const path = join(parent, 'vault');
  const vault = new DirectoryVault({ kind: 'directory', path });
  await vault.put('images/2/manifest', Buffer.of(1));
  const vanished = Object.assign(new Error('no such file'), { code: 'ENOENT', path: join(path, 'images/1') });
  vi.mocked(readdir).mockRejectedValueOnce(vanished);
  await expect(vault.list('images')).rejects.toMatchObject({ kind: 'vault_unreachable' });
  expect(await vault.list('images')).toHaveLength(1);
  expect(await vault.list('packs')).toEqual([]);
  expect(await vault.list('images/2/manifest')).toEqual([]);
});
