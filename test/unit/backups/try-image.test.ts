import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { OperationContext } from '../../../src/agent/operations/operation.ts';
import { seal } from '../../../src/base/core/trust/seal.ts';
import { MysqlCopies } from '../../../src/base/engines/mysql/copies/data-copies.ts';
import { layoutBelow } from '../../../src/base/engines/mysql/layout.ts';
import { tryImageOperation } from '../../../src/features/backups/agent/operations/try-image.ts';
import { ImageStore } from '../../../src/features/backups/vault/image/image-store.ts';
import { partly } from '../../support/fakes/partly.ts';
import { ownDirectory } from '../../support/scratch.ts';

test('the copy of an interrupted test is deleted before the room is checked', async () => {
  const datadir = await ownDirectory();
  const secret = 'a-secret-of-this-test';
  const version = '9.7.0';
  await mkdir(join(datadir, 'trial', 'data'), { recursive: true });
  const manifest = vi.spyOn(ImageStore.prototype, 'manifest');
  onTestFinished(() => manifest.mockRestore());
  manifest.mockResolvedValue(partly({ bytes: 2 ** 50, version }));
  // Without a user nothing can be created, as on a full disk. Such an error would count against the backup.
  const copies = new MysqlCopies(
    partly({ layout: layoutBelow(datadir), spec: {}, installed: async () => [{ version }] }),
  );
  const context = partly<OperationContext>({
    secret,
    signal: new AbortController().signal,
    cleanedUp: () => Promise.resolve(),
    instances: { find: () => ({ engine: { datadir, copies } }) },
  });
  const address = JSON.stringify({ kind: 'directory', path: join(datadir, 'backups') });
  const place = { sealedAddress: seal(secret, 'vault-address', address), folder: 'shard', sealedKey: null };
  await expect(
    tryImageOperation.run(context, { instanceId: 'node', place, image: 'one', until: 0 }),
  ).rejects.toMatchObject({ kind: 'no_room_for_trial' });
  expect(existsSync(join(datadir, 'trial'))).toBe(false);
});
