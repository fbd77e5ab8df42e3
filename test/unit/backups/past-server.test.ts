import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { OperationContext } from '../../../src/agent/operations/operation.ts';
import { seal } from '../../../src/base/core/trust/seal.ts';
import type { DataCopies } from '../../../src/base/engines/engine.ts';
import { withPastServer } from '../../../src/features/backups/agent/operations/past-server.ts';
import { ImageStore } from '../../../src/features/backups/vault/image/image-store.ts';
import { partly } from '../../support/fakes/partly.ts';
import { ownDirectory } from '../../support/scratch.ts';

test('old metadata are not fetched to a disk without room for them', async () => {
  const datadir = await ownDirectory();
  const secret = 'a-secret-of-this-test';
  const manifest = vi.spyOn(ImageStore.prototype, 'manifest');
  onTestFinished(() => manifest.mockRestore());
  manifest.mockResolvedValue(partly({ bytes: 2 ** 50, version: '9.7.0' }));
  const tryOut: DataCopies['tryOut'] = async ({ begins }) => {
    await begins();
    return expect.fail('the image was fetched');
  };
  const context = partly<OperationContext>({
    secret,
    signal: new AbortController().signal,
    instances: { find: () => ({ record: { desired: 'running' }, engine: { datadir, copies: { tryOut } } }) },
  });
  const address = JSON.stringify({ kind: 'directory', path: join(datadir, 'backups') });
  const place = { sealedAddress: seal(secret, 'vault-address', address), folder: 'meta', sealedKey: null };
  const order = { instanceId: 'metadata', place, image: 'one', until: 0 };
  await expect(withPastServer(context, order, () => Promise.resolve())).rejects.toMatchObject({
    kind: 'no_room_for_restore',
    message: expect.stringContaining(`free at ${datadir}`),
  });
});
