import type { JobId } from '../../../base/core/ids.ts';

/** Jobs under this lock copy tables of the cluster. */
export const tableCopiesLock = (cluster: number): string => `tables:${String(cluster)}`;

/** The name of a job's copy in the folder of its table. */
export const tableCopyId = (job: JobId): string => `job${String(job)}`;
