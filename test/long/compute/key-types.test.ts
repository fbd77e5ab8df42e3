import { DatabaseError, type Client } from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { JsonObject } from '../../../src/base/core/json.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { columnTypes, commonObjects } from '../../support/lifetime/column-types.ts';
import { connect } from '../../support/lifetime/twins.ts';
import { scratchDirectory } from '../../support/scratch.ts';

/** A lifetime has few tables, and so few types of keys. Here each type is the primary key of a table. */

const tables = columnTypes
  .filter(({ key }) => key !== null)
  .map((type) => ({ type, name: `key_${type.sql.replaceAll(/\W/g, '_')}` }));

let installation: TestInstallation;
let probe: CatalogProbe;
let session: Client;
let address: Omit<Parameters<typeof connect>[0], 'database'>;
let cluster = 0;
let [first, second] = [0, 0];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.99', machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  cluster = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
  const { shards, comps } = await probe.cluster(cluster);
  [first = 0, second = 0] = shards.map(({ id }) => id);
  const { hostaddr: host, port } = comps[0] ?? expect.fail('there is no compute node');
  address = { host, port, ...(await probe.account(cluster, 'compute_superuser')) };
  session = await connect({ ...address, database: 'postgres' });
  for (const statement of commonObjects) await session.query(statement);
  for (const { type, name } of tables) {
    for (const table of [name, `new_${name}`])
      await session.query(
        `CREATE TABLE ${table} (key ${type.sql} PRIMARY KEY, n int) WITH (shard = ${String(first)})`,
      );
    for (const key of [...[1, 2, 300, 9999].map(type.value), ...type.odd])
      await session.query(`INSERT INTO ${name} VALUES ($1, 0) ON CONFLICT DO NOTHING`, [key]);
  }
});
afterAll(async () => {
  await session?.end();
  await probe?.close();
  await installation?.close();
});

/** Changes all rows again and again while the job runs. Returns how often this was committed. */
async function underWrites(
  jobType: string,
  paras: JsonObject,
  changes = tables.map(({ name }) => `UPDATE ${name} SET n = n + 1`).join(';'),
): Promise<number> {
  const job = await installation.submit(jobType, paras);
  let rounds = 0;
  while ((await installation.client.job(job)).phase !== 'ended') {
    try {
      await session.query(changes);
      rounds += 1;
    } catch (error) {
      // The tables are closed at the end of a repartitioning. Before, jobs lock them in another order than this transaction.
      if (!(error instanceof DatabaseError) || !['55000', '40P01'].includes(error.code ?? '')) throw error;
    }
  }
  expect(await installation.ended(job)).toMatchObject({ status: 'done', error: null });
  return rounds;
}

async function rowsOf(prefix: string, added = 0): Promise<readonly string[]> {
  const all = tables.map(
    ({ name }) => `SELECT concat_ws(' ', '${name}', key, n + ${String(added)}) AS v FROM ${prefix}${name}`,
  );
  return (await session.query<{ v: string }>(all.join(' UNION ALL '))).rows.map(({ v }) => v).toSorted();
}

test('tables with every type of key move while their rows change', async () => {
  const before = await rowsOf('');
  const rounds = await underWrites('expand_cluster', {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    table_list: tables.map(({ name }) => `postgres.public.${name}`),
    drop_old_table: '1',
    reverse_window: '0',
  });
  expect(await rowsOf('', -rounds)).toEqual(before);
});

test('tables with every type of key are repartitioned while their rows change', async () => {
  const before = await rowsOf('');
  const rounds = await underWrites('repartition_tables', {
    src_cluster_id: cluster,
    dst_cluster_id: cluster,
    repartition_tables: tables
      .map(({ name }) => `postgres.public.${name}=>postgres.public.new_${name}`)
      .join(),
  });
  expect(await rowsOf('new_', -rounds)).toEqual(before);
});

test('long values in keys are rewritten, moved and repartitioned while rows get other keys', async () => {
  const columns = 'n int, word text, seal bytea, code text, PRIMARY KEY (word, seal)';
  await session.query(`CREATE TABLE long_keys (${columns}, UNIQUE (code)) WITH (shard = ${String(first)});
    CREATE TABLE new_long_keys (${columns}) PARTITION BY HASH (word);
    CREATE TABLE new_long_keys_0 PARTITION OF new_long_keys FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE new_long_keys_1 PARTITION OF new_long_keys FOR VALUES WITH (MODULUS 2, REMAINDER 1);
    CREATE TEMP TABLE twin AS SELECT n, repeat('%€', n * 10) || n AS word, decode(repeat('ff00ff', n * 17 % 900), 'hex') AS seal,
      repeat('c', n * 20) AS code FROM generate_series(1, 60) AS n;
    INSERT INTO long_keys SELECT * FROM twin`);
  const changes = ['long_keys', 'twin']
    .map(
      (table) =>
        `UPDATE ${table} SET word = left(word, -2) || left(md5(word), 2), code = code || 'd' WHERE n % 2 = 0`,
    )
    .join(';');
  const digest = async (table: string): Promise<unknown> =>
    (await session.query(`SELECT n::int, md5(entry::text) FROM ${table} AS entry ORDER BY n`)).rows;

  const migration = await connect({ ...address, database: 'postgres' });
  onTestFinished(() => migration.end());
  const notices: unknown[] = [];
  migration.on('notice', ({ message }) => notices.push(message));
  await migration.query('SET kluster.small_table_rows = 0');
  const rewrite = migration.query('ALTER TABLE long_keys ALTER n TYPE bigint').then(() => true);
  while (!(await Promise.race([rewrite, session.query(changes).then(() => false)])));
  expect(notices).toEqual([]);

  const move = {
    cluster_id: cluster,
    src_shard_id: first,
    dst_shard_id: second,
    drop_old_table: '1',
    reverse_window: '0',
  };
  await underWrites('expand_cluster', { ...move, table_list: ['postgres.public.long_keys'] }, changes);
  expect(await digest('long_keys')).toEqual(await digest('twin'));

  await session.query('ALTER TABLE new_long_keys ALTER n TYPE bigint');
  const repartition_tables = 'postgres.public.long_keys=>postgres.public.new_long_keys';
  await underWrites(
    'repartition_tables',
    { src_cluster_id: cluster, dst_cluster_id: cluster, repartition_tables },
    changes,
  );
  expect(await digest('new_long_keys')).toEqual(await digest('twin'));
});
