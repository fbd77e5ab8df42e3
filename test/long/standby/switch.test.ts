import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Client } from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { numberOf } from '../../../src/base/engines/sql.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { bankTables, expectTransfers, Transfers, wholeTransfers } from '../../support/standby/transfers.ts';

/** Switches, promotions and returns of a pair within one installation. */

const timeout = 900_000;
const allRows =
  'SELECT count(*) AS n, sum(id) AS ids, (SELECT sum(money) FROM payers) AS paid FROM transfers';

let ground: PairGround;
/** Both change with each switch. */
let primary: number;
let standby: number;

beforeAll(async () => {
  ground = await PairGround.start('127.0.231');
  ({ primary, standby } = await ground.createClusters());
  const [first = 0, second = 0] = (await ground.sql(primary, 'SELECT id FROM kluster.shards()')).map((row) =>
    numberOf(row, 'id'),
  );
  await ground.sql(primary, ...bankTables([first, second]));
  await ground.pair(primary, standby);
}, timeout);
afterAll(() => ground?.close());

/** Index 0 is the present primary. */
async function startTransfers(): Promise<Transfers> {
  const transfers = new Transfers([await ground.address(primary), await ground.address(standby)]);
  onTestFinished(() => transfers.stop());
  await transfers.flowAt(0);
  return transfers;
}

async function expectRunning(): Promise<void> {
  const states = async () =>
    Promise.all(
      [primary, standby].map(async (id) =>
        ground.side(id).then((side) => `${String(side?.role)} ${String(side?.state)}`),
      ),
    );
  await expect.poll(states, patience).toEqual(['primary running', 'standby running']);
  await ground.expectSame(primary, standby, allRows);
  await expect(ground.sql(standby, 'DELETE FROM transfers')).rejects.toMatchObject({ sqlState: '25006' });
}

async function expectSwitched(transfers: Transfers): Promise<void> {
  [primary, standby] = [standby, primary];
  await transfers.flowAt(1);
  await transfers.stop();
  // The clusters were never open at the same time.
  expect(transfers.pauses()).toHaveLength(1);
  await expectTransfers(await ground.address(primary), transfers.acknowledged);
  await expectRunning();
}

const faults = async (mode: string) => ({ mode, file: join(await scratchDirectory(), 'faults') });
const nameOf = async (cluster: number): Promise<string> => (await ground.probe.cluster(cluster)).name;

describe('a switch', { timeout }, () => {
  it.for(['there', 'back'])('loses no write: %s', async (way) => {
    await ground.sql(primary, `CREATE TABLE ${way} (id int PRIMARY KEY)`, `INSERT INTO ${way} VALUES (1)`);
    const transfers = await startTransfers();
    const request = { cluster_id: primary, slave_info: { cluster_id: standby }, allow_sw_delay: '30' };
    const attachment = await ground.done('manualsw_rcr', request);
    expect(attachment).toMatchObject({ step: 'done', pause_ms: expect.any(Number) as number });
    await expectSwitched(transfers);
    console.info(`pause: ${JSON.stringify([attachment['pause_ms'], transfers.pauses()])} ms`);
    await expect(ground.run('manualsw_rcr', request)).rejects.toMatchObject({ kind: 'pair_wrong_state' });
    await ground.sql(primary, `ALTER TABLE ${way} ADD n int DEFAULT 7`);
    await ground.expectSame(primary, standby, `TABLE ${way}`);
  });

  it('is given up at its limit, and the primary goes on', async () => {
    const transfers = await startTransfers();
    // A write lock keeps the shard from closing.
    const [shard] = (await ground.probe.cluster(primary)).shards;
    const job = await ground.probe.onStorage(shard?.primary ?? expect.fail('no node'), async (session) => {
      await session.query('LOCK TABLES kunlun_sysdb.cluster_info WRITE');
      return ground.run('manualsw_rcr', { cluster_id: standby, allow_sw_delay: '1' });
    });
    expect(job.error).toMatchObject({ kind: 'switch_given_up' });
    await transfers.flowAt(0);
    await transfers.stop();
    expect(transfers.pauses()).toEqual([]);
    await expectRunning();
  });

  it('waits for a transaction with DDL', async () => {
    const { hostaddr: host, port, user, password } = await ground.address(primary);
    const client = new Client({ host, port, user, password, database: 'postgres' });
    await client.connect();
    onTestFinished(() => client.end());
    await client.query('BEGIN; CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)');
    const transfers = await startTransfers();
    const id = await ground.installation.submit('manualsw_rcr', {
      cluster_id: primary,
      allow_sw_delay: '30',
    });
    await ground.installation.when(id, 'switching', ({ steps }) =>
      steps.some(({ path, state }) => path.endsWith('/switch') && state === 'running'),
    );
    await transfers.flowAt(0);
    await client.query('COMMIT');
    expect((await ground.installation.ended(id)).error).toBeNull();
    await expectSwitched(transfers);
    expect(await ground.sql(primary, 'TABLE late')).toEqual([{ id: 1 }]);
  });

  it('takes along a commit that was decided before it, and is acknowledged after it', async () => {
    const shards = await ground.sql(primary, 'SELECT id FROM kluster.shards()');
    const [first, second] = shards.map((row) => String(numberOf(row, 'id')));
    await ground.sql(
      primary,
      `CREATE TABLE asked (id int) WITH (shard = ${first})`,
      `CREATE TABLE given (id int) WITH (shard = ${second})`,
    );
    const { hostaddr: host, port } = await ground.address(primary);
    const client = new Client({
      host,
      port,
      ...(await ground.probe.account(primary, 'compute_superuser')),
      database: 'postgres',
    });
    const warnings: unknown[] = [];
    client.on('notice', ({ message }) => warnings.push(message));
    await client.connect();
    onTestFinished(() => client.end());
    await client.query("SET kluster.fault_point = 'after_decision:pause'");
    const acknowledged: { id: number }[] = [];
    const writing = (async () => {
      for (let id = 1; id <= 50; id += 1) {
        await client.query('WITH one AS (INSERT INTO asked VALUES ($1)) INSERT INTO given VALUES ($1)', [id]);
        acknowledged.push({ id });
      }
    })().catch((error: unknown) => error);
    await expect.poll(() => acknowledged.length, patience).toBeGreaterThan(0);
    await ground.done('manualsw_rcr', { cluster_id: primary, allow_sw_delay: '30' });
    [primary, standby] = [standby, primary];
    expect(await writing).toMatchObject({ code: '25006' });
    console.info(`late commit: ${JSON.stringify(warnings)}`);
    for (const table of ['asked', 'given'])
      expect(await ground.sql(primary, `SELECT id FROM ${table} ORDER BY id`)).toEqual(acknowledged);
    await expectRunning();
  });

  it('is followed by clients that ask the poolers of both clusters for a primary', async () => {
    const ports: number[] = [];
    for (const cluster of [primary, standby]) {
      await ground.done('set_poolers', { cluster_id: cluster, install_pooler: '1' });
      ports.push(
        ...(await ground.installation.client.cluster(String(cluster))).proxies.map(({ port }) => port),
      );
    }
    const { hostaddr, user, password } = await ground.address(primary);
    const chosen = async (wanted: string): Promise<number> => {
      const hosts = `host=${hostaddr},${hostaddr} port=${ports.join()} user=${user} dbname=postgres target_session_attrs=${wanted}`;
      const env = { ...process.env, PGPASSWORD: password };
      return Number((await promisify(execFile)('psql', ['-XAtc', '\\echo :PORT', hosts], { env })).stdout);
    };
    const both = () => Promise.all([chosen('read-write'), chosen('read-only')]).catch(String);
    expect(await both()).toEqual(ports);
    await ground.done('manualsw_rcr', { cluster_id: primary, allow_sw_delay: '30' });
    [primary, standby] = [standby, primary];
    await expect.poll(both, patience).toEqual(ports.toReversed());
    for (const cluster of [primary, standby])
      await ground.done('set_poolers', { cluster_id: cluster, install_pooler: '0' });
  });

  it('survives the death of the manager at every step', async () => {
    const transfers = await startTransfers();
    const paras = { cluster_id: primary, allow_sw_delay: '30' };
    const { job, kills } = await ground.installation.survive(
      'manualsw_rcr',
      paras,
      await faults('kill-everywhere'),
    );
    expect(job.error).toBeNull();
    expect(kills).toBeGreaterThan(15);
    await expectSwitched(transfers);
  });
});

describe('a promotion', { timeout }, () => {
  it('at a moment before a mistake leaves it out, and the former primary returns', async () => {
    await ground.done('modify_rcr', {
      cluster_id: standby,
      work_mode: 'modify_sync_delay',
      sync_delay: '1h',
    });
    const transfers = await startTransfers();
    await transfers.stop();
    await sleep(500);
    const until = new Date().toISOString();
    await sleep(500);
    await ground.sql(primary, 'DELETE FROM transfers', 'DROP TABLE payers');
    const confirm = await nameOf(standby);
    await expect(
      ground.run('promote_rcr', { cluster_id: standby, confirm, until: '2020-01-01 00:00:00' }),
    ).rejects.toMatchObject({ kind: 'standby_too_far' });
    const { last_moment: last } = await ground.done('promote_rcr', { cluster_id: standby, confirm, until });
    expect(Date.parse(JSON.stringify(last).slice(1, -1))).toBeLessThanOrEqual(Date.parse(until));
    await expectTransfers(await ground.address(standby), transfers.acknowledged);
    await expect(ground.sql(primary, 'DELETE FROM payees')).rejects.toMatchObject({ sqlState: '25006' });
    [primary, standby] = [standby, primary];
    await (await startTransfers()).stop();

    const { saved } = await ground.done('return_rcr', { cluster_id: standby });
    expect(saved).toEqual(expect.arrayContaining([expect.objectContaining({ files: [expect.anything()] })]));
    await ground.done('modify_rcr', { cluster_id: standby, work_mode: 'modify_sync_delay', sync_delay: '0' });
    await expectRunning();
    await wholeTransfers(await ground.address(standby));
  });

  it('and the return survive the death of the manager at their steps', async () => {
    const transfers = await startTransfers();
    const paras = { cluster_id: standby, confirm: await nameOf(standby) };
    const promoted = await ground.installation.survive('promote_rcr', paras, await faults('kill-everywhere'));
    expect(promoted.job.error).toBeNull();
    [primary, standby] = [standby, primary];
    await transfers.flowAt(1);
    await transfers.stop();
    // The primary has answered, so it was closed first.
    expect(transfers.pauses()).toHaveLength(1);
    await expectTransfers(await ground.address(primary), transfers.acknowledged);
    const returned = await ground.installation.survive(
      'return_rcr',
      { cluster_id: primary },
      await faults('kill-sampled:3:1'),
    );
    expect(returned.job.error).toBeNull();
    await expectRunning();
  });
});
