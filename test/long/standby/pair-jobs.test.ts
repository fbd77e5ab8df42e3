import { readdir } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** One pair within one installation, from its creation to its end. The cases build on each other. */

let ground: PairGround;
let primary: number;
let standby: number;
let metaDb: string;

const orders = 'SELECT count(*) AS n, sum(id) AS total FROM orders';
const write = (cluster: number) =>
  ground.sql(cluster, "INSERT INTO orders (note) SELECT 'more' FROM generate_series(1, 4)");
const refused = (jobType: string, paras: JsonObject) =>
  expect(ground.installation.submit(jobType, paras)).rejects;
const publicRows = () =>
  ground.probe.rows(
    `SELECT info.*, sync.meta_sync_state, sync.sync_gtid FROM cluster_rcr_infos AS info
       JOIN cluster_rcr_meta_sync AS sync ON sync.rcr_infos_id = info.id`,
  );

beforeAll(async () => {
  ground = await PairGround.start('127.0.221');
  ({ primary, standby } = await ground.createClusters());
  const [server] = await ground.probe.rows(
    "SELECT CONCAT(hostaddr, ':', port) AS address FROM meta_db_nodes",
  );
  metaDb = String(server?.['address']);
  await ground.sql(
    primary,
    'CREATE TABLE orders (id bigserial PRIMARY KEY, note text) PARTITION BY HASH (id)',
    'CREATE TABLE orders_0 PARTITION OF orders FOR VALUES WITH (MODULUS 2, REMAINDER 0)',
    'CREATE TABLE orders_1 PARTITION OF orders FOR VALUES WITH (MODULUS 2, REMAINDER 1)',
    "INSERT INTO orders (note) SELECT 'first' FROM generate_series(1, 500)",
  );
}, 300_000);
afterAll(() => ground?.close(), 120_000);

describe('a pair', { timeout: 300_000 }, () => {
  it('is refused for unsuited clusters, before anything changes', async () => {
    const create = (cluster: number, more: JsonObject) =>
      refused('create_rcr', { cluster_id: cluster, ...more });
    await create(standby, {}).toThrow(/master_info or invitation/);
    await create(standby, { master_info: { cluster_id: standby } }).toThrow(/another cluster/);
    await create(standby, { master_info: { cluster_id: 999 } }).toThrow(/no cluster 999/);
    await create(standby, { master_info: { cluster_id: primary, meta_db: '127.0.0.1:1' } }).toThrow(
      /invitation/,
    );
    await create(standby, { invitation: 'kluster-standby-1.cut' }).toThrow(/whole text/);
    await create(primary, { master_info: { cluster_id: standby } }).toThrow(/must be new/);
    await refused('delete_rcr', { cluster_id: standby }).toThrow(/in no pair/);
    expect(await publicRows()).toEqual([]);
  });

  it('is created with the request of a console', async () => {
    const attachment = await ground.done('create_rcr', {
      master_info: { meta_db: `127.0.0.1:1,${metaDb},`, cluster_id: String(primary) },
      cluster_id: String(standby),
      slave_rcr_meta: metaDb,
      delay_sync: '0',
      sync_host_delay: '1800',
    });
    expect(attachment).toMatchObject({ step: 'done', build_rcrs: [{ step: 'done' }, { step: 'done' }] });
    expect(await ground.sql(standby, orders)).toEqual(await ground.sql(primary, orders));
    await expect(write(standby)).rejects.toMatchObject({ sqlState: '25006' });
    await write(primary);
    await ground.expectSame(primary, standby, orders);
    expect(await publicRows()).toMatchObject([
      {
        master_cluster_id: primary,
        slave_cluster_id: standby,
        master_rcr_meta: metaDb,
        status: 'running',
        sync_host_delay: 1800,
        meta_sync_state: 'sync',
        sync_gtid: expect.stringMatching(/:1-\d+/u) as string,
      },
    ]);
  });

  it('refuses the jobs that would break it', async () => {
    for (const cluster of [primary, standby])
      await refused('delete_cluster', { cluster_id: cluster }).toThrow(/in a pair/);
    await refused('add_shards', { cluster_id: standby, shards: '1', nodes: '1' }).toThrow(/the standby of/);
    await refused('rebalance', { cluster_id: standby }).toThrow(/the standby of/);
    await refused('create_rcr', { cluster_id: standby, master_info: { cluster_id: primary } }).toThrow(
      /already/,
    );
    const wrongWay = { cluster_id: primary, master_info: { cluster_id: standby }, work_mode: 'stop_rcr' };
    await refused('modify_rcr', wrongWay).toThrow(/not the primary cluster/);
    await refused('modify_rcr', { cluster_id: standby, work_mode: 'modify_sync_delay' }).toThrow(
      /sync_delay/,
    );
  });

  it.each([
    ['stopped', { work_mode: 'stop_rcr' }, { work_mode: 'start_rcr' }, { status: 'manual_stop' }],
    [
      'delayed',
      { work_mode: 'modify_sync_delay', sync_delay: '1h' },
      { work_mode: 'modify_sync_delay', sync_delay: '0' },
      { conf_delay_sync: 3600 },
    ],
  ])('receives, and applies nothing while it is %s', async (_, hold, release, shown) => {
    await ground.done('modify_rcr', {
      cluster_id: primary,
      slave_info: { meta_db: metaDb, cluster_id: standby },
      ...hold,
    });
    const before = await ground.sql(standby, orders);
    await write(primary);
    const writtenAt = Date.now();
    await expect
      .poll(async () => (await ground.side(primary))?.following?.receivedUntil, patience)
      .toBeGreaterThan(writtenAt + 1000);
    expect(await ground.sql(standby, orders)).toEqual(before);
    expect(await publicRows()).toMatchObject([shown]);
    await ground.done('modify_rcr', { cluster_id: standby, ...release });
    await ground.expectSame(primary, standby, orders);
  });

  it('follows on after new passwords and certificates, and after restarts', async () => {
    const { installation } = ground;
    for (const cluster of [primary, standby]) await ground.done('rotate_passwords', { cluster_id: cluster });
    await ground.done('rotate_certificates', {});
    await installation.killManager();
    for (const { hostaddr } of installation.machines) {
      await installation.killAgent(hostaddr);
      await installation.startAgent(hostaddr);
    }
    await installation.startManager();
    await ground.sql(primary, 'ALTER TABLE orders ADD COLUMN paid boolean');
    await write(primary);
    await ground.expectSame(primary, standby, `${orders} WHERE paid IS NULL`);
  });

  it('lets the standby get another compute node, poolers and settings', async () => {
    await ground.done('set_poolers', { cluster_id: standby, install_pooler: '1' });
    await ground.done('add_comps', { cluster_id: standby, comps: '1' });
    await ground.done('set_cluster_variable', {
      cluster_id: standby,
      machine_type: 'computer',
      variable: 'work_mem',
      value: '8MB',
    });
    await write(primary);
    await ground.expectSame(primary, standby, orders);
  });

  it('ends as two clusters with all rows, and leaves nothing behind', async () => {
    await write(primary);
    const last = await ground.sql(primary, orders);
    const attachment = await ground.done('delete_rcr', {
      cluster_id: standby,
      master_info: { meta_db: metaDb, cluster_id: primary },
    });
    expect(attachment).toMatchObject({ step: 'done' });
    expect(await ground.sql(standby, orders)).toEqual(last);
    await write(standby);
    await ground.sql(standby, 'CREATE TABLE own (id int PRIMARY KEY)');
    expect(await ground.sql(primary, orders)).toEqual(last);
    await write(primary);
    expect(await publicRows()).toMatchObject([{ status: 'deleted', meta_sync_state: 'deleted' }]);
    for (const table of [
      'kluster_sides',
      'kluster_side_notes',
      'kluster_followers',
      'kluster_closed_clusters',
    ])
      await expect.poll(() => ground.probe.rows(`SELECT * FROM ${table}`), patience).toEqual([]);
    for (const { stateDirectory } of ground.installation.machines)
      expect(
        (await readdir(stateDirectory, { recursive: true })).filter((name) =>
          /[0-9a-f]{16}-\d+-\d+/.test(name),
        ),
      ).toEqual([]);
    for (const cluster of [primary, standby]) {
      for (const shard of (await ground.probe.cluster(cluster)).shards) {
        const left = await ground.probe.storageRow(
          shard.primary,
          "SELECT COUNT(*) AS n FROM mysql.user WHERE user = 'kluster_standby'",
        );
        expect(Number(left['n'])).toBe(0);
      }
      await ground.done('delete_cluster', { cluster_id: cluster });
    }
  });
});
