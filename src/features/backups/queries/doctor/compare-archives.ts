import type { ClusterId } from '../../../../base/core/ids.ts';
import { defineFindings, type Finding } from '../../../../control/queries/doctor/findings.ts';

const finding = defineFindings({
  logs_not_stored:
    'New commits cannot be restored until this is repaired. Check the backup storage and the network; the logs are then stored automatically.',
  archive_gap:
    'Later times cannot be restored until the next backup. The manager starts it within a minute, or an hour after a failed one.',
  backup_not_restorable:
    'A new backup starts within an hour, and uses nothing of a damaged one. If files are damaged, check the disks of the backup storage.',
});

/** Shards whose newest transactions could not be restored if their machines were lost now. */
export function compareArchives(failing: readonly FailingArchive[]): readonly Finding[] {
  return failing.flatMap(({ clusterId, shardName, storage, error, missing }) => {
    const where =
      clusterId === null || shardName === null
        ? 'metadata server'
        : `cluster ${String(clusterId)} ${shardName}`;
    const findings: Finding[] = [];
    if (error !== '')
      findings.push(
        finding('logs_not_stored', where, `its binary logs cannot be stored in ${storage}: ${error}`),
      );
    if (missing > 0) {
      const lost = `${String(missing)} transactions were removed from its binary logs before they were stored in ${storage}`;
      findings.push(finding('archive_gap', where, lost));
    }
    return findings;
  });
}

export function compareBackups(damaged: readonly DamagedBackup[]): readonly Finding[] {
  return damaged.map(({ clusterId, takenAt, error }) =>
    finding('backup_not_restorable', `cluster ${String(clusterId)}`, `its backup of ${takenAt}: ${error}`),
  );
}

/** A newest backup that failed its test restore. */
export interface DamagedBackup {
  readonly clusterId: ClusterId;
  /** ISO 8601. */
  readonly takenAt: string;
  readonly error: string;
}

/** A server that cannot store its binary logs in the backup storage. */
export interface FailingArchive {
  readonly clusterId: ClusterId | null;
  /** Null for the logs of the metadata server. */
  readonly shardName: string | null;
  /** Name of the backup storage. */
  readonly storage: string;
  /** Empty without an error. */
  readonly error: string;
  /**
   * Number of transactions that were deleted before they were stored, and that are not in the newest backup.
   */
  readonly missing: number;
}
