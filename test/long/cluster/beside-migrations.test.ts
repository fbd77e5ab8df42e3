import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { succeeds } from '../../support/command-line.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';

/** Jobs that begin while DDL on their tables is running. */

const network = '127.0.215';
const patiently = { timeout: 60_000 };

vi.setConfig({ testTimeout: 300_000 });

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1', max_connections: '50' };
  id = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
  await installation.done('create_backup_storage', {
    name: 'vault',
    stype: 'LOCAL',
    path: await ownDirectory(),
  });
  // Otherwise the first copy of a table would wait for this backup, and that for the migration.
  await installation.done('manual_backup_cluster', { cluster_id: String(id) });
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function onCompute<T>(work: (session: SqlSession) => Promise<T>): Promise<T> {
  const [comp] = (await probe.cluster(id)).comps;
  return probe.onCompute(comp ?? expect.fail('the cluster has no compute node'), work);
}

test('a move fails if its table has got a key since the copy was defined', async () => {
  const [from = expect.fail('no shard'), to] = (await probe.cluster(id)).shards;
  await onCompute(async (session) => {
    await session.query(
      `CREATE TABLE moved (id int PRIMARY KEY, code int) WITH (shard = ${String(from.id)})`,
    );
    await session.query('INSERT INTO moved VALUES (1, 1)');
  });
  const paras = { cluster_id: id, src_shard_id: from.id, dst_shard_id: to?.id ?? 0 };
  // Stands for a build that has begun before the job, when a compute node could not refuse it yet.
  const job = await probe.onStorage(from.primary, async (session) => {
    await session.query('START TRANSACTION');
    await session.query('UPDATE `postgres_$$_public`.moved SET code = 1');
    const move = await installation.submit('expand_cluster', {
      ...paras,
      table_list: 'postgres.public.moved',
    });
    const isCopying = async (): Promise<boolean> =>
      (await installation.client.job(move)).steps.some(
        ({ path, state }) => path.endsWith('/copy') && state === 'running',
      );
    await vi.waitUntil(isCopying, patiently);
    const build = probe.onStorage(from.primary, (other) =>
      other.query('ALTER TABLE `postgres_$$_public`.moved ADD UNIQUE KEY late (code), LOCK = EXCLUSIVE'),
    );
    const waiting =
      "SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'ALTER%' AND STATE LIKE 'Waiting%'";
    await vi.waitUntil(async () => (await session.query(waiting)).length > 0, patiently);
    await session.query('COMMIT');
    await build;
    return move;
  });
  expect(await installation.ended(job)).toMatchObject({
    status: 'failed',
    error: { kind: 'moving_table_defined' },
  });
  await installation.done('expand_cluster', { ...paras, table_list: 'postgres.public.moved' });
  await expect(
    onCompute((session) => session.query('INSERT INTO moved VALUES (2, 1)')),
  ).rejects.toMatchObject({
    sqlState: '23505',
  });
});

test('a move does not wait for a transaction on other tables of its new shard', async () => {
  const [from = 0, to = 0] = (await probe.cluster(id)).shards.map((shard) => shard.id);
  await onCompute(async (session) => {
    await session.query(`CREATE TABLE leaving (id int PRIMARY KEY) WITH (shard = ${String(from)})`);
    await session.query(`CREATE TABLE written (id int PRIMARY KEY) WITH (shard = ${String(to)})`);
    for (const statement of ['BEGIN', 'INSERT INTO written VALUES (1)']) await session.query(statement);
    const paras = {
      cluster_id: id,
      src_shard_id: from,
      dst_shard_id: to,
      table_list: 'postgres.public.leaving',
    };
    expect(await installation.run('expand_cluster', paras)).toMatchObject({ status: 'done' });
    await session.query('COMMIT');
  });
});

test.for([
  [
    'spread',
    'CREATE TABLE spread (id int PRIMARY KEY, note text)',
    ['ALTER TABLE spread SET (distribute_by = id, partitions = 2)'],
  ],
  [
    'parted',
    'CREATE TABLE parted (id int PRIMARY KEY, note text) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF parted DEFAULT',
    [
      'DELETE FROM parted WHERE id = 1',
      'CREATE TABLE first PARTITION OF parted FOR VALUES IN (1)',
      "INSERT INTO parted VALUES (1, 'row 1')",
    ],
  ],
] as const)(
  'a copy of the table %s has the partitions of a migration for which it has waited',
  async ([table, definition, migration]) => {
    const name = `postgres_$$_public.${table}`;
    const job = await onCompute(async (session) => {
      for (const statement of definition.split('; ')) await session.query(statement);
      await session.query(`INSERT INTO ${table} SELECT i, 'row ' || i FROM generate_series(1, 3) AS i`);
      for (const statement of ['BEGIN', `LOCK TABLE ${table}`, ...migration]) await session.query(statement);
      const backup = await installation.submit('logical_backup', { cluster_id: String(id), db_table: name });
      const waiting = "SELECT 1 FROM pg_locks WHERE NOT granted AND mode = 'AccessShareLock'";
      await vi.waitUntil(async () => (await session.query(waiting)).length > 0, patiently);
      await session.query('COMMIT');
      return backup;
    });
    expect(await installation.ended(job)).toMatchObject({ status: 'done' });
    const text = await succeeds(
      installation.home.directory,
      'fetch-table',
      '--cluster',
      String(id),
      '--db-table',
      name,
    );
    expect(text.match(/row \d/g)?.toSorted()).toEqual(['row 1', 'row 2', 'row 3']);
  },
);
