import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HaMode } from '../../src/base/core/model.ts';
import type { ClusterJson, JobJson } from '../../src/base/core/api/rest-types.ts';
import { withPostgres } from '../../src/base/engines/postgres/connection.ts';
import { numberOf, type SqlSession } from '../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { accounts, money, writeMoving, writtenTables } from '../support/moving-writer.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Moves while applications write, and something else happens: failovers, a pause, a stopped compute node, another move. */

const patienceMs = 150_000;
const timeout = 3 * patienceMs;
const both = 'postgres.public.accounts,postgres.public.audit';

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;
let writers = 0;

beforeAll(async () => {
  const layout = { network: '127.0.63', machines: 3, failover: { fastPerHour: 1000 } };
  installation = await TestInstallation.start(await scratchDirectory(), layout);
  probe = await CatalogProbe.open(installation.home);
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function cluster(): Promise<ClusterJson> {
  const all = await installation.client.clusters();
  return all.find(({ cluster_id: one }) => one === id) ?? expect.fail('there is no cluster');
}

async function session<T>(index: number, run: (own: SqlSession) => Promise<T>): Promise<T> {
  const { hostaddr, port } = (await cluster()).comps[index] ?? expect.fail('there is no such compute node');
  const address = {
    hostaddr,
    port,
    ...(await probe.account(id, 'application')),
    statementTimeoutMs: patienceMs,
  };
  return withPostgres(address, AbortSignal.timeout(timeout), run);
}

const numbers = (query: string, index = 0): Promise<readonly number[]> =>
  session(index, async (own) => (await own.rows(query)).map((row) => numberOf(row, 'n')));

const shardOf = async (table: string, index = 0): Promise<number | undefined> =>
  (await numbers(`SELECT relshardid AS n FROM kluster.pg_class WHERE relname = '${table}'`, index))[0];

/** Creates a cluster for the tests of a block. `audit` is so large that its files are copied. */
function withCluster(haMode: HaMode): void {
  beforeAll(async () => {
    const shape = { ha_mode: haMode, shards: '2', nodes: haMode === 'no_rep' ? '1' : '3', comps: '2' };
    const job = await installation.done('create_cluster', { ...shape, dbcfg: '1', max_connections: '60' });
    id = Number(job.attachment?.['cluster_id']);
    const [first = 0, second = 0] = (await cluster()).shards.map(({ shard_id: shard }) => shard);
    await session(0, async (own) => {
      for (const statement of writtenTables(first, second)) await own.query(statement);
      await own.query('INSERT INTO elsewhere SELECT i, 0 FROM generate_series(5, 200) i');
      await own.query("UPDATE audit SET note = repeat('x', 2000)");
    });
  });
  afterAll(() => installation.done('delete_cluster', { cluster_id: String(id) }));
}

/** Starts to move the tables to the shard on which they are not. */
async function submitMove(list: string, cutover = 'automatic') {
  const { shards } = await cluster();
  const from = await shardOf(list.split('.').at(-1) ?? '');
  const to = shards.find(({ shard_id: shard }) => shard !== from)?.shard_id;
  const paras = { cluster_id: String(id), src_shard_id: String(from), dst_shard_id: String(to) };
  const options = { table_list: list, with_linked: '1', drop_old_table: '1', reverse_window: '0', cutover };
  return { job: await installation.submit('expand_cluster', { ...paras, ...options }), from, to };
}

/**
 * Writes through these compute nodes meanwhile. Afterwards no acknowledged row and no money is missing, and the doctor
 * finds nothing.
 * @returns the errors of the writers
 */
async function whileWriting(comps: readonly number[], work: () => Promise<void>): Promise<readonly string[]> {
  const going = { on: true };
  const writing = comps.map((index) => session(index, (own) => writeMoving(own, (writers += 1), going)));
  try {
    await work();
  } finally {
    going.on = false;
    await Promise.allSettled(writing);
  }
  const written = await Promise.all(writing);
  await expectHealthy(installation.client, patienceMs, isIdle);
  const stored = new Set(await numbers('SELECT id AS n FROM audit'));
  expect(written.flatMap(({ acknowledged }) => acknowledged).filter((one) => !stored.has(one))).toEqual([]);
  await eventually(async () => {
    const total = 'SELECT (SELECT sum(balance) FROM accounts) + (SELECT sum(balance) FROM elsewhere) AS n';
    expect(await numbers(total)).toEqual([accounts * money]);
  });
  return written.flatMap(({ failures }) => failures);
}

async function untilBegun(job: number, step: string): Promise<void> {
  const hasBegun = ({ steps, phase }: JobJson): boolean =>
    phase === 'ended' || steps.some(({ path, started_at: at }) => path.endsWith(`/${step}`) && at !== null);
  const deadline = performance.now() + patienceMs;
  while (!hasBegun(await installation.client.job(job)) && performance.now() < deadline) await sleep(5);
}

/** Kills the primary of the old or the new shard as soon as the step has begun. */
async function moveThroughFailover(side: 'from' | 'to', step: string): Promise<void> {
  const { shards } = await cluster();
  const failures = await whileWriting([0, 1], async () => {
    const move = await submitMove(both);
    const { nodes = [] } = shards.find(({ shard_id: shard }) => shard === move[side]) ?? {};
    const pid = nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('there is no primary');
    await untilBegun(move.job, step);
    process.kill(pid, 'SIGKILL');
    const { status, error } = await installation.ended(move.job, patienceMs);
    expect({ status, error }).toEqual({ status: 'done', error: null });
    expect([await shardOf('audit'), await shardOf('accounts', 1)]).toEqual([move.to, move.to]);
  });
  // A failover ends running transactions, but no table is ever missing.
  expect(failures.filter((text) => /exist/u.test(text))).toEqual([]);
}

const steps = ['define', 'copy', 'import', 'follow', 'compare', 'switch', 'tidy'] as const;

describe('a move in a cluster with rbr', { timeout }, () => {
  withCluster('rbr');

  it.for(steps)('survives a failover of the old shard in the step %s', (step) =>
    moveThroughFailover('from', step),
  );

  it.for(steps)('survives a failover of the new shard in the step %s', (step) =>
    moveThroughFailover('to', step),
  );

  it.for(['copy', 'follow', 'compare'])('can be paused in the step %s', async (step) => {
    const failures = await whileWriting([0, 1], async () => {
      const { job, from, to } = await submitMove(both, 'manual');
      const ask = (jobType: string, more = {}) =>
        installation.client.submit({
          job_type: jobType,
          paras: { cluster_id: String(id), move_id: String(job), ...more },
        });
      await untilBegun(job, step);
      await ask('pause_move');
      await ask('set_cutover', { cutover: 'automatic' });
      await sleep(4000);
      expect([await shardOf('audit'), (await installation.client.job(job)).notes.at(-1)]).toEqual([
        from,
        expect.stringContaining('paused'),
      ]);
      await ask('resume_move');
      expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done' });
      expect(await shardOf('audit')).toBe(to);
    });
    expect(failures).toEqual([]);
  });

  it('and another one that is submitted at the same time both end well', async () => {
    const failures = await whileWriting([0, 1], async () => {
      const moves = await Promise.all([submitMove(both), submitMove('postgres.public.orders')]);
      for (const { job } of moves)
        expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done' });
      expect([await shardOf('audit'), await shardOf('lines')]).toEqual(moves.map(({ to }) => to));
    });
    expect(failures).toEqual([]);
  });

  it('is known to a compute node that was stopped meanwhile', async () => {
    const { hostaddr = '', port } = (await cluster()).comps[1] ?? {};
    const control = (verb: string) =>
      installation.done('control_instance', { hostaddr, port: String(port), control: verb });
    const failures = await whileWriting([0], async () => {
      await control('stop');
      const { job, to } = await submitMove(both);
      expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done' });
      await control('start');
      expect(await shardOf('accounts', 1)).toBe(to);
      expect(await numbers('SELECT count(*) AS n FROM accounts', 1)).toEqual([accounts]);
    });
    expect(failures).toEqual([]);
  });
});

describe('a move in a cluster with mgr', { timeout }, () => {
  withCluster('mgr');

  it.for(['from', 'to'] as const)('survives a failover of the shard "%s"', (side) =>
    moveThroughFailover(side, 'compare'),
  );
});

describe('a move in a cluster without replicas', { timeout }, () => {
  withCluster('no_rep');

  it('refuses no statement', async () => {
    const failures = await whileWriting([0, 1], async () => {
      const { job } = await submitMove(both);
      expect(await installation.ended(job, patienceMs)).toMatchObject({ status: 'done' });
    });
    expect(failures).toEqual([]);
  });
});
