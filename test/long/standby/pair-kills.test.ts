import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';

/** The manager dies at the fault points of the jobs of a pair: at every n-th with KLUSTER_TEST_PAIR_POINTS=n. */

const oneIn = process.env['KLUSTER_TEST_PAIR_POINTS'] ?? '1';

let ground: PairGround;
let primary: number;
let standby: number;
let runs = 0;

const notes = 'SELECT count(*) AS n, sum(id) AS total FROM notes';
const write = (cluster: number) => ground.sql(cluster, 'INSERT INTO notes DEFAULT VALUES');

async function survived(jobType: string, paras: JsonObject, failure?: string): Promise<string | undefined> {
  runs += 1;
  const { installation } = ground;
  const mode = [`kill-sampled:${oneIn}:0`, ...(failure === undefined ? [] : [`fail:${failure}`])].join();
  const file = join(installation.home.directory, `points-${String(runs)}`);
  const { job, kills } = await installation.survive(jobType, paras, { mode, file });
  expect(kills).toBeGreaterThan(0);
  return job.error?.message;
}

beforeAll(async () => {
  ground = await PairGround.start('127.0.222');
  ({ primary, standby } = await ground.createClusters({ shards: '1' }));
  await ground.sql(primary, 'CREATE TABLE notes (id serial PRIMARY KEY)', 'INSERT INTO notes DEFAULT VALUES');
}, 300_000);
afterAll(() => ground?.close(), 120_000);

describe('with a manager that dies', { timeout: 900_000 }, () => {
  const creation = () => ({ cluster_id: standby, master_info: { cluster_id: primary } });

  it('create_rcr is undone', async () => {
    expect(await survived('create_rcr', creation(), 'create_rcr:create_rcr/replace/record:before')).toContain(
      'fault injected',
    );
    expect(await ground.probe.rows('SELECT * FROM kluster_sides')).toEqual([]);
    expect(await ground.sql(standby, "SELECT current_setting('transaction_read_only') AS closed")).toEqual([
      { closed: 'off' },
    ]);
  });

  it('create_rcr ends', async () => {
    expect(await survived('create_rcr', creation())).toBeUndefined();
    await write(primary);
    await ground.expectSame(primary, standby, notes);
    expect(await ground.probe.rows("SELECT status FROM cluster_rcr_infos WHERE status <> 'deleted'")).toEqual(
      [{ status: 'running' }],
    );
  });

  it('modify_rcr ends', async () => {
    expect(
      await survived('modify_rcr', {
        cluster_id: primary,
        work_mode: 'modify_sync_delay',
        sync_host_delay: '5m',
      }),
    ).toBeUndefined();
    expect(await ground.side(standby)).toMatchObject({ lagLimitSeconds: 300 });
  });

  it('delete_rcr ends', async () => {
    await write(primary);
    expect(await survived('delete_rcr', { cluster_id: primary })).toBeUndefined();
    expect(await ground.sql(standby, notes)).toEqual(await ground.sql(primary, notes));
    await write(standby);
    for (const table of ['kluster_sides', 'kluster_followers'])
      await expect.poll(() => ground.probe.rows(`SELECT * FROM ${table}`), patience).toEqual([]);
  });
});
