import { allJobTypes } from '../control/manager/job-types.ts';
import { storeImages } from '../features/backups/missions/other-jobs/store-images.ts';
import { storeLogs } from '../features/backups/missions/other-jobs/store-logs.ts';
import { backupOldData } from '../features/backups/missions/other-jobs/store-old-data.ts';
import { endWaysBack } from '../features/moves/missions/expand-cluster/end-ways-back.ts';
import { features } from './features.ts';

export const jobTypes = allJobTypes(features, { storeImages, storeLogs, backupOldData, endWaysBack });
export const { missions, immediateJobs } = jobTypes;
