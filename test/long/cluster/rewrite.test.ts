import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { RewritingCluster, tableRows } from '../../support/clusters/rewriting-cluster.ts';
import { askDoctor } from '../../support/healthy.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** ALTER TABLE rewrites a table while others write to it. `long/rewrites` has the cases with faults. */

vi.setConfig({ testTimeout: 120_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: RewritingCluster;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.91', machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2', dbcfg: '1', max_connections: '60' };
  const job = await installation.done('create_cluster', paras);
  cluster = new RewritingCluster(probe, Number(job.attachment?.['cluster_id']));
}, 240_000);
afterEach(async () => {
  await cluster.endSessions();
  await eventually(async () => expect(await cluster.leftovers()).toEqual([]));
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

it('loses no write of any compute node, and shows its progress there and in its job', async () => {
  await cluster.create('busy');
  await cluster.whileWriting('busy', async () => {
    const held =
      await cluster.hold(`ALTER TABLE busy ALTER code TYPE int USING code::int + gate(id), ALTER id TYPE bigint,
      ADD number serial UNIQUE, ADD twice bigint GENERATED ALWAYS AS (n * 2) STORED`);
    const job = await cluster.job();
    expect(await cluster.row('SELECT pid, table_name, online FROM kluster.table_changes')).toEqual({
      pid: held.pid,
      table_name: 'public.busy',
      online: true,
    });
    await eventually(async () =>
      expect((await installation.client.job(job)).steps[0]?.work).toMatchObject({ unit: 'rows' }),
    );
    await cluster.row('UPDATE busy SET n = n WHERE id IN (2, 4000)');
    await held.open();
    expect(await held.outcome).toBeNull();
    expect(await installation.ended(job)).toMatchObject({ job_type: 'change_table', status: 'done' });
  });
  expect(await cluster.row('SELECT count(*)::int AS n FROM busy WHERE twice <> n * 2')).toEqual({ n: 0 });
  expect(await cluster.row('SELECT * FROM kluster.table_changes')).toBeUndefined();
});

it('copies the table for a concurrent index that MySQL could only build with a lock', async () => {
  await cluster.create('indexed');
  const jobs = async (): Promise<number> =>
    (await installation.client.jobs()).jobs.filter(({ job_type: type }) => type === 'change_table').length;
  const [before, client] = [await jobs(), await cluster.session()];
  await cluster.whileWriting('indexed', async () => {
    await client.query("ALTER TABLE indexed ADD note text DEFAULT 'x'");
    await client.query('CREATE UNIQUE INDEX CONCURRENTLY one_code ON indexed (code) WHERE id > 0');
    await expect(
      client.query('INSERT INTO indexed SELECT 9999, code FROM indexed LIMIT 1'),
    ).rejects.toMatchObject({
      constraint: 'one_code',
    });
    await client.query('DROP INDEX CONCURRENTLY one_code');
    await expect(client.query('CREATE UNIQUE INDEX CONCURRENTLY ON indexed (note)')).rejects.toMatchObject({
      code: '23505',
    });
  });
  expect((await jobs()) - before).toBe(2);
  expect(await cluster.row("SELECT bool_and(note = 'x') AS kept FROM indexed")).toEqual({ kept: true });
});

it('copies a table before InnoDB runs out of row versions for it', async () => {
  await cluster.create('worn');
  const { primary } = (await probe.cluster(cluster.id)).shards[0] ?? expect.fail('there is no shard');
  const onShard = (sql: string) => probe.onStorage(primary, (session) => session.query(sql));
  await cluster.row('ALTER TABLE worn ADD a int');
  await onShard(
    `ALTER TABLE \`postgres_$$_public\`.worn SECONDARY_ENGINE_ATTRIBUTE = '{"row_versions": 254}'`,
  );
  await cluster.whileWriting('worn', () => cluster.row('ALTER TABLE worn DROP a'));
  const unused =
    "SELECT 1 FROM information_schema.INNODB_TABLES WHERE NAME LIKE '%/worn' AND TOTAL_ROW_VERSIONS = 0";
  expect(await onShard(unused)).toHaveLength(1);
});

it("fails with PostgreSQL's error for a row that is written meanwhile", async () => {
  await cluster.create('unfit');
  await cluster.row('CREATE UNIQUE INDEX unfit_code ON unfit (code)');
  for (const [code, error] of [
    ['x', { code: '22P02', message: 'invalid input syntax for type integer: "x"' }],
    ['02', { code: '23505', constraint: 'unfit_code', detail: 'Key (code)=(2) is duplicated.' }],
  ] as const) {
    await cluster.row("UPDATE unfit SET code = '1' WHERE id = 1");
    const held = await cluster.hold('ALTER TABLE unfit ALTER code TYPE int USING code::int + gate(id)');
    await cluster.row(`UPDATE unfit SET code = '${code}' WHERE id = 1`);
    await held.open();
    expect(await held.outcome).toMatchObject(error);
    expect(
      await cluster.row('SELECT count(*)::int AS n, min(code) FILTER (WHERE id = 1) AS code FROM unfit'),
    ).toEqual({
      n: tableRows,
      code,
    });
  }
});

it('is not seen by a snapshot from the time of the copy', async () => {
  await cluster.create('seen');
  const held = await cluster.hold('ALTER TABLE seen ALTER code TYPE int USING code::int + gate(id)');
  const reader = await cluster.session(1);
  await reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1');
  await held.open();
  expect(await held.outcome).toBeNull();
  await expect(reader.query('SELECT count(*) FROM seen')).rejects.toMatchObject({ code: '40001' });
});

it('ends when its job is cancelled', async () => {
  await cluster.create('cancelled');
  const held = await cluster.hold('ALTER TABLE cancelled ALTER code TYPE int USING code::int + gate(id)');
  const job = await cluster.job();
  await installation.client.cancel(job);
  expect(await held.outcome).toMatchObject({ code: '57014' });
  expect(await installation.ended(job)).toMatchObject({ status: 'failed' });
  expect(await cluster.row('SELECT code FROM cancelled WHERE id = 1')).toEqual({ code: '1' });
});

it('rebuilds indexes of an earlier version, and repairs what a program has written to the shard', async () => {
  const listed = async (): Promise<readonly string[]> => {
    const { findings, notices = [] } = await askDoctor(installation.client);
    return [...findings, ...notices].filter(({ where }) => where.endsWith('.aged')).map(({ what }) => what);
  };
  const [client, paras] = [await cluster.session(), { cluster_id: String(cluster.id) }];
  await cluster.create('aged');
  await probe.change(
    "INSERT INTO kluster_all_ddl_progress (cluster_id, comp_id, op_id, seen, extension_version) VALUES (?, 999, 0, NOW() - INTERVAL 1 DAY, '1.3')",
    [cluster.id],
  );
  await client.query('CREATE INDEX ON aged (md5(code))');
  expect(await listed()).toEqual(['index_earlier']);
  await probe.change('DELETE FROM kluster_all_ddl_progress WHERE comp_id = 999');
  await cluster.whileWriting('aged', () => installation.done('rebuild_indexes', paras));
  expect(await listed()).toEqual([]);

  await client.query(
    'CREATE UNIQUE INDEX ON aged (reverse(code)); CREATE INDEX ON aged USING gist (point(n, n))',
  );
  const { primary } = (await probe.cluster(cluster.id)).shards[0] ?? expect.fail('there is no shard');
  const onShard = (sql: string) => probe.onStorage(primary, (session) => session.query(sql));
  await onShard("UPDATE `postgres_$$_public`.aged SET code = 'direct' ORDER BY id LIMIT 1");
  expect(await listed()).toEqual(['index_unusable', 'index_differs', 'index_differs']);
  const { attachment } = await installation.done('check_indexes', { ...paras, repair: '1' });
  expect(attachment?.['differences']).toMatchObject([{ wrong: 1 }, { wrong: 1 }]);
  expect(await cluster.row("SELECT code FROM aged WHERE md5(code) = md5('direct')")).toEqual({
    code: 'direct',
  });

  await onShard("INSERT INTO `postgres_$$_public`.aged (id, code) VALUES (-1, 'direct')");
  await expect(installation.done('check_indexes', { ...paras, repair: '1' })).rejects.toThrow('the same key');
  expect(await listed()).toEqual(['index_unusable', 'index_differs']);
  await client.query('DROP TABLE aged');
});
