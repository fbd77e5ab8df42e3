import Type from 'typebox';
import Value from 'typebox/value';
import { backupEncryptKey } from '../../../../control/missions/clusters/backup-key.ts';
import { FoundBackups } from '../../core/operations.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { storageName } from '../backup-storage/parameters.ts';
import { runOnce } from '../../../../base/client/agent-operation.ts';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requirePlace } from './place.ts';

/** Parameters that select the storage and decrypt its backups. */
export const findParas = {
  storage: Type.Optional(storageName),
  backup_encrypt_key: Type.Optional(backupEncryptKey),
};
type FindParas = Type.Static<Type.TObject<typeof findParas>>;

/** Lists the backups in a storage, including those of other installations. */
export async function findBackups(
  services: Services,
  { storage, backup_encrypt_key: text }: FindParas,
  signal: AbortSignal,
): Promise<{ readonly storage: string; readonly found: readonly FoundBackups[] }> {
  const { operations: host } = services.metadata;
  const { name, address } = await requirePlace(services, storage, signal);
  const request = {
    sealedAddress: host.seal('vault-address', JSON.stringify(address)),
    sealedText: text === undefined ? null : host.seal('backup-key', text),
  };
  const order = { name: 'find-backups', kind: 'find-backups', request };
  const found = await runOnce(host, order, signal);
  return { storage: name, found: Value.Parse(Type.Array(FoundBackups), found) };
}

/** Also finds backups that are not in the catalog. */
export const findBackupsJob = defineImmediateJob<Services>()({
  jobType: 'find_backups',
  aliases: [],
  touches: 'installation',
  summary: 'List all backups in a backup storage, also those of other installations',
  paras: Type.Object(findParas),
  example: { storage: 'backups' },
  // True although it changes nothing: this forces POST, so that the key is never part of a URL.
  changes: true,
  async answer(services, paras, signal) {
    const { storage, found } = await findBackups(services, paras, signal);
    return {
      storage,
      clusters: found.map(({ folder, description, reason }) => {
        const [, installation = '', cluster = ''] = folder.split('/');
        if (description === null) return { cluster_name: cluster, installation, unreadable: reason };
        const times = description.backups.map(({ takenAt }) => takenAt).toSorted();
        const shards = Math.max(0, ...description.backups.map(({ images }) => images.length - 1));
        return {
          cluster_name: cluster,
          nick_name: description.cluster.nickName,
          installation,
          shards: String(shards),
          backups: String(times.length),
          oldest: shownTime(times[0]),
          newest: shownTime(times.at(-1)),
        };
      }),
    };
  },
});

const shownTime = (time: string | undefined): string =>
  time === undefined ? '' : restoreTimeText(Date.parse(time) * 1000);
