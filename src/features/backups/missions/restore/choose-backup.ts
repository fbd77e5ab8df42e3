import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { backupForTime } from '../../core/backup-for-time.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { violationsError, type Violation } from '../../../../base/core/errors/kluster-error.ts';
import { parasViolation } from '../../../../base/core/parameters/violation.ts';
import { parseTime, timeRule, zoneHint } from '../../../../base/core/parameters/time.ts';
import type { Services } from '../../../../control/jobs/services.ts';

/** In ms; how far the requested time may be in the future. */
export const longestWaitMs = 600_000;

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

interface Chosen {
  readonly until: number;
  readonly backup: Backup;
  readonly oldest: Backup;
}

/**
 * Chooses the time and the backup to start from.
 * @throws KlusterError invalid_parameters with the possible times
 */
export async function backupFor(
  { catalog }: Services,
  paras: { readonly src_cluster_id: number; readonly restore_time: string },
): Promise<Chosen> {
  const { src_cluster_id: source, restore_time: text } = paras;
  const until = parseTime(text);
  if (until === undefined) throw violationsError([restoreViolation('restore_time', text, timeRule)]);
  if (until > (Date.now() + longestWaitMs) * 1000)
    throw violationsError([
      restoreViolation('restore_time', text, `must be at most ten minutes in the future${zoneHint(text)}`),
    ]);
  const backups = await catalog.database.read((sql) => catalog.backups.list(sql, source));
  const backup = chooseBackup(backups, source, until);
  return { until, backup, oldest: backups.at(-1) ?? backup };
}
