import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

let ground: PairGround;

beforeAll(async () => {
  ground = await PairGround.start('127.0.234');
  await ground.installation.restartManagerWith({ retention: { definitionDays: 4 / 86_400 } });
}, 240_000);
afterAll(() => ground?.close());

const verdicts = async (): Promise<readonly string[]> =>
  (await readFile(ground.installation.home.managerLog, 'utf8')).match(
    /.*DDL log (?:was|is not) compacted.*/g,
  ) ?? [];

it('keeps a definition in the log that one node has dropped, also after a new node has loaded its snapshot', async () => {
  const cluster = await ground.createCluster({ shards: '1' });
  const {
    name,
    comps: [comp = expect.fail()],
  } = await ground.probe.cluster(cluster);
  await ground.sql(cluster, 'CREATE VIEW precious AS SELECT 1 AS n');
  await ground.probe.onCompute(
    comp,
    async (session) => {
      await session.query("SET application_name = 'psql'; SET kluster.local_ddl = on");
      await session.query('DROP VIEW public.precious');
    },
    'compute_superuser',
  );
  await ground.sql(cluster, 'CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(80));
  await expect.poll(verdicts, patience).toEqual([expect.stringContaining('kluster.local_ddl')]);
  await ground.done('add_comps', { cluster_id: cluster, comps: 1 });
  await ground.sql(cluster, 'CREATE VIEW later AS SELECT');
  await expect.poll(async () => (await verdicts()).length, patience).toBeGreaterThan(1);
  expect(
    await ground.probe.rows(`SELECT id FROM ${definitionLogTable(name)} WHERE sql_src LIKE '%precious%'`),
    (await verdicts()).at(-1),
  ).not.toEqual([]);

  // The manual's way to accept the change.
  for (const node of (await ground.probe.cluster(cluster)).comps)
    await ground.probe.onCompute(
      node,
      (session) => session.query("DELETE FROM kluster.ddl_progress WHERE scope = 'local'"),
      'compute_superuser',
    );
  await ground.sql(cluster, 'CREATE VIEW accepted AS SELECT');
  await expect.poll(async () => (await verdicts()).at(-1), patience).toContain('DDL log was compacted');
}, 400_000);
