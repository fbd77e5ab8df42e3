import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { numberOf, type SqlSession } from '../../../src/base/engines/sql.ts';
import { expectHealthy, isIdle } from '../../support/healthy.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { WayBackPair, type RunningWayBack } from '../../support/import/way-back-pair.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** Applications transfer money between shards while something happens. The old database has whole transactions all the time. */

const accounts = 40;
const patienceMs = 120_000;

let installation: TestInstallation;
let server: SourceServer;
let pair: WayBackPair;
let running: RunningWayBack;
let cluster = '';

beforeAll(async () => {
  const layout = { network: '127.0.212', machines: 3, failover: { fastPerHour: 1000 } };
  installation = await TestInstallation.start(await scratchDirectory(), layout);
  server = await startSourceServer(await scratchDirectory());
  const shape = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1', max_connections: '60' };
  const clusterId = Number((await installation.done('create_cluster', shape)).attachment?.['cluster_id']);
  cluster = String(clusterId);
  pair = await WayBackPair.create({ installation, clusterId }, server, 'bank');
  const [first = '', second = ''] = (await pair.cluster()).shards.map(({ shard_id: id }) => String(id));
  await pair.onBoth(
    `CREATE TABLE account (id int PRIMARY KEY, balance int NOT NULL) <<WITH (shard = ${first})>>`,
    // Without keys: the rows of one are updated all the time, and those of the other are often equal.
    `CREATE TABLE purse (id int, balance int) <<WITH (shard = ${second})>>`,
    `CREATE TABLE history (account int REFERENCES account, amount int) <<WITH (shard = ${second})>>`,
    'CREATE INDEX ON purse (id)',
    `INSERT INTO account SELECT i, 0 FROM generate_series(1, ${String(accounts)}) i`,
    'INSERT INTO purse SELECT i, 0 FROM generate_series(1, 4) i',
  );
  await pair.cutOver();
}, 300_000);
beforeEach(async () => {
  running = await pair.start();
});
afterEach(() => pair.stop());
afterAll(async () => {
  await server?.stop();
  await installation?.close();
});

async function transfer(session: SqlSession): Promise<void> {
  const [account, amount] = [1 + Math.floor(Math.random() * accounts), 1 + Math.floor(Math.random() * 3)];
  await session.query('BEGIN');
  await session.execute('UPDATE account SET balance = balance - $1 WHERE id = $2', [amount, account]);
  await session.execute('UPDATE purse SET balance = balance + $1 WHERE id = $2', [amount, 1 + (account % 4)]);
  await session.execute('INSERT INTO history VALUES ($1, $2)', [account, amount]);
  await session.query('COMMIT');
}

const sums = `SELECT (SELECT -sum(balance) FROM account) AS paid, (SELECT sum(balance) FROM purse) AS got,
  (SELECT COALESCE(sum(amount), 0) FROM history) AS noted`;

async function whileWriting(work: () => Promise<void>): Promise<void> {
  const going = { on: true };
  const repeat = async (session: () => Promise<void>): Promise<void> => {
    while (going.on)
      await session().catch(async (error: unknown) => {
        if (!(error instanceof Error && 'kind' in error)) throw error;
        await sleep(200);
      });
  };
  const write = (comp: number): Promise<void> =>
    repeat(() =>
      pair.inCluster(async (session) => {
        for (; going.on; await sleep(2)) await transfer(session);
      }, comp),
    );
  const [states, torn] = [new Set<number>(), new Array<unknown>()];
  const watch = repeat(() =>
    pair.inSource(async (session) => {
      for (; going.on; await sleep(30)) {
        const [row = {}] = await session.query(sums);
        states.add(numberOf(row, 'paid'));
        if (new Set(['paid', 'got', 'noted'].map((sum) => numberOf(row, sum))).size > 1) torn.push(row);
      }
    }),
  );
  const all = [write(0), write(1), write(1), watch];
  const advances = async (): Promise<void> => {
    const wanted = states.size + 5;
    await expect.poll(() => states.size, { timeout: patienceMs }).toBeGreaterThan(wanted);
  };
  try {
    await advances();
    await work();
    await advances();
  } finally {
    going.on = false;
    await Promise.all(all);
  }
  expect(torn).toEqual([]);
  await expectHealthy(installation.client, patienceMs, isIdle);
  await pair.expectEqual();
  // It would hide that a row was followed wrongly.
  expect(running.waits.filter((reason) => reason.includes('was not found'))).toEqual([]);
}

const shardOf = (table: string): Promise<string> =>
  pair.inCluster(async (session) => {
    const [row = {}] = await session.rows('SELECT relshardid FROM kluster.pg_class WHERE relname = $1', [
      table,
    ]);
    return String(numberOf(row, 'relshardid'));
  });

async function move(table: string, to: string): Promise<void> {
  const paras = { cluster_id: cluster, src_shard_id: await shardOf(table), dst_shard_id: to };
  await installation.done('expand_cluster', {
    ...paras,
    table_list: `bank.public.${table}`,
    drop_old_table: '1',
  });
}

describe('the way back', { timeout: 3 * patienceMs }, () => {
  it('continues after kills of its agent', () =>
    whileWriting(async () => {
      for (let kills = 0; kills < 15; kills += 1) {
        await sleep(200 + Math.random() * 500);
        await running.kill();
        expect(running.waits).toEqual([]);
        running = await pair.start();
      }
    }));

  it('continues after a crash of the old database, and of its compute node', () =>
    whileWriting(async () => {
      await server.crash();
      await pair.arrived(patienceMs).catch(() => pair.arrived(patienceMs));
      process.kill((await pair.cluster()).comps[0]?.pid ?? expect.fail('no compute node'), 'SIGKILL');
    }));

  it('continues after a failover of each shard', () =>
    whileWriting(async () => {
      for (const { nodes } of (await pair.cluster()).shards) {
        process.kill(
          nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('no primary'),
          'SIGKILL',
        );
        await pair.arrived(patienceMs);
      }
    }));

  it('follows tables that move, also while it does not run', () =>
    whileWriting(async () => {
      const [here, there] = [await shardOf('account'), await shardOf('purse')];
      await move('purse', here);
      await move('account', there);
      await running.kill();
      await move('purse', there);
      await move('account', here);
      running = await pair.start();
    }));

  it('follows a split', () =>
    whileWriting(async () => {
      const from = await shardOf('purse');
      const paras = {
        cluster_id: cluster,
        shard_id: from,
        table_list: 'bank.public.purse',
        reverse_window: '0',
      };
      await installation.done('split_shard', paras);
    }));
});
