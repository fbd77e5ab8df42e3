import Type from 'typebox';
import { restoreTimeText } from '../../../base/core/backups/restore-time.ts';
import { identifier } from '../../../base/core/parameters/fields.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';

const mebibyte = 1024 * 1024;

export const listBackups = defineImmediateJob<Services>()({
  jobType: 'list_backups',
  aliases: [],
  touches: 'named clusters',
  summary: 'List the backups of clusters, also of deleted ones',
  paras: Type.Object({
    cluster_id: Type.Optional(
      identifier({
        description: 'Only of this cluster.',
        codes: { invalid: 70_516 },
        example: '1',
        alsoDeleted: true,
      }),
    ),
  }),
  example: {},
  changes: false,
  async answer({ catalog }, { cluster_id: id }, signal) {
    const backups = await catalog.database.read((sql) => catalog.backups.list(sql, id), signal);
    return {
      backups: backups.map(
        ({ job, clusterId, clusterName, storage, takenAt, isEncrypted, trial, images }) => {
          const total = (key: 'bytes' | 'newBytes'): string =>
            String(Math.ceil(images.reduce((sum, image) => sum + image[key], 0) / mebibyte));
          return {
            job_id: String(job),
            cluster_id: String(clusterId),
            cluster_name: clusterName,
            storage,
            taken_at: restoreTimeText(takenAt.getTime() * 1000),
            size_MB: total('bytes'),
            new_MB: total('newBytes'),
            encrypted: isEncrypted ? '1' : '0',
            verified_at: trial?.error === '' ? restoreTimeText(trial.at.getTime() * 1000) : '',
            restore_seconds: trial?.error === '' ? trial.seconds.toFixed(0) : '',
            damage: trial?.error ?? '',
          };
        },
      ),
    };
  },
});
