import { clusterId, clusterOf, type ModelCase, type SweepState } from './mission-case.ts';

const table = 'kept';

/** Objects created for a restore and deleted after it. */
const target = {
  before: (state: SweepState) =>
    state.other === null
      ? {
          jobType: 'create_cluster',
          paras: {
            ha_mode: 'no_rep',
            shards: String(clusterOf(state).shards.length),
            nodes: '1',
            comps: '1',
            dbcfg: '1',
          },
        }
      : null,
  after: ({ other }: SweepState) =>
    other === null ? null : { jobType: 'delete_cluster', paras: { cluster_id: String(other.cluster_id) } },
};

export const restoreCases: readonly ModelCase[] = [
  {
    name: 'cluster_restore',
    jobType: 'cluster_restore',
    needs: ['manual_backup_cluster'],
    ...target,
    paras: (state) => ({
      src_cluster_id: clusterId(state),
      dst_cluster_id: String(state.other?.cluster_id),
      restore_time: new Date().toISOString(),
    }),
  },
  {
    name: 'clone_cluster',
    jobType: 'clone_cluster',
    needs: ['manual_backup_cluster'],
    after: target.after,
    paras: (state) => ({ cluster_id: clusterId(state), nick_name: 'clone', ha_mode: 'no_rep', comps: '1' }),
  },
  {
    name: 'backup_cluster',
    jobType: 'backup_cluster',
    needs: ['manual_backup_cluster'],
    paras: (state) => ({ backup_cluster_name: clusterOf(state).cluster_name }),
  },
  {
    name: 'restore_new_cluster',
    jobType: 'restore_new_cluster',
    needs: ['manual_backup_cluster'],
    after: target.after,
    paras: (state) => ({
      backup_cluster_name: clusterOf(state).cluster_name,
      timestamp: new Date().toISOString(),
      ha_mode: 'no_rep',
    }),
  },
  {
    name: 'logical_restore',
    jobType: 'logical_restore',
    needs: ['manual_backup_cluster'],
    statements: {
      before: [
        `CREATE TABLE IF NOT EXISTS ${table} (id int PRIMARY KEY)`,
        `INSERT INTO ${table} VALUES (1) ON CONFLICT DO NOTHING`,
      ],
      after: ['DROP SCHEMA IF EXISTS rescued CASCADE', `DROP TABLE IF EXISTS ${table}`],
    },
    paras: (state) => ({
      src_cluster_id: clusterId(state),
      dst_cluster_id: clusterId(state),
      restore: [
        {
          db_table: `postgres_$$_public.${table}`,
          new_db_table: `postgres_$$_rescued.${table}`,
          restore_time: new Date().toISOString(),
        },
      ],
    }),
  },
];
