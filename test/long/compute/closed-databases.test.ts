import { readFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { storagePath } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

const texts = Array.from({ length: 300 }, (_, at) => `c${String(at)} text DEFAULT 'text ${String(at)}'`);
const tables = `
  CREATE TABLE kind (id int PRIMARY KEY) WITH (shard = all); INSERT INTO kind VALUES (1);
  CREATE TABLE frame (id serial PRIMARY KEY, f float8, ${texts.join(', ')}, n numeric(9,2), d date);
  INSERT INTO frame (f, n, d) VALUES ('-Infinity', 'NaN', 'infinity')`;
const content = "SELECT concat_ws(' ', id, f, c299, n, d) AS line FROM frame JOIN kind USING (id)";

test('closed templates get new shards and compute nodes, move, and are copied on replicas too', async () => {
  const ground = await PairGround.start('127.0.120');
  onTestFinished(() => ground.close());
  await ground.installation.restartManagerWith({ retention: { definitionDays: 4 / 86_400 } });
  const id = await ground.createCluster({ shards: '1', nodes: '3', ha_mode: 'rbr' });
  const job = (type: string, paras: object) => ground.done(type, { cluster_id: id, ...paras });
  const run = async (database: string, text: string, comp = 0) =>
    withPostgres({ ...(await ground.address(id, comp)), database }, AbortSignal.timeout(60_000), (session) =>
      session.query(text),
    );

  await run('postgres', 'CREATE DATABASE mould');
  await run('mould', tables);
  const superuser = {
    ...(await ground.address(id)),
    ...(await ground.probe.account(id, 'compute_superuser')),
  };
  await withPostgres({ ...superuser, database: 'template1' }, AbortSignal.timeout(60_000), (session) =>
    session.query('GRANT CREATE ON SCHEMA public TO PUBLIC'),
  );
  await run('template1', 'CREATE TABLE public.common (id int PRIMARY KEY); INSERT INTO common VALUES (7)');
  await run('postgres', 'ALTER DATABASE mould IS_TEMPLATE true ALLOW_CONNECTIONS false');
  await ground.done('create_backup_storage', {
    name: 'local',
    stype: 'LOCAL',
    path: await storagePath(),
  });
  await job('logical_backup', { db_table: 'mould.public.frame' });
  await job('add_shards', { shards: '1', nodes: '3' });
  const [first, second] = (await ground.probe.cluster(id)).shards;
  await job('expand_cluster', {
    src_shard_id: first?.id,
    dst_shard_id: second?.id,
    table_list: 'mould.public.frame,template1.public.common',
  });
  await job('delete_shard', { shard_id: first?.id, drop_old_tables: 1 });

  await run('postgres', 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(80));
  await expect
    .poll(
      async () =>
        (await readFile(ground.installation.home.managerLog, 'utf8')).match(/DDL log .*compacted.*/g)?.at(-1),
      patience,
    )
    .toContain('was compacted');
  await job('add_comps', { comps: 1 });
  // This session has the manager's application_name, but not its role.
  for (const comp of [0, 1])
    await expect(run('mould', content, comp)).rejects.toThrow('not currently accepting connections');

  await run('postgres', 'CREATE DATABASE casting TEMPLATE mould', 1);
  await run('postgres', 'CREATE DATABASE usual', 1);
  const primary = second?.primary ?? expect.fail();
  await job('manual_switch', {
    shard_id: second?.id,
    master_hostaddr: `${primary.hostaddr}_${String(primary.port)}`,
  });
  expect(await run('casting', content)).toEqual([{ line: '1 -Infinity text 299 NaN infinity' }]);
  expect(await run('usual', 'TABLE common')).toEqual([{ id: 7 }]);
}, 600_000);
