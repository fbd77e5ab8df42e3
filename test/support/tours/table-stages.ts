import { expect } from 'vitest';
import { answerText } from './record-stages.ts';
import { one, patiently, type Stage, type Tour } from './tour.ts';

async function expectPayersOn(tour: Tour, shard: number): Promise<void> {
  const rows = await tour.sql(
    "SELECT unnest(ftoptions) AS option FROM pg_foreign_table WHERE ftrelid = 'payers'::regclass",
  );
  expect(rows).toContainEqual({ option: `shard=${shard}` });
}

const payers = 'postgres.public.payers';

/** They move and rewrite the tables of the writers. */
export const tableStages: readonly Stage[] = [
  {
    name: 'a table moves to a new shard and back, and the shard is deleted',
    jobTypes: [
      'add_shards',
      'get_expand_table_list',
      'expand_cluster',
      'pause_move',
      'resume_move',
      'set_cutover',
      'move_back',
      'delete_shard',
    ],
    async run(tour) {
      const variable = 'net_retry_count';
      await tour.change('set_cluster_variable', { machine_type: 'storage', variable, value: '137' });
      await tour.change('add_shards', { shards: '1', nodes: '1' });
      const { hostaddr, port } = (await tour.shard(2)).primary;
      expect(await answerText(tour, 'get_variable', { hostaddr, port, variable })).toContain('"137"');
      const [from, to] = [(await tour.shard(0)).id, (await tour.shard(2)).id];
      const cluster = { cluster_id: tour.id };
      expect(
        await answerText(tour, 'get_expand_table_list', { ...cluster, shard_id: from, policy: 'top_size' }),
      ).toContain('payers');
      const id = await tour.submit('expand_cluster', {
        ...cluster,
        src_shard_id: from,
        dst_shard_id: to,
        table_list: payers,
        cutover: 'manual',
      });
      await expect.poll(async () => (await tour.client.job(id)).notes.join(), patiently).toContain('cutover');
      await tour.ask('pause_move', { ...cluster, move_id: id });
      await tour.ask('set_cutover', { ...cluster, move_id: id, cutover: 'automatic' });
      await expect.poll(async () => (await tour.client.job(id)).notes.at(-1), patiently).toContain('paused');
      await expectPayersOn(tour, from);
      await tour.ask('resume_move', { ...cluster, move_id: id });
      await tour.succeeded(id);
      await expectPayersOn(tour, to);
      await tour.change('move_back', { move_id: id, reverse_window: '0' });
      await expectPayersOn(tour, from);
      await tour.change('delete_shard', { shard_id: to, drop_old_tables: '1' });
      expect((await tour.cluster()).shards).toHaveLength(2);
    },
  },
  {
    name: 'a shard is split, and a rebalance empties the new one',
    jobTypes: ['split_shard', 'rebalance'],
    async run(tour) {
      const { id: from } = await tour.shard(0);
      await tour.change('split_shard', { shard_id: from, table_list: payers, reverse_window: '0' });
      const { id: to } = await tour.shard(2);
      await expectPayersOn(tour, to);
      await tour.change('rebalance', { empty_shard_id: to, reverse_window: '0' });
      await expectPayersOn(tour, from);
      await tour.change('delete_shard', { shard_id: to, drop_old_tables: '1' });
    },
  },
  {
    name: 'a table is rewritten, and its indexes are rebuilt and checked',
    jobTypes: ['change_table', 'rebuild_indexes', 'check_indexes'],
    async run(tour) {
      await tour.sql(
        'INSERT INTO payees SELECT generate_series(1001, 6000), 0',
        'ALTER TABLE payees ADD number serial, ALTER money TYPE bigint USING money + 0',
        'CREATE INDEX ON payees (md5(money::text))',
      );
      await tour.succeeded(one((await tour.client.jobs({ job_type: 'change_table' })).jobs[0]).job_id);
      await tour.change('rebuild_indexes', { table_list: 'postgres.public.payees' });
      await tour.change('check_indexes');
      expect(
        await tour.sql("SELECT (missing + wrong)::int AS faults FROM kluster.check_indexes('payees')"),
      ).toEqual([{ faults: 0 }]);
    },
  },
  {
    name: 'a table is repartitioned, and the former one is dropped',
    jobTypes: ['repartition_tables', 'del_table_partition_source_table'],
    async run(tour) {
      await tour.sql(
        'CREATE TABLE parted (id int PRIMARY KEY, money int NOT NULL) PARTITION BY RANGE (id)',
        'CREATE TABLE parted_low PARTITION OF parted FOR VALUES FROM (0) TO (10)',
        'CREATE TABLE parted_high PARTITION OF parted DEFAULT',
      );
      const job = await tour.done('repartition_tables', {
        src_cluster_id: tour.id,
        dst_cluster_id: tour.id,
        repartition_tables: 'postgres_$$_public.payers=>postgres_$$_public.parted',
      });
      await tour.change('del_table_partition_source_table', { table_partition_id: job.job_id });
      await tour.sql('ALTER TABLE parted RENAME TO payers');
    },
  },
];
