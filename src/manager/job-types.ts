import type { ImmediateJob } from '../jobs/immediate.ts';
import type { AnyMission } from '../jobs/mission.ts';
import type { Services } from '../jobs/services.ts';
import { addComps } from '../missions/add-comps/mission.ts';
import { addShards } from '../missions/add-shards/mission.ts';
import { deleteAlarmTarget, listAlarmTargets, setAlarmTarget } from '../missions/alarms/targets.ts';
import { findBackupsJob } from '../backups/missions/backup/find.ts';
import { importBackups } from '../backups/missions/backup/import.ts';
import { manualBackupCluster } from '../backups/missions/backup/manual-backup-cluster.ts';
import { takeBackupKey } from '../backups/missions/backup/key-parameter.ts';
import { updateBackupEncrypt } from '../backups/missions/backup/update-encryption.ts';
import { tryBackup } from '../backups/missions/backup/try.ts';
import { updateBackupRetention } from '../backups/missions/backup/update-retention.ts';
import { updateColdbackPeriod } from '../backups/missions/backup/update-period.ts';
import { createBackupStorage } from '../backups/missions/backup-storage/create.ts';
import { deleteBackupStorage } from '../backups/missions/backup-storage/delete.ts';
import { updateBackupStorage } from '../backups/missions/backup-storage/update.ts';
import { rebuildComp } from '../missions/rebuild-comp.ts';
import { changeTable } from '../moves/missions/change-table/mission.ts';
import { checkIndexesMission } from '../moves/missions/indexes/check-indexes.ts';
import { rebuildIndexesMission } from '../moves/missions/indexes/rebuild-indexes.ts';
import { controlInstance } from '../missions/control-instance/mission.ts';
import { createCluster } from '../missions/create-cluster/mission.ts';
import { createMachine } from '../missions/create-machine.ts';
import { deleteCluster } from '../missions/delete-cluster/mission.ts';
import { deleteComp } from '../missions/delete-comp.ts';
import { deleteMachine } from '../missions/delete-machine.ts';
import { deleteShard } from '../missions/delete-shard/mission.ts';
import { expandCluster } from '../moves/missions/expand-cluster/mission.ts';
import { pauseMove, resumeMove } from '../moves/missions/expand-cluster/pause-move.ts';
import { setCutover } from '../moves/missions/expand-cluster/set-cutover.ts';
import { failoverDrill } from '../missions/failover-drill/mission.ts';
import { manualSwitch } from '../missions/manual-switch/mission.ts';
import { mysqldExporter, postgresExporter } from '../missions/monitoring/exporters.ts';
import { updatePrometheus } from '../missions/monitoring/update-prometheus.ts';
import { acceptLostWrites } from '../missions/accept-lost-writes.ts';
import { delNoswitch, setNoswitch } from '../missions/noswitch.ts';
import { rebalance } from '../moves/missions/rebalance/mission.ts';
import { moveBack } from '../moves/missions/move-back/mission.ts';
import { raftMission } from '../missions/raft/mission.ts';
import { rebuildNode } from '../missions/rebuild-node/mission.ts';
import { addNodes } from '../missions/add-nodes/mission.ts';
import { deleteNode } from '../missions/delete-node/mission.ts';
import { renameCluster } from '../missions/rename-cluster.ts';
import { deleteSourceTables } from '../moves/missions/repartition/delete-source.ts';
import { repartitionTables } from '../moves/missions/repartition/mission.ts';
import { clusterRestore } from '../backups/missions/restore/mission.ts';
import { rotateCertificates } from '../trust/missions/rotate-certificates.ts';
import { rotatePasswords } from '../trust/missions/rotate-passwords/mission.ts';
import { rotateSecrets } from '../trust/missions/rotate-secrets/mission.ts';
import { resizeCluster } from '../missions/resize-cluster/mission.ts';
import { setClusterVariable } from '../missions/set-cluster-variable/mission.ts';
import { setMachine } from '../missions/set-machine.ts';
import { setPoolers } from '../missions/set-poolers.ts';
import { setRoWeight } from '../missions/set-ro-weight.ts';
import { setVariable } from '../missions/set-variable.ts';
import { logicalBackup } from '../backups/missions/logical/logical-backup.ts';
import { logicalRestore } from '../backups/missions/logical/logical-restore.ts';
import { splitShard } from '../moves/missions/split-shard/mission.ts';
import { updateCluster } from '../missions/update-cluster/mission.ts';
import { updateInstanceCgroup } from '../missions/update-instance-cgroup.ts';
import { updateMachine } from '../missions/update-machine.ts';
import { updateShardDegradeConf } from '../missions/update-shard-degrade-conf.ts';
import { copyStandbyShards } from '../standby/missions/copy/mission.ts';
import { checkImport } from '../imports/missions/check-import.ts';
import { cancelImport, finishImport } from '../imports/missions/end-import.ts';
import { compareImport } from '../imports/missions/follow-steps.ts';
import { importDatabase } from '../imports/missions/import-database.ts';
import { cutOverImport, returnImport } from '../imports/missions/switch-import.ts';
import { updateImport } from '../imports/missions/update-import.ts';
import { createRcr } from '../standby/missions/create/mission.ts';
import { rcrDrill } from '../standby/missions/drill/mission.ts';
import { deleteRcr } from '../standby/missions/end/delete.ts';
import { modifyRcr } from '../standby/missions/keep/modify.ts';
import { inviteRcr } from '../standby/missions/pair/invite.ts';
import { promoteRcr } from '../standby/missions/switch/promote-mission.ts';
import { returnRcr } from '../standby/missions/switch/return-mission.ts';
import { manualswRcr } from '../standby/missions/switch/switch-mission.ts';
import { respectingPairs } from '../standby/missions/pair/other-jobs.ts';
import { queries } from '../queries/all.ts';

const plainMissions: readonly AnyMission<Services>[] = [
  createMachine,
  updateMachine,
  deleteMachine,
  setMachine,
  createCluster,
  deleteCluster,
  addNodes,
  deleteNode,
  manualSwitch,
  failoverDrill,
  rebuildNode,
  setClusterVariable,
  resizeCluster,
  updateCluster,
  rotatePasswords,
  rotateCertificates,
  rotateSecrets,
  addShards,
  addComps,
  deleteShard,
  deleteComp,
  rebuildComp,
  setPoolers,
  updateInstanceCgroup,
  controlInstance,
  createBackupStorage,
  updateBackupStorage,
  deleteBackupStorage,
  manualBackupCluster,
  updateColdbackPeriod,
  updateBackupEncrypt,
  importBackups,
  tryBackup,
  clusterRestore,
  logicalBackup,
  logicalRestore,
  repartitionTables,
  deleteSourceTables,
  changeTable,
  checkIndexesMission,
  rebuildIndexesMission,
  expandCluster,
  moveBack,
  rebalance,
  splitShard,
  copyStandbyShards,
  checkImport,
  importDatabase,
  compareImport,
  cutOverImport,
  returnImport,
  finishImport,
  cancelImport,
  rcrDrill,
  createRcr,
  modifyRcr,
  manualswRcr,
  promoteRcr,
  returnRcr,
  deleteRcr,
  raftMission,
];

/** Every job type of this version. The API, OpenAPI and the command line are derived from these two lists. */
export const missions = plainMissions.map(respectingPairs);

export const immediateJobs: readonly ImmediateJob<Services>[] = [
  ...queries,
  renameCluster,
  setVariable,
  setRoWeight,
  updateShardDegradeConf,
  setNoswitch,
  delNoswitch,
  acceptLostWrites,
  setCutover,
  pauseMove,
  resumeMove,
  updateImport,
  inviteRcr,
  takeBackupKey,
  updateBackupRetention,
  findBackupsJob,
  mysqldExporter,
  postgresExporter,
  updatePrometheus,
  setAlarmTarget,
  deleteAlarmTarget,
  listAlarmTargets,
];
