const prefix = 'restore of job ';

/** Nick name of the cluster from which a job copies restored tables. The job deletes it at the end. */
export const temporaryClusterName = (job: number): string => `${prefix}${String(job)}`;

export const isTemporaryCluster = (nickName: string): boolean =>
  nickName.startsWith(prefix) && /^\d+$/.test(nickName.slice(prefix.length));
