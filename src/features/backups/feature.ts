import type { Feature } from '../../control/cli/feature.ts';
import { addBackupCommands } from './cli/commands/backup.ts';
import { addFetchOldDataCommand } from './cli/commands/fetch-old-data.ts';
import { addFetchTableCommand } from './cli/commands/fetch-table.ts';
import { archiveReaders } from './manager/archive-watch.ts';
import { startBackups } from './manager/start-backups.ts';
import { createBackupStorage } from './missions/backup-storage/create.ts';
import { deleteBackupStorage } from './missions/backup-storage/delete.ts';
import { updateBackupStorage } from './missions/backup-storage/update.ts';
import { findBackupsJob } from './missions/backup/find.ts';
import { importBackups } from './missions/backup/import.ts';
import { takeBackupKey } from './missions/backup/key-parameter.ts';
import { manualBackupCluster } from './missions/backup/manual-backup-cluster.ts';
import { tryBackup } from './missions/backup/try.ts';
import { updateBackupEncrypt } from './missions/backup/update-encryption.ts';
import { updateColdbackPeriod } from './missions/backup/update-period.ts';
import { updateBackupRetention } from './missions/backup/update-retention.ts';
import { cloneCluster } from './missions/clone/mission.ts';
import { backupCluster, restoreNewCluster } from './missions/clone/old-forms.ts';
import { logicalBackup } from './missions/logical/logical-backup.ts';
import { logicalRestore } from './missions/logical/logical-restore.ts';
import { clusterRestore } from './missions/restore/mission.ts';
import { backupsCheck } from './queries/doctor/gather-archives.ts';
import { getBackupStorage } from './queries/get-backup-storage.ts';
import { listBackups } from './queries/list-backups.ts';
import { backupGauges } from './queries/metrics.ts';

export const backupsFeature: Feature = {
  heading: 'Back up and restore',
  missions: [
    createBackupStorage,
    updateBackupStorage,
    deleteBackupStorage,
    manualBackupCluster,
    updateColdbackPeriod,
    updateBackupEncrypt,
    importBackups,
    tryBackup,
    cloneCluster,
    clusterRestore,
    logicalBackup,
    logicalRestore,
    backupCluster,
    restoreNewCluster,
  ],
  immediateJobs: [getBackupStorage, listBackups, takeBackupKey, updateBackupRetention, findBackupsJob],
  checks: [backupsCheck],
  metrics: [backupGauges],
  logReaders: [archiveReaders],
  loops: [startBackups],
  commands: [addBackupCommands, addFetchTableCommand, addFetchOldDataCommand],
  unlisted: [findBackupsJob, importBackups, backupCluster, restoreNewCluster],
};
