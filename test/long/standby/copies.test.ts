import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StorageNode } from '../../../src/base/core/model.ts';
import { withMysql } from '../../../src/base/engines/mysql/session/connection.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';
import { parseTime } from '../../../src/base/core/parameters/time.ts';

const timeout = 400_000;
const sums = `SELECT (SELECT sum(v)::text FROM a) AS a, (SELECT sum(v)::text FROM b) AS b,
  (SELECT sum(v)::text FROM c) AS c, (SELECT sum(v)::text FROM everywhere) AS everywhere`;
const change =
  'BEGIN; UPDATE a SET v = v + 1; UPDATE b SET v = v + 2; UPDATE c SET v = v + 3; UPDATE everywhere SET v = v + 4; COMMIT';

let ground: PairGround;
let backups: string;

beforeAll(async () => {
  backups = join(await ownDirectory(), 'backups');
  ground = await PairGround.start('127.0.171');
}, timeout);

afterAll(() => ground.close(), timeout);

const shardsOf = async (cluster: number) => (await ground.probe.cluster(cluster)).shards;
const firstShard = async (cluster: number) =>
  (await shardsOf(cluster))[0] ?? expect.fail('there is no shard');
const onNode = (node: StorageNode, ...texts: readonly string[]) =>
  ground.probe.onStorage(node, async (session) => {
    for (const text of texts.slice(0, -1)) await session.query(text);
    return session.query(texts.at(-1) ?? '');
  });

async function fill(cluster: number): Promise<void> {
  const ids = (await shardsOf(cluster)).map(({ id }) => String(id));
  const places = { a: ids[0], b: ids.at(-1), c: ids[0], everywhere: 'all' };
  for (const [name, shard = ''] of Object.entries(places))
    await ground.sql(
      cluster,
      `CREATE TABLE ${name} (id int PRIMARY KEY, v bigint) WITH (shard = ${shard})`,
      `INSERT INTO ${name} SELECT i, i FROM generate_series(1, 50) i`,
    );
}

async function expectFollowing(primary: number, standby: number): Promise<void> {
  await eventually(() => ground.sql(primary, change));
  await ground.expectSame(primary, standby, sums);
}

/** The attachments of the jobs that have copied shards to this cluster, oldest first, when all have ended. */
function copyJobs(cluster: number) {
  return eventually(async () => {
    const { client } = ground.installation;
    const { jobs } = await client.jobs({ job_type: 'copy_standby_shards', cluster });
    const own = await Promise.all(jobs.toReversed().map(({ job_id: id }) => client.job(id)));
    expect(own.map(({ phase }) => phase)).toEqual(own.map(() => 'ended'));
    return own.map(({ attachment, error }) => error?.message ?? attachment);
  }, patience.timeout);
}

async function expectNoLeftCopy(): Promise<void> {
  for (const { dataDirectory } of ground.installation.machines) {
    const files = await readdir(dataDirectory, { recursive: true });
    expect(files.filter((file) => file.includes('received'))).toEqual([]);
  }
}

async function end(primary: number, standby: number): Promise<void> {
  await ground.done('delete_rcr', { cluster_id: standby });
  const left = await onNode(
    (await firstShard(primary)).primary,
    "SELECT user FROM mysql.user WHERE user = 'kluster_standby'",
  );
  expect(left).toEqual([]);
  await Promise.all(
    [primary, standby].map((cluster) => ground.done('delete_cluster', { cluster_id: cluster })),
  );
}

describe('without replicas', () => {
  let primary: number;
  let standby: number;

  beforeAll(async () => {
    ({ primary, standby } = await ground.createClusters());
    await fill(primary);
    const source = (await firstShard(primary)).primary;
    await onNode(
      source,
      'CREATE DATABASE direct',
      'CREATE TABLE direct.t (id int PRIMARY KEY)',
      'CREATE USER klusterer',
    );
    const branches = ["'kept'", "'dropped'", "'other', 'form', 7"];
    for (const [index, xid] of branches.entries())
      await onNode(
        source,
        `XA START ${xid}`,
        `INSERT INTO direct.t VALUES (${String(index)})`,
        `XA END ${xid}`,
        `XA PREPARE ${xid}`,
      );
    const job = await ground.installation.submit('create_rcr', {
      cluster_id: standby,
      master_info: { cluster_id: primary },
    });
    const isOpened = (work: unknown): boolean => JSON.stringify(work ?? '').includes('prepared transactions');
    const isWaiting = ({ steps }: { steps: readonly { path: string; work?: unknown }[] }): boolean =>
      steps.some(({ path, work }) => path.endsWith('fetch/shard_1') && isOpened(work));
    await ground.installation.when(job, 'waiting for decisions', isWaiting, patience.timeout);
    await onNode(source, "XA ROLLBACK 'dropped'", "XA COMMIT 'kept'", "XA COMMIT 'other', 'form', 7");
    expect((await ground.installation.ended(job, timeout)).error).toBeNull();
  }, timeout);

  afterAll(() => end(primary, standby), timeout);

  test('prepared transactions in a clone end as they have ended on the primary', { timeout }, async () => {
    const copy = (await firstShard(standby)).primary;
    await expectFollowing(primary, standby);
    expect(await onNode(copy, 'SELECT id FROM direct.t ORDER BY id')).toEqual([{ id: 0 }, { id: 2 }]);
    await expectNoLeftCopy();
  });

  test(
    'a copy has the accounts of applications, and none of the primary cluster’s services',
    { timeout },
    async () => {
      const copy = (await firstShard(standby)).primary;
      const { hostaddr, port } = copy;
      expect(await onNode(copy, "SELECT user FROM mysql.user WHERE user = 'klusterer'")).toHaveLength(1);
      const address = { hostaddr, port, ...(await ground.probe.account(primary, 'management')) };
      await expect(withMysql(address, AbortSignal.timeout(timeout), () => Promise.resolve())).rejects.toThrow(
        /Access denied/,
      );
    },
  );

  test('the standby follows a split, an added shard and a deleted one', { timeout }, async () => {
    const { id } = await firstShard(primary);
    const split = await ground.run('split_shard', {
      cluster_id: primary,
      shard_id: id,
      table_list: ['postgres.public.c'],
    });
    expect([split.error, split.notes.filter((note) => note.includes('standby'))]).toEqual([null, []]);
    await expectFollowing(primary, standby);
    await ground.done('add_shards', { cluster_id: primary, shards: 1, nodes: 1 });
    const added = (await shardsOf(primary)).at(-1)?.id ?? 0;
    await ground.sql(primary, `CREATE TABLE d WITH (shard = ${String(added)}) AS SELECT 5 AS v`);
    await ground.expectSame(primary, standby, 'SELECT v FROM d');
    await ground.sql(primary, 'DROP TABLE d');
    await ground.done('delete_shard', { cluster_id: primary, shard_id: added });
    await expect.poll(async () => (await shardsOf(standby)).length, patience).toBe(3);
    await expectFollowing(primary, standby);
    expect(await copyJobs(standby)).toMatchObject([
      { added: ['shard_3'], copied: [] },
      { added: ['shard_4'], copied: [] },
      { deleted: ['shard_4'], copied: [] },
    ]);
  });

  test('a shard whose logs are lost is copied again, and its backups go on', { timeout }, async () => {
    const { installation } = ground;
    await ground.done('create_backup_storage', {
      name: 'copies',
      stype: 'LOCAL',
      path: backups,
    });
    await ground.done('manual_backup_cluster', { cluster_id: standby });
    const shard = await firstShard(standby);
    const variable = {
      hostaddr: shard.primary.hostaddr,
      port: shard.primary.port,
      variable: 'max_heap_table_size',
      value: '33554432',
    };
    await installation.client.submit({ job_type: 'set_variable', paras: variable });
    await expectFollowing(primary, standby);
    const before = (await copyJobs(standby)).length;
    const { hostaddr, primary: source } = { ...shard.primary, ...(await firstShard(primary)) };
    await installation.killAgent(hostaddr);
    await ground.sql(primary, change);
    await onNode(source, 'FLUSH BINARY LOGS');
    await eventually(async () => {
      const [newest] = await onNode(source, 'SHOW BINARY LOG STATUS');
      expect(
        await onNode(source, `PURGE BINARY LOGS TO '${String(newest?.['File'])}'`, 'SHOW BINARY LOGS'),
      ).toHaveLength(1);
    });
    await installation.startAgent(hostaddr);
    await expectFollowing(primary, standby);
    expect((await copyJobs(standby)).slice(before)).toMatchObject([{ copied: ['shard_1'] }]);
    expect(await onNode(shard.primary, 'SELECT @@max_heap_table_size AS v')).toEqual([{ v: 33_554_432 }]);

    const [withGap, target] = [
      await timeAfterCommits(),
      await ground.createCluster({ shards: (await shardsOf(standby)).length }),
    ];
    const restore = (time: string) =>
      ground.run('cluster_restore', { src_cluster_id: standby, dst_cluster_id: target, restore_time: time });
    expect((await restore(withGap)).error?.kind).toBe('restore_time_unreachable');
    await ground.done('manual_backup_cluster', { cluster_id: standby });
    await expectFollowing(primary, standby);
    expect((await restore(await timeAfterCommits())).error).toBeNull();
    expect(await ground.sql(target, sums)).toEqual(await ground.sql(primary, sums));
    await ground.done('delete_cluster', { cluster_id: target });
  });

  test('the restore of a standby names the moment of the primary that it has', { timeout }, async () => {
    const target = await ground.createCluster({ shards: (await shardsOf(standby)).length });
    const earliest = await timeAfterCommits();
    await expectFollowing(primary, standby);
    const applied = await ground.sql(primary, sums);
    await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'stop_rcr' });
    const latest = await timeAfterCommits();
    await ground.sql(primary, change);
    const paras = { src_cluster_id: standby, dst_cluster_id: target, restore_time: await timeAfterCommits() };
    const whole = await ground.run('cluster_restore', paras);
    expect(await ground.sql(target, sums)).toEqual(applied);
    const [, moment = ''] = /primary cluster at ([\d :.-]+)\. /.exec(whole.notes.join()) ?? [];
    expect(parseTime(moment)).toBeGreaterThan(parseTime(earliest) ?? Infinity);
    expect(parseTime(moment)).toBeLessThan(parseTime(latest) ?? 0);
    expect(whole.attachment).toMatchObject({ memo_info: { primary_time: moment } });
    const table = await ground.run('logical_restore', {
      ...paras,
      db_table: 'postgres_$$_public.a',
      new_db_table: 'postgres_$$_rescued.a',
    });
    expect([whole.error, table.error]).toEqual([null, null]);
    expect(table.notes.join()).toContain(`primary cluster at ${moment}`);
    await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'start_rcr' });
    await ground.done('delete_cluster', { cluster_id: target });
  });

  test('a copy survives the death of the manager at every point', { timeout }, async () => {
    const faults = { mode: 'kill-everywhere', file: join(await scratchDirectory(), 'points') };
    const paras = { cluster_id: standby, shard_id: (await firstShard(standby)).id };
    const { job, kills } = await ground.installation.survive('copy_standby_shards', paras, faults);
    expect(job.error).toBeNull();
    expect(kills).toBeGreaterThan(20);
    await expectFollowing(primary, standby);
    await expectNoLeftCopy();
  });

  test('a copy survives the death of the agent in each of its operations', { timeout }, async () => {
    const { installation } = ground;
    const shard = await firstShard(standby);
    const job = await installation.submit('copy_standby_shards', { cluster_id: standby, shard_id: shard.id });
    for (const step of ['fetch/shard_1', 'shard_1/adopt']) {
      const runs = ({ path, state }: { path: string; state: string }): boolean =>
        path.endsWith(step) && state === 'running';
      await installation.when(job, step, ({ steps }) => steps.some(runs), patience.timeout);
      await new Promise((resolve) => setTimeout(resolve, 400));
      await installation.killAgent(shard.primary.hostaddr);
      await installation.startAgent(shard.primary.hostaddr);
    }
    expect((await installation.ended(job, timeout)).error).toBeNull();
    await expectFollowing(primary, standby);
    await expectNoLeftCopy();
  });

  test('a copy that fails before it replaces the data changes nothing', { timeout }, async () => {
    const { installation } = ground;
    const before = (await ground.side(standby))?.shards;
    await installation.killManager();
    const mode = 'fail:copy_standby_shards:copy_standby_shards/claim:after-run';
    await installation.startManager({ mode, file: join(await scratchDirectory(), 'points') });
    const job = await ground.run('copy_standby_shards', {
      cluster_id: standby,
      shard_id: (await firstShard(standby)).id,
    });
    expect(job.error?.message).toContain('fault injected');
    await installation.killManager();
    await installation.startManager();
    expect((await ground.side(standby))?.shards).toEqual(before);
    await expectFollowing(primary, standby);
    await expectNoLeftCopy();
  });

  test('only a shard of a standby can be copied again', { timeout }, async () => {
    const shard = (await firstShard(primary)).id;
    const submit = (cluster: number) =>
      ground.installation.submit('copy_standby_shards', { cluster_id: cluster, shard_id: shard });
    await expect(submit(primary)).rejects.toThrow(/is the primary cluster/);
    await expect(submit(standby)).rejects.toThrow(/must be a shard of cluster/);
  });
});

test.for([
  ['rbr', 'mgr'],
  ['mgr', 'rbr'],
] as const)('all nodes get the copy, from %s to %s', { timeout }, async ([from, to]) => {
  const create = (mode: string): Promise<number> =>
    ground.createCluster({ ha_mode: mode, shards: '1', nodes: '3' });
  const [primary, standby] = await Promise.all([create(from), create(to)]);
  // MySQL clones only between servers that agree in it.
  for (const [cluster, value] of [
    [primary, 'utf8mb4_general_ci'],
    [standby, 'latin1_bin'],
  ] as const)
    await ground.done('set_cluster_variable', {
      cluster_id: cluster,
      machine_type: 'storage',
      variable: 'collation_server',
      value,
    });
  await fill(primary);
  // The copy waits for the end of this transaction, and a switchover does not wait for the copy.
  const source = (await firstShard(primary)).primary;
  await onNode(source, 'CREATE DATABASE direct', 'CREATE TABLE direct.t (id int PRIMARY KEY)');
  await onNode(source, "XA START 'x'", 'INSERT INTO direct.t VALUES (1)', "XA END 'x'", "XA PREPARE 'x'");
  const job = await ground.installation.submit('create_rcr', {
    cluster_id: standby,
    master_info: { cluster_id: primary },
  });
  await ground.installation.when(
    job,
    'fetching',
    ({ steps }) =>
      steps.some(({ path, work }) => path.endsWith('fetch/shard_1') && work !== undefined && work !== null),
    timeout,
  );
  const { id, primary: old } = await firstShard(standby);
  await ground.done('manual_switch', {
    cluster_id: standby,
    shard_id: id,
    master_hostaddr: `${old.hostaddr}_${String(old.port)}`,
  });
  await onNode(source, "XA COMMIT 'x'");
  const { error, notes } = await ground.installation.ended(job, timeout);
  expect(error).toBeNull();
  expect(notes.join()).toContain('has another primary');
  await expectNoLeftCopy();
  await expectFollowing(primary, standby);
  await ground.done('copy_standby_shards', { cluster_id: standby, shard_id: (await firstShard(standby)).id });
  await expectFollowing(primary, standby);
  const digest = 'CHECKSUM TABLE `postgres_$$_public`.a';
  const expected = await onNode((await firstShard(primary)).primary, digest);
  for (const replica of (await firstShard(standby)).replicas)
    await expect.poll(() => onNode(replica, digest), patience).toEqual(expected);
  await end(primary, standby);
});
