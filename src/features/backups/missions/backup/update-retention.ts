import Type from 'typebox';
import { defaultRetention } from '../../../../base/core/backups/retention.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { identifier, integer } from '../../../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../../../control/jobs/immediate.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';

const code = 70_503;

/** Sets how long the backups of a cluster are kept. The next backup deletes what is too old. */
export const updateBackupRetention = defineImmediateJob<Services>()({
  jobType: 'update_backup_retention',
  aliases: [],
  touches: 'named clusters',
  summary: 'Set how long the backups of a cluster are kept',
  paras: Type.Object({
    cluster_id: identifier({ description: 'The cluster.', codes: { missing: code, invalid: code } }),
    days: integer({
      description: 'The cluster can be restored to any time in this number of days.',
      unit: 'days',
      minimum: 1,
      maximum: 3650,
      codes: { missing: code, invalid: code },
      example: '30',
    }),
    backups: Type.Optional(
      integer({
        description: `The last backups are kept regardless of their age. Default: ${String(defaultRetention.images)}.`,
        minimum: 1,
        maximum: 1000,
        codes: { invalid: code },
        example: '2',
      }),
    ),
  }),
  example: { cluster_id: '1', days: '30' },
  changes: true,
  async answer({ catalog }, { cluster_id: id, days, backups = defaultRetention.images }, signal) {
    await catalog.database.write(async (sql) => {
      await requireCluster(catalog, sql, id);
      await catalog.backupRetentions.set(sql, clusterId(id), { days, images: backups });
    }, signal);
    return { days: String(days), backups: String(backups) };
  },
});
