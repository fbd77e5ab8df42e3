import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseError } from 'pg';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { RewritingCluster } from '../support/clusters/rewriting-cluster.ts';
import { expectHealthy, isIdle } from '../support/healthy.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

/** Sessions on two compute nodes race for the same values of keys that lack the distribution column. */

vi.setConfig({ testTimeout: 600_000, hookTimeout: 300_000 });

const patienceMs = 120_000;
const racers = 6;

/** Each tries to give the address $2 to the new row $1, in the partition of the tenant $3, and returns the rows that it has stored. */
const insert = 'INSERT INTO account (id, email, tenant)';
const ways: readonly string[] = [
  `${insert} VALUES ($1, $2, $3) RETURNING id`,
  `${insert} VALUES ($1, $2, $3) ON CONFLICT DO NOTHING RETURNING id`,
  `${insert} VALUES ($1, $2, $3) ON CONFLICT (email) DO UPDATE SET visits = account.visits + 1 RETURNING id`,
  `${insert} VALUES ($1, $2, $3), (-$1::int, NULL, $3::int + 1) RETURNING id`,
  'UPDATE account SET email = $2 WHERE id = $1 AND tenant = $3 RETURNING id',
  'UPDATE account SET email = $2, tenant = $3::int + 1 WHERE id = $1 RETURNING id',
];

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster: RewritingCluster;
let round = 0;
/** The acknowledged owner of each address. */
const owners = new Map<string, number>();

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.195',
    machines: 1,
  });
  probe = await CatalogProbe.open(installation.home);
  const shape = { ha_mode: 'rbr', shards: '2', nodes: '3', comps: '2', dbcfg: '1', max_connections: '60' };
  const job = await installation.done('create_cluster', shape);
  cluster = new RewritingCluster(probe, Number(job.attachment?.['cluster_id']));
  await cluster.row(`CREATE TABLE account (id int PRIMARY KEY, email text UNIQUE, tenant int, visits int DEFAULT 0)
    WITH (distribute_by = tenant, partitions = 6)`);
});
afterAll(async () => {
  await cluster?.endSessions();
  await probe?.close();
  await installation?.close();
});

/** Returns the SQLSTATEs of the attempts that have failed. */
async function race(until: () => Promise<unknown>): Promise<ReadonlySet<string>> {
  const sessions = await Promise.all(Array.from({ length: racers }, (_, n) => cluster.session(n % 2)));
  const failures = new Set<string>();
  const note = (error: unknown): null => {
    if (!(error instanceof DatabaseError)) throw error;
    failures.add(error.code ?? '');
    return null;
  };
  const runRound = async (): Promise<void> => {
    round += 1;
    const email = `${String(round)}@example.org`;
    const tries = sessions.map((session, n) => {
      // Every other round, all do the same.
      const way = ways[(round % 2 === 0 ? round / 2 : round + n) % ways.length] ?? '';
      return { session, way, id: round * racers + n, tenant: round + n * 7 };
    });
    for (const { session, way, id, tenant } of tries)
      if (way.startsWith('UPDATE'))
        await session.query(`${insert} VALUES ($1, NULL, $2)`, [id, tenant]).catch(note);
    await Promise.all(
      tries.map(async ({ session, way, id, tenant }) => {
        const result = await session.query<{ id: number }>(way, [id, email, tenant]).catch(note);
        if (result?.rows[0]?.id !== id) return;
        expect(owners.get(email), `a second owner of ${email}`).toBeUndefined();
        owners.set(email, id);
      }),
    );
  };
  const ended = new AbortController();
  const run = async (): Promise<void> => {
    while (!ended.signal.aborted) await runRound();
  };
  await Promise.all([run(), until().finally(() => ended.abort())]);
  return failures;
}

async function someWinners(count = 30): Promise<void> {
  const wanted = owners.size + count;
  await eventually(() => Promise.resolve(expect(owners.size).toBeGreaterThanOrEqual(wanted)), patienceMs);
}

async function expectOneOwnerEach(): Promise<void> {
  await expectHealthy(installation.client, patienceMs, isIdle);
  const { rows } = await (
    await cluster.session()
  ).query<{ id: number; email: string | null }>('TABLE account');
  const named = rows.filter(({ email }) => email !== null);
  const stored = new Map(named.map(({ email, id }) => [email, id]));
  expect(stored.size).toBe(named.length);
  expect(new Set(rows.map(({ id }) => id)).size).toBe(rows.length);
  expect([...owners].filter(([email, id]) => stored.get(email) !== id)).toEqual([]);
  await cluster.endSessions();
}

test('without faults, each address gets one owner', async () => {
  const failures = await race(() => someWinners(200));
  // In InnoDB, two that wait for one value in the same partition can be a deadlock when it becomes free.
  expect([...failures].filter((code) => code !== '40P01')).toEqual(['23505']);
  expect(owners.size).toBe(round);
  await expectOneOwnerEach();
});

test('through failovers', async () => {
  await race(async () => {
    for (const shard of [0, 1]) {
      await someWinners();
      const { nodes = [] } = (await installation.client.cluster(String(cluster.id))).shards[shard] ?? {};
      process.kill(nodes.find(({ role }) => role === 'source')?.pid ?? expect.fail('no primary'), 'SIGKILL');
      await sleep(100);
    }
    await someWinners();
  });
  await expectOneOwnerEach();
});

test('through a rebalance', async () => {
  const paras = { cluster_id: String(cluster.id) };
  await installation.done('add_shards', { ...paras, shards: '1', nodes: '3' });
  await race(async () => {
    await someWinners();
    await installation.done('rebalance', paras);
    await someWinners();
  });
  expect(
    await cluster.row('SELECT count(DISTINCT shard_id)::int AS n FROM kluster.partition_groups'),
  ).toEqual({ n: 3 });
  await expectOneOwnerEach();
});
