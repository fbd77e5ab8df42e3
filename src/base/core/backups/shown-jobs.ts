/**
 * Types of jobs that are only in the public log of jobs: existing programs look there for the backups of shards and
 * compute nodes.
 */
export const shownBackupJobs = { storage: 'shard_coldbackup', compute: 'compute_coldbackup' } as const;
