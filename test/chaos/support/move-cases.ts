import type { JsonObject } from '../../../src/base/core/json.ts';
import { clusterId, clusterOf, shardId, shardOf, type MissionCase, type SweepState } from './mission-case.ts';

/** Checks that the moved table has all its rows, and drops it. */
export const dropMoved = [
  `DO $$ BEGIN
     IF to_regclass('moving') IS NOT NULL THEN
       IF (SELECT count(*) FROM moving) <> 500 THEN RAISE EXCEPTION 'rows are missing'; END IF;
     END IF;
   END $$`,
  'DROP TABLE IF EXISTS moving',
];

/** Creates a table on the first shard. `value`: of a row. */
const defineWith = (value: string): readonly string[] => [
  ...dropMoved,
  "SELECT set_config('kluster.default_shard', (SELECT min(id)::text FROM kluster.shards()), false)",
  'CREATE TABLE moving (id int PRIMARY KEY, v text)',
  `INSERT INTO moving SELECT i, ${value} FROM generate_series(1, 500) i`,
];
const define = defineWith("'v' || i");

const toLast = (state: SweepState): JsonObject => ({
  cluster_id: clusterId(state),
  src_shard_id: shardId(state),
  dst_shard_id: String(shardOf(state, 'last').shard_id),
  table_list: 'postgres.public.moving',
  drop_old_table: '1',
});

/** The new shard is deleted afterwards. A job that fails after the switch leaves it too. */
function splitCase(): Omit<MissionCase, 'part'> {
  // For each installation, because several sweeps can run at once.
  const shardsBefore = new WeakMap<SweepState['machines'], number>();
  return {
    name: 'split_shard',
    jobType: 'split_shard',
    needs: ['create_cluster'],
    statements: { before: define, after: dropMoved },
    before(state) {
      shardsBefore.set(state.machines, clusterOf(state).shards.length);
      return null;
    },
    paras: (state) => ({
      cluster_id: clusterId(state),
      shard_id: shardId(state),
      table_list: 'postgres.public.moving',
      reverse_window: '0',
    }),
    after(state) {
      if (clusterOf(state).shards.length <= (shardsBefore.get(state.machines) ?? 0)) return null;
      const { shard_id: id } = shardOf(state, 'last');
      return { jobType: 'delete_shard', paras: { cluster_id: clusterId(state), shard_id: String(id) } };
    },
  };
}

/** Jobs that move tables between two shards. */
export const moveCases: readonly Omit<MissionCase, 'part'>[] = [
  {
    name: 'expand_cluster',
    jobType: 'expand_cluster',
    needs: ['add_shards'],
    statements: { before: define },
    paras: toLast,
  },
  {
    // So large that files are copied, and not rows.
    name: 'expand_cluster_files',
    jobType: 'expand_cluster',
    needs: ['add_shards'],
    statements: { before: defineWith('repeat(md5(i::text), 640)') },
    paras: toLast,
  },
  {
    name: 'move_back',
    jobType: 'move_back',
    needs: ['add_shards'],
    statements: { before: define },
    before: (state) => ({ jobType: 'expand_cluster', paras: toLast(state) }),
    paras: (state) => ({
      cluster_id: clusterId(state),
      move_id: String(state.lastDone('expand_cluster')),
      reverse_window: '0',
    }),
  },
  {
    name: 'rebalance',
    jobType: 'rebalance',
    needs: ['add_shards'],
    statements: { before: define },
    before: (state) => ({
      jobType: 'expand_cluster',
      paras: { ...toLast(state), reverse_window: '0' },
    }),
    paras: (state) => ({
      cluster_id: clusterId(state),
      empty_shard_id: String(shardOf(state, 'last').shard_id),
      reverse_window: '0',
    }),
  },
  splitCase(),
];
