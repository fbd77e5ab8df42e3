import type { Feature } from '../../control/cli/feature.ts';
import { startWatches } from '../../control/manager/repeat-in-term.ts';
import { lostWaysBack } from './manager/alarms.ts';
import { startRequestedMoves } from './manager/requested-moves.ts';
import { startScheduledDrops } from './manager/scheduled-drops.ts';
import { startTableChanges } from './manager/table-changes.ts';
import { watchWaysBack, wayBackReaders } from './manager/ways-back-watch.ts';
import { changeTable } from './missions/change-table/mission.ts';
import { expandCluster } from './missions/expand-cluster/mission.ts';
import { pauseMove, resumeMove } from './missions/expand-cluster/pause-move.ts';
import { setCutover } from './missions/expand-cluster/set-cutover.ts';
import { moveBack } from './missions/move-back/mission.ts';
import { rebalance } from './missions/rebalance/mission.ts';
import { deleteSourceTables } from './missions/repartition/delete-source.ts';
import { repartitionTables } from './missions/repartition/mission.ts';
import { splitShard } from './missions/split-shard/mission.ts';
import { oldTablesCheck } from './queries/doctor/compare-old-tables.ts';
import { getExpandTableList } from './queries/get-expand-table-list.ts';

export const movesFeature: Feature = {
  heading: 'Grow and shrink',
  // The leftovers of a repartitioning come first: its marks are in the database that those of moves drop.
  missions: [
    repartitionTables,
    deleteSourceTables,
    changeTable,
    expandCluster,
    moveBack,
    rebalance,
    splitShard,
  ],
  immediateJobs: [getExpandTableList, setCutover, pauseMove, resumeMove],
  checks: [oldTablesCheck],
  alarms: [lostWaysBack],
  logReaders: [wayBackReaders],
  loops: [
    ({ services, resources }) => startScheduledDrops(services, resources),
    ({ services, resources }) => startRequestedMoves(services, resources),
    ({ services, resources }) => startTableChanges(services, resources),
    (term) => startWatches([['watch of ways back', watchWaysBack(term, term.services)]], term.resources),
  ],
  unlisted: [changeTable],
};
