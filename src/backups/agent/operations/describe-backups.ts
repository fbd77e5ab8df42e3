import Type from 'typebox';
import { BackupDescription } from '../../core/description.ts';
import { BackupPlace } from '../../core/operations.ts';
import { putDescription } from '../../vault/descriptions.ts';
import { withBackupPlace } from './backup-place.ts';
import { defineOperation } from '../../../agent/operations/operation.ts';

/** Writes the description of a cluster's backups to the storage. */
export const describeBackupsOperation = defineOperation({
  name: 'describe-backups',
  request: Type.Object({
    place: BackupPlace,
    description: BackupDescription,
    /** Result of `lockKey` in base64; null if the cluster never had a key. */
    lock: Type.Union([Type.String(), Type.Null()]),
  }),
  subject: ({ place }) => place.folder,
  async run({ signal, secret }, { place, description, lock }) {
    await withBackupPlace(place, secret, (opened) =>
      putDescription(opened, description, lock === null ? null : Buffer.from(lock, 'base64'), signal),
    );
    return null;
  },
});
