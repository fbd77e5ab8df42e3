import type { PairStatus } from '../../../base/core/pairs/pair-status.ts';
import type { Problem } from '../../../control/catalog/history/alarms.ts';
import { nowhere, type AlarmCheck, type Lasting } from '../../../control/manager/alarms/problems.ts';
import { readPairs } from '../../../control/queries/pairs.ts';

const levelsOfPairs: Partial<Record<PairStatus['state'], Problem['level']>> = {
  deposed: 'FATAL',
  stopped: 'WARNING',
};

/** A standby that does not protect its primary. A pair within one installation has one alarm, not two. */
export function problemsOfPairs(pairs: readonly PairStatus[]): readonly Problem[] {
  return pairs.flatMap(({ rcr_id: id, cluster_id: clusterId, role, state, reason, peer }): Lasting[] => {
    const isRepeated = peer.managers.length === 0 && role === 'primary' && state !== 'deposed';
    if (reason === null || isRepeated) return [];
    const type = state === 'lagging' ? 'rcr_delay' : 'rcr_sync_abnormal';
    const level = levelsOfPairs[state] ?? 'ERROR';
    const info = {
      cluster_id: String(clusterId),
      // XPanel needs both.
      rcr_infos_id: String(id),
      dump_host: peer.managers.join(','),
      message: reason,
    };
    return [{ ...nowhere, key: `pair:${String(clusterId)}:${state}`, type, level, clusterId, info }];
  });
}

export const pairAlarms: AlarmCheck = async (catalog, sql) => ({
  suspected: problemsOfPairs(await readPairs(catalog, sql)),
});
