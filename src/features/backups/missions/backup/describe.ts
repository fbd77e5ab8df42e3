import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import type { BackupDescription } from '../../../../base/core/backups/description.ts';
import { descriptionFolder } from '../../../../base/core/backups/folders.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { requirePlace, sealPlace } from './place.ts';

/** Reads from every backup storage which of these backups it has. All must be backups of one cluster. */
export async function describeBackups(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  backups: readonly Backup[],
): Promise<void> {
  const { catalog, metadata } = services;
  const [newest] = backups;
  if (newest === undefined) return;
  const { clusterId: id, clusterName: name, nickName } = newest;
  const owned = await catalog.database.read((sql) => catalog.backupKeys.find(sql, id), signal);
  for (const storage of new Set(backups.map((backup) => backup.storage))) {
    const { address } = await requirePlace(services, storage, signal);
    const stored = backups.filter((backup) => backup.storage === storage);
    // Nobody keeps a key that no backup needs.
    const used = owned?.isUsed === true || stored.some(({ isEncrypted }) => isEncrypted) ? owned : undefined;
    const place = { address, folder: descriptionFolder(services, name), key: used?.key ?? null };
    const description: BackupDescription = {
      format: 1,
      cluster: { id, name, nickName },
      backups: stored.map(({ takenAt, series, isEncrypted, images }) => ({
        takenAt: takenAt.toISOString(),
        series,
        isEncrypted,
        images: [...images],
      })),
    };
    const request = {
      place: sealPlace(metadata.operations, place),
      description,
      lock: used?.lock.toString('base64') ?? null,
    };
    const order = { name: `describe-${name}`, kind: 'describe-backups', request };
    await runOnce(metadata.operations, order, signal);
  }
}
