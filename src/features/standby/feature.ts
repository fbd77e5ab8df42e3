import type { Feature } from '../../control/cli/feature.ts';
import { startWatches } from '../../control/manager/repeat-in-term.ts';
import { addStandbyCommands } from './cli/commands/standby.ts';
import { pairAlarms } from './manager/alarms.ts';
import { startFollowerRemovals, watchPairs, standbyReaders } from './manager/pair-watch.ts';
import { copyStandbyShards } from './missions/copy/mission.ts';
import { createRcr } from './missions/create/mission.ts';
import { rcrDrill } from './missions/drill/mission.ts';
import { deleteRcr } from './missions/end/delete.ts';
import { modifyRcr } from './missions/keep/modify.ts';
import { inviteRcr } from './missions/pair/invite.ts';
import { respectingPairs } from './missions/pair/other-jobs.ts';
import { askPeersFirst } from './missions/switch/ask-peers.ts';
import { promoteRcr } from './missions/switch/promote-mission.ts';
import { returnRcr } from './missions/switch/return-mission.ts';
import { manualswRcr } from './missions/switch/switch-mission.ts';
import { pairsCheck } from './queries/check.ts';
import { listPairs } from './queries/list-pairs.ts';
import { pairGauges } from './queries/pair-metrics.ts';

const missions = [
  copyStandbyShards,
  rcrDrill,
  createRcr,
  modifyRcr,
  manualswRcr,
  promoteRcr,
  returnRcr,
  deleteRcr,
];
const immediateJobs = [listPairs, inviteRcr];

export const standbyFeature: Feature = {
  heading: 'Import and standby',
  missions,
  immediateJobs,
  guards: [respectingPairs],
  checks: [pairsCheck],
  metrics: [pairGauges],
  alarms: [pairAlarms],
  beforeRepairs: [askPeersFirst],
  logReaders: [standbyReaders],
  loops: [
    ({ services, resources }) => startFollowerRemovals(services, resources),
    (term) => startWatches(watchPairs(term, term.services), term.resources),
  ],
  commands: [addStandbyCommands],
  unlisted: [...missions, ...immediateJobs],
};
