import type { Feature } from '../../control/cli/feature.ts';
import { addMachineTasks } from './cli/machine-tasks.ts';
import { machineProblems } from './manager/alarms.ts';
import { startFormerComputeNodes } from './manager/former-compute-nodes.ts';
import { startFormerReplicas } from './manager/former-replicas.ts';
import { startHealing } from './manager/heal.ts';
import { drainMachine } from './missions/drain.ts';
import { getHealing, setHealing } from './missions/healing.ts';
import { replaceMachine } from './missions/replace/mission.ts';
import { returnMachine } from './missions/return.ts';
import { machineNotices } from './queries/machine-notices.ts';

const missions = [drainMachine, returnMachine, replaceMachine];
const immediateJobs = [setHealing, getHealing];

export const machinesFeature: Feature = {
  heading: 'Machines',
  missions,
  immediateJobs,
  unlisted: [...missions, ...immediateJobs],
  commands: [addMachineTasks],
  checks: [machineNotices],
  alarms: [machineProblems],
  loops: [startHealing, startFormerReplicas, startFormerComputeNodes],
};
