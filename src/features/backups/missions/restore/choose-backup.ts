import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { backupForTime } from '../../core/backup-for-time.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { violationsError, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { parasViolation } from '../../../../base/core/parameters/violation.ts';

/** Code of the published API for restores with wrong parameters. */
export const restoreCode = 70_516;

export const restoreViolation = (field: string, value: unknown, rule: string): Violation =>
  parasViolation(field, value, rule, restoreCode);

/**
 * The backup with which the restore of a time begins.
 * @param backups of the cluster `source`, newest first
 * @param until in µs since 1970
 * @throws KlusterError invalid_parameters with the first possible time
 */
export function chooseBackup(backups: readonly Backup[], source: unknown, until: number): Backup {
  const backup = backupForTime(backups, until);
  if (backup !== undefined) return backup;
  const oldest = backups.at(-1);
  if (oldest === undefined)
    throw violationsError([
      restoreViolation('src_cluster_id', source, 'must be a cluster that has a backup'),
    ]);
  const first = restoreTimeText(oldest.takenAt.getTime() * 1000);
  const rule = `must not be before the first backup of the cluster (${first})`;
  throw violationsError([restoreViolation('restore_time', restoreTimeText(until), rule)]);
}
