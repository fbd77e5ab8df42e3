/** The binary logs of one shard, or of the metadata server, in a backup storage. */
export interface StoredLogs {
  readonly folder: string;
  /** All commits up to this time are stored, in µs since 1970; null if this is unknown. */
  readonly until: number | null;
}

/**
 * The latest time that can be restored from these folders, in µs since 1970. Null if the logs of one of them are not
 * being stored, for example because the cluster was deleted: then only a restore finds out.
 */
export function latestTime(folders: readonly string[], stored: readonly StoredLogs[]): number | null {
  let latest = Number.POSITIVE_INFINITY;
  for (const folder of folders) {
    const until = stored.find((one) => one.folder === folder)?.until ?? null;
    if (until === null) return null;
    latest = Math.min(latest, until);
  }
  return Number.isFinite(latest) ? latest : null;
}
