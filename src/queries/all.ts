import type { ImmediateJob } from '../jobs/immediate.ts';
import type { Services } from '../jobs/services.ts';
import { doctor } from './doctor/doctor.ts';
import { getBackupStorage } from '../backups/queries/get-backup-storage.ts';
import { getClusterDetail } from './get-cluster-detail.ts';
import { getClusterSummary, getMachineSummary, getMetaMode, getMetaSummary } from './summaries.ts';
import { getExpandTableList } from '../moves/queries/get-expand-table-list.ts';
import { getVariable } from './get-variable.ts';
import { listBackups } from '../backups/queries/list-backups.ts';
import { listDefinitions } from './list-definitions.ts';
import { listImports } from '../imports/queries/list-imports.ts';
import { listNoswitch } from './list-noswitch.ts';
import { listPairs } from '../standby/queries/list-pairs.ts';

/** All job types that only read. */
export const queries: readonly ImmediateJob<Services>[] = [
  doctor,
  getBackupStorage,
  getClusterDetail,
  getClusterSummary,
  getExpandTableList,
  getMachineSummary,
  getMetaMode,
  getMetaSummary,
  getVariable,
  listBackups,
  listDefinitions,
  listImports,
  listNoswitch,
  listPairs,
];
