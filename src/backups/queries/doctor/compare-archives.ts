import type { DamagedBackup, FailingArchive } from '../../../queries/doctor/facts.ts';
import { finding, type Finding } from '../../../queries/doctor/findings.ts';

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
