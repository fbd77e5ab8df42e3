import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  closedTables,
  closeForWriting,
  openForWriting,
} from '../../../src/base/engines/mysql/write-fence.ts';
import type { ProbedShard } from '../../support/catalog/catalog-probe.ts';
import { PairGround, patience } from '../../support/standby/local-pair.ts';
import { bankTables, expectTransfers, Transfers, wholeTransfers } from '../../support/standby/transfers.ts';

/** The follower between clusters with replicas, while servers and agents fail on both sides. */

const timeout = 500_000;
const allRows =
  'SELECT count(*) AS n, sum(id) AS ids, (SELECT sum(money) FROM payers) AS paid FROM transfers';

let ground: PairGround;
let primary: number;
let standby: number;

const shardOf = async (cluster: number, index: number): Promise<ProbedShard> =>
  (await ground.probe.cluster(cluster)).shards[index] ?? expect.fail('there is no such shard');

beforeAll(async () => {
  ground = await PairGround.start('127.0.236');
  ({ primary, standby } = await ground.createClusters({ ha_mode: 'rbr', nodes: '3' }));
  await ground.sql(primary, ...bankTables([(await shardOf(primary, 0)).id, (await shardOf(primary, 1)).id]));
  await ground.pair(primary, standby);
}, timeout);
afterAll(() => ground?.close());

async function switchPrimary(cluster: number, index: number): Promise<void> {
  const shard = await shardOf(cluster, index);
  const address = `${shard.primary.hostaddr}_${String(shard.primary.port)}`;
  await ground.done('manual_switch', { cluster_id: cluster, shard_id: shard.id, master_hostaddr: address });
}

async function killPrimary(cluster: number, index: number): Promise<void> {
  const { port } = (await shardOf(cluster, index)).primary;
  const { shards } = await ground.installation.client.cluster(String(cluster));
  const pid = shards.flatMap(({ nodes }) => nodes).find((node) => node.port === port)?.pid;
  process.kill(pid ?? expect.fail('the primary does not run'), 'SIGKILL');
}

async function killAgents(): Promise<void> {
  for (const { hostaddr } of ground.installation.machines) {
    await ground.installation.killAgent(hostaddr);
    await ground.installation.startAgent(hostaddr);
  }
}

test(
  'readers of the standby see whole transfers through failovers on both sides, and none is lost',
  { timeout },
  async () => {
    const starts = (await ground.side(standby))?.shards;
    const transfers = new Transfers([await ground.address(primary)]);
    onTestFinished(() => transfers.stop());
    const address = await ground.address(standby);
    const over = new AbortController();
    let seen: ReadonlySet<number> = new Set();
    const wrong: unknown[] = [];
    const read = async (): Promise<void> => {
      while (!over.signal.aborted) {
        try {
          const now = await wholeTransfers(address);
          expect([...seen].filter((id) => !now.has(id))).toEqual([]);
          seen = now;
        } catch (error) {
          // A query fails while its shard has no primary.
          if (error instanceof Error && error.name === 'AssertionError') wrong.push(error);
        }
        await sleep(200);
      }
    };
    const reading = read();
    try {
      for (const fault of [
        () => switchPrimary(primary, 0),
        () => switchPrimary(standby, 1),
        () => killPrimary(primary, 1),
        () => killPrimary(standby, 0),
        killAgents,
      ]) {
        await fault();
        await transfers.flowAt(0);
        const last = transfers.acknowledged.at(-1)?.id ?? 0;
        await expect
          .poll(async () => seen.has(last) || (await ground.side(standby))?.following, patience)
          .toBe(true);
      }
    } finally {
      over.abort();
      await reading;
    }
    await transfers.stop();
    expect(wrong).toEqual([]);
    await ground.expectSame(primary, standby, allRows);
    await expectTransfers(address, transfers.acknowledged);
    // No shard was copied again.
    expect((await ground.side(standby))?.shards).toEqual(starts);
  },
);

test('the triggers that close a table for a repartitioning come and go', async () => {
  const [source, target] = [(await shardOf(primary, 0)).primary, (await shardOf(standby, 0)).primary];
  const table = { database: 'postgres_$$_public', table: 'payers' };
  const closed = (): Promise<unknown> =>
    ground.probe.onStorage(target, (session) => closedTables(session, 'test'));
  await ground.probe.onStorage(source, (session) =>
    closeForWriting(session, [{ ...table, message: 'closed' }], 'test'),
  );
  await expect.poll(closed, patience).toEqual([table]);
  await ground.probe.onStorage(source, (session) => openForWriting(session, 'test'));
  await expect.poll(closed, patience).toEqual([]);
});
