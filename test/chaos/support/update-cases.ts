import { olderVersions } from '../../../scripts/setup/older-mysql.ts';
import { clusterId, type MissionCase } from './mission-case.ts';

/**
 * The machines of this part have two patch releases of one series, so that each attempt can begin with the older one.
 * `long/update/disturbed` kills an update to another series.
 */
export const updateCases: readonly MissionCase[] = [
  {
    name: 'create_cluster:updates',
    jobType: 'create_cluster',
    part: 'updates',
    shape: () => ({ shards: 1, nodes: 3, comps: 1 }),
    paras: () => ({ ha_mode: 'rbr', shards: '1', nodes: '3', comps: '1', dbcfg: '1' }),
  },
  {
    name: 'update_cluster',
    jobType: 'update_cluster',
    part: 'updates',
    needs: ['create_cluster:updates'],
    before: (state) => ({
      jobType: 'update_cluster',
      paras: { cluster_id: clusterId(state), mysql_version: olderVersions.oldest },
    }),
    paras: (state) => ({ cluster_id: clusterId(state), mysql_version: olderVersions.older }),
  },
];
