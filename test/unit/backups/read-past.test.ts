import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { seal } from '../../../src/base/core/trust/seal.ts';
import { readPast } from '../../../src/features/backups/manager/metadata/read-past.ts';
import { ImageStore } from '../../../src/features/backups/vault/image/image-store.ts';
import { LogStore } from '../../../src/features/backups/vault/logs/log-store.ts';
import { partly } from '../../support/fakes/partly.ts';
import { ownDirectory } from '../../support/scratch.ts';

const secret = 'a-secret-of-this-test';
const none = () => Promise.resolve([]);

/** The logs are listed three times: for the restored time, for a deletion of the cluster, and for the time after it. */
async function readWithFault(listing: number, kind: 'vault_unreachable' | 'backup_damaged') {
  const datadir = await ownDirectory();
  const manifest = vi.spyOn(ImageStore.prototype, 'manifest');
  const history = vi.spyOn(LogStore.prototype, 'history');
  onTestFinished(() => {
    manifest.mockRestore();
    history.mockRestore();
  });
  manifest.mockResolvedValue(
    partly({ bytes: 1, version: '9.7.0', gtids: '', takenAt: '2027-01-01T00:00:00Z' }),
  );
  let listings = 0;
  history.mockImplementation(() => {
    listings += 1;
    return listings === listing ? Promise.reject(new KlusterError(kind, 'the fault')) : none();
  });
  const context = partly<Parameters<typeof readPast.run>[0]>({
    secret,
    signal: AbortSignal.timeout(30_000),
    report: () => undefined,
    instances: {
      find: () => ({
        record: { desired: 'running' },
        engine: {
          datadir,
          copies: { tryOut: ({ work }) => work(partly({ session: { rows: none, query: none } })) },
        },
      }),
    },
  });
  const address = JSON.stringify({ kind: 'directory', path: join(datadir, 'backups') });
  return readPast.run(context, {
    instanceId: 'metadata',
    place: { sealedAddress: seal(secret, 'vault-address', address), folder: 'meta', sealedKey: null },
    image: 'one',
    until: 1_800_000_000e6,
    cluster: { id: 1, name: 'shop' },
    branches: [],
    shards: [],
  });
}

test.for([2, 3])('damage after the restored time is passed over, at listing %i', async (listing) => {
  await expect(readWithFault(listing, 'backup_damaged')).resolves.toMatchObject({ commits: [] });
});

test.for([2, 3])('a storage that is away fails the attempt, at listing %i', async (listing) => {
  await expect(readWithFault(listing, 'vault_unreachable')).rejects.toMatchObject({
    kind: 'vault_unreachable',
  });
});
