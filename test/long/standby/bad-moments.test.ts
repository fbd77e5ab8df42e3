import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { expectHealthy, isIdle } from '../../support/healthy.ts';
import { cancel } from '../../support/lifetime/jobs.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** Switches and promotions that meet the work of other jobs. The cases build on each other. */

const timeout = 400_000;

let ground: PairGround;
let east: number;
let west: number;

const nameOf = async (cluster: number): Promise<string> => (await ground.probe.cluster(cluster)).name;
const shardIds = async (cluster: number) => (await ground.probe.cluster(cluster)).shards.map(({ id }) => id);
const switchFrom = (cluster: number) =>
  eventually(
    () => ground.done('manualsw_rcr', { cluster_id: cluster, allow_sw_delay: '30' }),
    patience.timeout,
  );

async function asSuperuser(cluster: number, text: string) {
  const [comp = expect.fail('there is no compute node')] = (await ground.probe.cluster(cluster)).comps;
  return ground.probe.onCompute(comp, (session) => session.query(text), 'compute_superuser');
}

/** Leaves what a job leaves that fails for good at this point, which would take minutes of retries. */
async function giveUpAt(point: string, jobType: string, paras: JsonObject): Promise<void> {
  const { installation, probe } = ground;
  await installation.killManager();
  await installation.startManager({ mode: `kill:${point}`, file: join(await scratchDirectory(), 'points') });
  const id = await installation.submit(jobType, paras);
  await installation.managerEnded();
  await probe.change("UPDATE kluster_jobs SET phase = 'ended' WHERE job_id = ?", [id]);
  await probe.change("UPDATE cluster_general_job_log SET status = 'failed' WHERE id = ?", [id]);
  await probe.change('DELETE FROM kluster_job_locks WHERE job_id = ?', [id]);
  await installation.startManager();
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.226');
  ({ primary: east, standby: west } = await ground.createClusters({ shards: '1' }));
  await ground.sql(
    east,
    'CREATE TABLE everywhere (id int PRIMARY KEY) WITH (shard = all)',
    'CREATE TABLE orders (id bigserial PRIMARY KEY)',
    'CREATE TABLE orders_new (id bigint PRIMARY KEY)',
    'INSERT INTO orders SELECT FROM generate_series(1, 100)',
  );
  await ground.pair(east, west);
}, timeout);
afterAll(() => ground?.close(), timeout);

describe('a pair', { timeout }, () => {
  it('writes to mirrored tables after one cluster has added a shard, and the other one has deleted it', async () => {
    await ground.done('add_shards', { cluster_id: east, shards: 1, nodes: 1 });
    await switchFrom(east);
    await ground.done('delete_shard', { cluster_id: west, shard_id: (await shardIds(west)).at(-1) ?? 0 });
    await expect.poll(() => shardIds(east), patience).toHaveLength(1);
    await switchFrom(west);
    await ground.sql(east, 'INSERT INTO everywhere VALUES (1)');
    await ground.expectSame(east, west, 'TABLE everywhere');
  });

  it('has the old tables open after a restore or a promotion to a moment within repartition_tables', async () => {
    const { installation, probe } = ground;
    const path = await storagePath();
    await ground.done('create_backup_storage', { name: 'moments', stype: 'LOCAL', path });
    await ground.done('manual_backup_cluster', { cluster_id: east });
    await ground.done('modify_rcr', { cluster_id: west, work_mode: 'modify_sync_delay', sync_delay: '1h' });
    const [{ primary } = expect.fail('there is no shard')] = (await probe.cluster(east)).shards;
    const id = await probe.onStorage(primary, async (session) => {
      await session.query('LOCK TABLES `postgres_$$_public`.orders READ');
      const submitted = await installation.submit('repartition_tables', {
        src_cluster_id: east,
        dst_cluster_id: east,
        repartition_tables: 'postgres.public.orders=>postgres.public.orders_new',
      });
      await installation.when(submitted, 'begun', ({ phase }) => phase === 'forward');
      await expect(installation.submit('manualsw_rcr', { cluster_id: east })).rejects.toThrow(
        /when its job \d+ \(repartition_tables\) has ended/u,
      );
      return submitted;
    });
    const { error, steps } = await installation.ended(id);
    expect(error).toBeNull();
    const write = 'INSERT INTO orders DEFAULT VALUES';
    await expect(ground.sql(east, write)).rejects.toMatchObject({ sqlState: '55000' });
    const [closed, ended] = ['close_source', 'record_source'].map(
      (key) => steps.find((step) => step.path.endsWith(key))?.ended_at ?? expect.fail(`no step ${key}`),
    );

    for (const [time, outcome] of [
      [closed, 'open'],
      [ended, 'this table is closed'],
    ] as const) {
      const target = await ground.createCluster({ shards: '1' });
      await ground.done('cluster_restore', {
        src_cluster_id: east,
        dst_cluster_id: target,
        restore_time: time ?? '',
      });
      expect(await ground.sql(target, write).then(() => 'open', String)).toContain(outcome);
      await ground.done('delete_cluster', { cluster_id: target });
    }
    await ground.done('promote_rcr', { cluster_id: west, confirm: await nameOf(west), until: closed ?? '' });
    await ground.sql(west, write);
    await ground.done('return_rcr', { cluster_id: east });
    await ground.done('modify_rcr', { cluster_id: east, work_mode: 'modify_sync_delay', sync_delay: '0' });
    await ground.expectSame(west, east, 'SELECT count(*) FROM orders');
  });

  it('lets a deposed primary return only when its repartition_tables has ended, whose undo empties tables', async () => {
    const { installation, probe } = ground;
    await ground.sql(
      west,
      'CREATE TABLE items (id int PRIMARY KEY)',
      'CREATE TABLE items_new (id int PRIMARY KEY)',
    );
    const [{ primary } = expect.fail('there is no shard')] = (await probe.cluster(west)).shards;
    const id = await probe.onStorage(primary, async (session) => {
      await session.query('LOCK TABLES `postgres_$$_public`.items_new READ, `postgres_$$_public`.items READ');
      const submitted = await installation.submit('repartition_tables', {
        src_cluster_id: west,
        dst_cluster_id: west,
        repartition_tables: 'postgres.public.items=>postgres.public.items_new',
      });
      await installation.when(submitted, 'begun', ({ steps }) => steps[0]?.state === 'done');
      await ground.done('promote_rcr', { cluster_id: east, confirm: await nameOf(east) });
      await expect(installation.submit('return_rcr', { cluster_id: west })).rejects.toThrow(
        /when its job \d+ \(repartition_tables\) has ended/u,
      );
      await cancel(installation, submitted);
      return submitted;
    });
    await ground.sql(east, 'INSERT INTO items_new VALUES (1)');
    expect((await installation.ended(id, timeout)).status).toBe('failed');
    await ground.done('return_rcr', { cluster_id: west });
    await ground.expectSame(east, west, 'TABLE items_new');
    await switchFrom(east);
  });

  it('ends with force after a promotion that has failed at its end, without the gate of an import', async () => {
    const before = new Date().toISOString();
    const [{ id: last } = {}] = await ground.sql(west, 'INSERT INTO orders DEFAULT VALUES RETURNING id');
    await asSuperuser(west, "SELECT kluster.set_write_gate('ddl', 'import shop cut over')");
    await expect
      .poll(() => asSuperuser(east, 'SELECT refuses FROM kluster.write_gate'), patience)
      .toEqual([{ refuses: 'ddl' }]);
    const promotion = { cluster_id: east, confirm: await nameOf(east) };
    await giveUpAt('promote_rcr:promote_rcr/open:shut-out', 'promote_rcr', promotion);
    await expect(ground.run('promote_rcr', { ...promotion, until: before })).rejects.toMatchObject({
      kind: 'standby_too_far',
    });

    await ground.done('delete_rcr', { cluster_id: east, force: '1' });
    await ground.sql(east, 'CREATE TABLE own (id int PRIMARY KEY)');
    const [{ id: next } = {}] = await ground.sql(east, 'INSERT INTO orders DEFAULT VALUES RETURNING id');
    expect(Number(next) - Number(last)).toBeGreaterThanOrEqual(1_000_000);
    await ground.done('delete_rcr', { cluster_id: west, force: '1' });
    // The next backup closes the gap that the copy for the return has left in the archive.
    await expectHealthy(ground.installation.client, patience.timeout, isIdle);
  });
});
