import Type from 'typebox';
import { restoreTimeText } from '../../core/restore-time.ts';
import { defineImmediateJob } from '../../../jobs/immediate.ts';
import type { Services } from '../../../jobs/services.ts';
import { findBackups, findParas } from './found-backups.ts';

/** Also finds backups that are not in the catalog. */
export const findBackupsJob = defineImmediateJob<Services>()({
  jobType: 'find_backups',
  aliases: [],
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
