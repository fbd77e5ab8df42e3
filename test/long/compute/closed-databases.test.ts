import { expect, onTestFinished, test } from 'vitest';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.120';

test('jobs neither miss nor lose the tables of a closed database', async () => {
  const installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 1 });
  onTestFinished(() => installation.close());
  const probe = await CatalogProbe.open(installation.home);
  onTestFinished(() => probe.close());
  const size = { shards: '1', nodes: '1' };
  const created = await installation.done('create_cluster', {
    ...size,
    ha_mode: 'no_rep',
    comps: '1',
    dbcfg: '1',
  });
  const id = Number(created.attachment?.['cluster_id']);
  const { comps, shards } = await probe.cluster(id);
  const { hostaddr, port } = comps[0] ?? expect.fail();
  const address = { hostaddr, port, ...(await probe.account(id, 'application')), statementTimeoutMs: 60_000 };
  const run = (database: string, text: string) =>
    withPostgres({ ...address, database }, AbortSignal.timeout(60_000), (session) => session.query(text));

  await run('postgres', 'CREATE DATABASE mould');
  await run(
    'mould',
    'CREATE TABLE kind (id int PRIMARY KEY) WITH (shard = all); INSERT INTO kind VALUES (1); CREATE TABLE single ()',
  );
  await run('postgres', 'ALTER DATABASE mould ALLOW_CONNECTIONS false');
  const refused = await installation.run('add_shards', { ...size, cluster_id: id });
  expect(refused.error?.message).toContain('may have mirrored tables: mould');
  await run('postgres', 'ALTER DATABASE mould ALLOW_CONNECTIONS true');
  await installation.done('add_shards', { ...size, cluster_id: id });
  await run('postgres', 'ALTER DATABASE mould ALLOW_CONNECTIONS false');
  const kept = await installation.run('delete_shard', { cluster_id: id, shard_id: shards[0]?.id });
  expect(kept.error?.message).toContain('single');
  await run('postgres', 'CREATE DATABASE casting TEMPLATE mould');
  expect(await run('casting', 'DELETE FROM kind RETURNING id')).toEqual([{ id: 1 }]);
});
