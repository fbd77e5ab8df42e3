import Type from 'typebox';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';

export const getBackupStorage = defineImmediateJob<Services>()({
  jobType: 'get_backup_storage',
  aliases: [],
  touches: 'installation',
  summary: 'List the backup storages',
  paras: Type.Object({}),
  example: {},
  changes: false,
  async answer({ catalog }, _paras, signal) {
    const storages = await catalog.database.read((sql) => catalog.backupStorages.list(sql), signal);
    return { list_backup_storage: storages.map((storage) => ({ ...storage })) };
  },
});
