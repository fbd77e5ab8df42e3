import type { JsonObject } from '../../../src/base/core/json.ts';
import { backupDirectory, type MissionCase, type SweepState } from './mission-case.ts';

/** All machines of a sweep share the disk of the host. */
const place = ({ machines }: SweepState): JsonObject => ({
  name: 'backups',
  stype: 'LOCAL',
  path: backupDirectory(machines),
});

export const backupCases: readonly MissionCase[] = [
  {
    name: 'create_backup_storage',
    jobType: 'create_backup_storage',
    part: 'machines',
    ends: ['delete_backup_storage'],
    paras: place,
  },
  {
    name: 'update_backup_storage',
    jobType: 'update_backup_storage',
    part: 'machines',
    needs: ['create_backup_storage'],
    paras: place,
  },
  {
    name: 'delete_backup_storage',
    jobType: 'delete_backup_storage',
    part: 'machines',
    needs: ['create_backup_storage'],
    ends: ['create_backup_storage'],
    paras: () => ({ name: 'backups' }),
  },
];
