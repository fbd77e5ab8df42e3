import type { ImmediateJob } from '../jobs/immediate.ts';
import type { AnyMission } from '../jobs/mission.ts';
import type { Services } from '../jobs/services.ts';
import { acceptLostWrites } from '../missions/accept-lost-writes.ts';
import { addComps } from '../missions/add-comps/mission.ts';
import { addNodes } from '../missions/add-nodes/mission.ts';
import { addShards } from '../missions/add-shards/mission.ts';
import type { AddShardsSteps } from '../missions/add-shards/plan.ts';
import { deleteAlarmTarget, listAlarmTargets, setAlarmTarget } from '../missions/alarms/targets.ts';
import { controlInstance } from '../missions/control-instance/mission.ts';
import { createCluster } from '../missions/create-cluster/mission.ts';
import { createMachine } from '../missions/create-machine.ts';
import { deleteCluster } from '../missions/delete-cluster/mission.ts';
import { deleteComp } from '../missions/delete-comp.ts';
import { deleteMachine } from '../missions/delete-machine.ts';
import { deleteNode } from '../missions/delete-node/mission.ts';
import { deleteShard } from '../missions/delete-shard/mission.ts';
import type { DeleteShardSteps } from '../missions/delete-shard/plan.ts';
import { failoverDrill } from '../missions/failover-drill/mission.ts';
import { manualSwitch } from '../missions/manual-switch/mission.ts';
import { mysqldExporter, postgresExporter } from '../missions/monitoring/exporters.ts';
import { updatePrometheus } from '../missions/monitoring/update-prometheus.ts';
import { delNoswitch, setNoswitch } from '../missions/noswitch.ts';
import { raftMission } from '../missions/raft/mission.ts';
import { rebuildComp } from '../missions/rebuild-comp.ts';
import { rebuildNode } from '../missions/rebuild-node/mission.ts';
import type { RebuildNodeSteps } from '../missions/rebuild-node/plan.ts';
import { renameCluster } from '../missions/rename-cluster.ts';
import { resizeCluster } from '../missions/resize-cluster/mission.ts';
import { resetClusterVariable, setClusterVariable } from '../missions/set-cluster-variable/mission.ts';
import { setMachine } from '../missions/set-machine.ts';
import { setPoolers } from '../missions/set-poolers.ts';
import { setRoWeight } from '../missions/set-ro-weight.ts';
import { setVariable } from '../missions/set-variable.ts';
import { updateCluster } from '../missions/update-cluster/mission.ts';
import { updateInstanceCgroup } from '../missions/update-instance-cgroup.ts';
import { updateMachine } from '../missions/update-machine.ts';
import { updateShardDegradeConf } from '../missions/update-shard-degrade-conf.ts';
import { queries } from '../queries/all.ts';
import { defineDoctor } from '../queries/doctor/doctor.ts';
import { metadataSizeCheck } from '../queries/doctor/metadata-size.ts';
import { type AllJobTypes, type ManagerFeature } from './feature.ts';
import { keptRecordsCheck } from '../queries/doctor/kept-records.ts';
import { logLengthCheck } from '../queries/doctor/log-length.ts';

type FeatureSteps = AddShardsSteps & DeleteShardSteps & RebuildNodeSteps;

const ownMissions = (steps: FeatureSteps): readonly AnyMission<Services>[] => [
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
  rebuildNode(steps),
  setClusterVariable,
  resetClusterVariable,
  resizeCluster,
  updateCluster,
  addShards(steps),
  addComps,
  deleteShard(steps),
  deleteComp,
  rebuildComp,
  setPoolers,
  updateInstanceCgroup,
  controlInstance,
  raftMission,
];

const ownImmediateJobs: readonly ImmediateJob<Services>[] = [
  ...queries,
  renameCluster,
  setVariable,
  setRoWeight,
  updateShardDegradeConf,
  setNoswitch,
  delNoswitch,
  acceptLostWrites,
  mysqldExporter,
  postgresExporter,
  updatePrometheus,
  setAlarmTarget,
  deleteAlarmTarget,
  listAlarmTargets,
];

/** @param steps have names, so that the plan of a job can be read in one place */
export function allJobTypes(features: readonly ManagerFeature[], steps: FeatureSteps): AllJobTypes {
  const guards = features.flatMap((feature) => feature.guards ?? []);
  const doctor = defineDoctor([
    metadataSizeCheck,
    logLengthCheck,
    keptRecordsCheck,
    ...features.flatMap(({ checks = [] }) => checks),
  ]);
  return {
    missions: [...ownMissions(steps), ...features.flatMap(({ missions = [] }) => missions)].map((mission) =>
      guards.reduce((guarded, guard) => guard(guarded), mission),
    ),
    immediateJobs: [
      doctor,
      ...ownImmediateJobs,
      ...features.flatMap(({ immediateJobs = [] }) => immediateJobs),
    ],
    doctor,
  };
}
