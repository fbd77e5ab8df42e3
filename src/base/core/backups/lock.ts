export const backupLockPrefix = 'backup:';

/** The lock of the jobs that add or change backups of a cluster. A backup may hold it for hours. */
export const backupLock = (cluster: number): string => `${backupLockPrefix}${String(cluster)}`;

export const isBackupLock = (lock: string): boolean => lock.startsWith(backupLockPrefix);
