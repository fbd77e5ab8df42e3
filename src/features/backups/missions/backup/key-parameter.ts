import Type from 'typebox';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';

/** Shows the key once. If the key is lost, update_backup_encrypt sets a new one. */
export const takeBackupKey = defineImmediateJob<Services>()({
  jobType: 'take_backup_key',
  aliases: [],
  touches: 'named clusters',
  summary: 'Show the random key for the backups of a cluster. It is shown only once',
  paras: Type.Object({
    cluster_id: identifier({
      description: 'The cluster.',
      codes: { missing: 70_503, invalid: 70_503 },
      example: '1',
    }),
  }),
  example: { cluster_id: '1' },
  changes: true,
  async answer({ catalog }, { cluster_id: id }, signal) {
    const { database, backupKeys } = catalog;
    const cluster = clusterId(id);
    const taken = await database.write(async (sql) => {
      const key = await backupKeys.find(sql, cluster);
      if (key === undefined || key.untaken === null) return null;
      await backupKeys.put(sql, cluster, { ...key, untaken: null });
      return key.untaken;
    }, signal);
    if (taken !== null) return { cluster_id: String(id), backup_encrypt_key: taken };
    const rule = 'must be a cluster with a generated key that was not shown yet';
    throw violationsError([{ field: 'paras.cluster_id', value: String(id), rule, code: 70_503 }]);
  },
});
