import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ClusterJson } from '../../src/base/core/api/rest-types.ts';
import { preparedBranches } from '../../src/base/engines/mysql/replication/xa.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import { answered } from '../chaos/support/answered.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { consistencyConditions, stockCondition, violations } from '../support/tpcc/conditions.ts';
import { loadTpcc } from '../support/tpcc/load.ts';
import { creationByWarehouse, districts, tpccTables, upTo } from '../support/tpcc/schema.ts';
import { Terminal, type Outcome } from '../support/tpcc/terminal.ts';
import type { PlacedOrder } from '../support/tpcc/transactions.ts';

/** TPC-C through two compute nodes, while the primaries of both shards and of the metadata cluster are killed. */

const size = { warehouses: 4, items: 1000, customers: 30 };
/** Far more than in the specification, so that kills meet commits on two shards. */
const remote = { lines: 0.2, payments: 0.6 };
const terminalsOfNode = 4;
const rounds = 2;
const patient = { timeout: 120_000, interval: 200 };
/** What docs/sql/transactions.md names for a failover, and for the locks that it leaves for a while. */
const expectedErrors = new Set(['08001', '08006', '08007', '25006', '40001', '40P01', '55P03']);
const resultUnknown = '08007';

let installation: TestInstallation;
let cluster: ClusterJson;
let session: Client;
const sessions: Client[] = [];
const outcomes: Outcome[] = [];

async function connect({ hostaddr: host, port }: ClusterJson['comps'][number]): Promise<Client> {
  const account = await installation.account(`cluster:${String(cluster.cluster_id)}`, 'application');
  const client = new Client({ host, port, ...account, database: 'postgres' });
  // The next statement of a lost session fails.
  client.on('error', () => undefined);
  sessions.push(client);
  await client.connect();
  return client;
}

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.197',
    machines: 3,
    metadataOnMachine: true,
    failover: { fastPerHour: 1000 },
  });
  const shape = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1' };
  const job = await installation.done('create_cluster', shape);
  await installation.done('add_nodes', { cluster_id: '-1', nodes: '2' });
  cluster = await installation.client.cluster(String(Number(job.attachment?.['cluster_id'])));
  const [first] = cluster.comps;
  if (first === undefined) throw new Error('no compute node');
  session = await connect(first);
  const shards = cluster.shards.map(({ shard_id: id }) => id);
  for (const statement of tpccTables.flatMap((table) => creationByWarehouse(table, size.warehouses, shards)))
    await session.query(statement);
  await loadTpcc([session], size);
});

afterAll(async () => {
  await Promise.all(sessions.map((one) => one.end()));
  await installation?.close();
});

/** The two shards, and the metadata cluster as the third. */
async function groups() {
  const { clusters, metadata } = await answered(patient.timeout, () => installation.client.status());
  return [...clusters.flatMap(({ shards }) => shards), metadata];
}

async function primaryOf(group: number) {
  const primary = (await groups())[group]?.nodes.find(({ role }) => role === 'source');
  if (primary === undefined || primary.pid === null) throw new Error(`group ${String(group)} has no primary`);
  return { ...primary, pid: primary.pid };
}

async function untilHealthy(): Promise<void> {
  const states = async () =>
    (await groups()).map(({ state, nodes }) =>
      nodes.every(({ pid }) => pid !== null) ? state : 'a node is down',
    );
  await expect.poll(states, patient).toEqual(['healthy', 'healthy', 'healthy']);
}

/**
 * Kills the primaries at once, and waits for their successors. A server stays the primary if its agent restarts it before the manager
 * can act, as while the metadata cluster has no primary.
 * @returns the groups in which another node has taken over
 */
async function killPrimaries(victims: readonly number[]): Promise<readonly number[]> {
  const primaries = await Promise.all(victims.map(async (group) => ({ group, ...(await primaryOf(group)) })));
  for (const { pid } of primaries) process.kill(pid, 'SIGKILL');
  for (const { group, pid } of primaries)
    await expect.poll(async () => (await primaryOf(group)).pid, patient).not.toBe(pid);
  await untilHealthy();
  const replaced: number[] = [];
  for (const { group, hostaddr } of primaries)
    if ((await primaryOf(group)).hostaddr !== hostaddr) replaced.push(group);
  console.log(`killed the primaries of ${victims.join(', ')}; replaced those of ${replaced.join(', ')}`);
  return replaced;
}

async function preparedOnShards(): Promise<number> {
  const account = await installation.account(`cluster:${String(cluster.cluster_id)}`, 'management');
  let count = 0;
  for (const { hostaddr, port } of cluster.shards.flatMap(({ nodes }) => nodes))
    count += (await withMysql({ hostaddr, port, ...account }, AbortSignal.timeout(5000), preparedBranches))
      .length;
  return count;
}

/** Runs the terminals while `disturb` does. Its argument waits until each terminal has made further orders. */
async function whileOrdering(disturb: (untilAllOrder: () => Promise<void>) => Promise<void>): Promise<void> {
  const clients = await Promise.all(
    cluster.comps.flatMap((comp) => Array.from({ length: terminalsOfNode }, () => connect(comp))),
  );
  const orders = clients.map(() => 0);
  const stop = new AbortController();
  const working = clients.map(async (client, number) => {
    const terminal = new Terminal(client, size, number, remote);
    while (!stop.signal.aborted) {
      const outcome = await terminal.next();
      outcomes.push(outcome);
      if (outcome.error !== undefined) await sleep(50);
      else if (outcome.order !== undefined) orders[number] = (orders[number] ?? 0) + 1;
    }
  });
  const untilAllOrder = async (): Promise<void> => {
    orders.fill(0);
    await expect.poll(() => Math.min(...orders), patient).toBeGreaterThanOrEqual(3);
  };
  await Promise.all([...working, disturb(untilAllOrder).finally(() => stop.abort())]);
}

const textOf = ({ warehouse, district, id, customer, lines }: PlacedOrder): string =>
  [warehouse, district, id, customer, lines].join(' ');

/** The transactions of this kind that were acknowledged, and those whose result is unknown. */
function endsOf(wanted: Outcome['kind']) {
  const own = outcomes.filter(({ kind }) => kind === wanted);
  return {
    acknowledged: own.filter(({ error }) => error === undefined),
    unknown: own.filter(({ error }) => error?.code === resultUnknown),
  };
}

it('keeps the consistency conditions and each acknowledged order', { timeout: 600_000 }, async () => {
  const replaced = new Set<number>();
  await untilHealthy();
  await whileOrdering(async (untilAllOrder) => {
    await untilAllOrder();
    for (const victims of upTo(rounds).flatMap(() => [[0], [2], [1], [0, 1, 2]])) {
      for (const group of await killPrimaries(victims)) replaced.add(group);
      await untilAllOrder();
    }
  });
  expect.soft(replaced).toEqual(new Set([0, 1, 2]));
  await expect.poll(preparedOnShards, patient).toBe(0);

  const errors = outcomes.flatMap(({ error }) => error ?? []);
  console.log(
    `${String(outcomes.length)} transactions, with the errors ${errors.map(({ code }) => code).join(' ')}`,
  );
  expect.soft(errors.filter(({ code }) => !expectedErrors.has(code ?? ''))).toEqual([]);
  expect
    .soft(await violations(session, { ...consistencyConditions(size), ...stockCondition(size) }))
    .toEqual([]);

  const { rows } = await session.query<PlacedOrder>(
    `SELECT o_w_id AS warehouse, o_d_id AS district, o_id AS id, o_c_id AS customer, o_ol_cnt AS lines
       FROM orders WHERE o_id > $1`,
    [size.customers],
  );
  const texts = (ends: readonly Outcome[]): string[] => ends.flatMap(({ order }) => order ?? []).map(textOf);
  const { acknowledged, unknown } = endsOf('newOrder');
  const [promised, possible] = [texts(acknowledged), texts(unknown)];
  const certain = rows.map(textOf).filter((order) => promised.includes(order) || !possible.includes(order));
  expect.soft(certain.toSorted()).toEqual(promised.toSorted());

  const payments = endsOf('payment');
  const { rows: counted } = await session.query<{ count: string }>('SELECT count(*) FROM history');
  const paid = Number(counted[0]?.count) - size.warehouses * districts * size.customers;
  expect(paid).toBeGreaterThanOrEqual(payments.acknowledged.length);
  expect(paid).toBeLessThanOrEqual(payments.acknowledged.length + payments.unknown.length);
});

it('has conditions that notice a part of a transaction', async () => {
  const first = (prefix: string, id: string): string => `${prefix}_w_id = 1 AND ${prefix}_d_id = 1 AND ${id}`;
  const parts = {
    'UPDATE warehouse SET w_ytd = w_ytd + 1 WHERE w_id = 1': ['1', '8'],
    'UPDATE district SET d_ytd = d_ytd + 1 WHERE d_w_id = 1': ['1', '9'],
    'UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = 1': ['2, orders', '2, new orders'],
    'INSERT INTO new_order SELECT 1, d_id, 1 FROM district WHERE d_w_id = 1': ['3', '5', '11'],
    [`DELETE FROM order_line WHERE ${first('ol', 'ol_o_id = 1')}`]: ['4', '6'],
    [`UPDATE order_line SET ol_delivery_d = NULL WHERE ${first('ol', 'ol_o_id = 1')}`]: ['7'],
    [`UPDATE customer SET c_balance = c_balance - 1 WHERE ${first('c', 'c_id = 1')}`]: ['10', '12'],
    'UPDATE stock SET s_ytd = s_ytd + 1 WHERE s_w_id = 2 AND s_i_id = 1': ['stock'],
  };
  for (const [part, names] of Object.entries(parts)) {
    await session.query(`BEGIN; ${part}`);
    const found = await violations(session, { ...consistencyConditions(size), ...stockCondition(size) });
    await session.query('ROLLBACK');
    expect(found.map((line) => line.slice('condition '.length, line.indexOf(':'))).toSorted()).toEqual(
      names.toSorted(),
    );
  }
});
