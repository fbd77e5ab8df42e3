import { expect, onTestFailed, onTestFinished, test } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { Random } from '../../chaos/support/random.ts';
import { eventually } from '../../support/catalog/catalog-probe.ts';
import { runJob } from '../../support/lifetime/jobs.ts';
import { Striker } from '../../support/lifetime/striker.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { bankTables, expectTransfers, Transfers, wholeTransfers } from '../../support/standby/transfers.ts';

const sample = process.env['KLUSTER_TEST_STRIKES'] ?? '3:0';
const healMs = 300_000;
const allRows =
  'SELECT count(*) AS n, sum(id) AS ids, (SELECT sum(money) FROM payers) AS paid FROM transfers';

const log = (line: string): void =>
  void process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`);

/** A job may be given up because of a dead server. The same request must then lead on. */
const untilDone = (ground: PairGround, jobType: string, paras: JsonObject) =>
  eventually(async () => {
    await runJob(ground.installation, { jobType, paras }).catch((error: unknown) => {
      log(`  ${errorText(error).split('\n')[0] ?? ''}`);
      throw error;
    });
    log(`${jobType} is done`);
  }, healMs);

test(
  'the jobs of a pair survive the death of managers, agents, compute nodes and primaries',
  { timeout: 3_600_000 },
  async () => {
    onTestFailed(({ task }) => {
      for (const { message, diff = '' } of task.result?.errors ?? []) log(`FAILED: ${message}\n${diff}`);
    });
    const ground = await PairGround.start('127.0.225');
    onTestFinished(() => ground.close(), healMs);
    const { installation, probe } = ground;
    const { primary: east, standby: west } = await ground.createClusters();
    const { name, shards } = await probe.cluster(east);
    await ground.sql(east, ...bankTables([shards[0]?.id ?? 0, shards[1]?.id ?? 0]));
    // The standby gets the password of the primary.
    const first = await ground.address(east);
    const addresses = [first, { ...(await ground.address(west)), password: first.password }] as const;
    const transfers = new Transfers(addresses);
    onTestFinished(() => transfers.stop());
    const job = (jobType: string, cluster: number, more: JsonObject = {}) =>
      untilDone(ground, jobType, { cluster_id: cluster, ...more });
    const flowAt = async (open: 0 | 1): Promise<void> => {
      await transfers.flowAt(open);
      for (const address of addresses) await eventually(() => wholeTransfers(address), healMs);
    };

    const scene = { installation, probe, clusters: [east, west], points: /rcr/u, random: new Random(1), log };
    const striker = new Striker(scene, sample);
    await striker.during(async () => {
      await job('create_rcr', west, { master_info: { cluster_id: east } });
      await job('modify_rcr', west, { work_mode: 'modify_sync_delay', sync_host_delay: '5m' });
      await job('manualsw_rcr', east, { slave_info: { cluster_id: west }, allow_sw_delay: '30' });
      await flowAt(1);
      await job('rcr_drill', west, { confirm: (await probe.cluster(west)).name, allow_sw_delay: '30' });
      await flowAt(1);
      const acknowledged = [...transfers.acknowledged];
      await eventually(() => expectTransfers(addresses[0], acknowledged), healMs);
      await job('promote_rcr', east, { confirm: name });
      await job('return_rcr', west);
      await flowAt(0);
      await transfers.stop();
      await eventually(() => expectTransfers(addresses[0], acknowledged), healMs);
      await job('delete_rcr', west);
    });

    expect(striker.strikes).toBeGreaterThan(10);
    const numbers = transfers.acknowledged.map(({ id }) => id);
    expect(new Set(numbers).size).toBe(numbers.length);
    await eventually(() => ground.expectSame(east, west, allRows), healMs);
    for (const cluster of [east, west])
      await eventually(() => ground.sql(cluster, 'INSERT INTO transfers DEFAULT VALUES'), healMs);
    for (const table of ['kluster_sides', 'kluster_followers'])
      await expect.poll(() => probe.rows(`SELECT * FROM ${table}`), patience).toEqual([]);
    log(`passed with ${String(striker.strikes)} kills and ${String(numbers.length)} commits`);
  },
);
