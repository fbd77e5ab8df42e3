import { afterAll, beforeAll, expect, test } from 'vitest';
import type { SqlRow } from '../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../support/installation.ts';
import { scratchDirectory } from '../support/scratch.ts';

const mebibyte = 1024 * 1024;

let installation: TestInstallation;
let probe: CatalogProbe;
let cluster = 0;
let [first, second] = [0, 0];

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network: '127.0.98', machines: 1 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1', dbcfg: '1' };
  cluster = Number((await installation.done('create_cluster', paras)).attachment?.['cluster_id']);
  [first = 0, second = 0] = (await probe.cluster(cluster)).shards.map(({ id }) => id);
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function run(statement: string): Promise<readonly SqlRow[]> {
  const [comp] = (await probe.cluster(cluster)).comps;
  return probe.onCompute(comp ?? expect.fail('no compute node'), (session) => session.query(statement));
}

const long = (letter: string, mebibytes: number): string =>
  `repeat('${letter}', ${String(mebibytes * mebibyte)})`;

test('a row that is longer than any statement moves, and moves back, while it is updated', async () => {
  await run(`CREATE TABLE film (id int PRIMARY KEY, n int, a text, b text) WITH (shard = ${String(first)})`);
  await run(`INSERT INTO film VALUES (1, 0, ${long('a', 35)}, ''), (2, 0, '', '')`);
  await run(`UPDATE film SET b = ${long('b', 35)} WHERE id = 1`);
  const ids = { cluster_id: String(cluster) };
  const move = await installation.submit('expand_cluster', {
    ...ids,
    src_shard_id: String(first),
    dst_shard_id: String(second),
    table_list: 'postgres.public.film',
    cutover: 'manual',
    drop_old_table: '1',
  });
  await eventually(async () => {
    const { notes, error } = await installation.client.job(move);
    expect(`${notes.join()} ${error?.message ?? ''}`).toContain('when set_cutover says so');
  }, 120_000);
  await run('UPDATE film SET n = n + 1');
  await installation.client.submit({
    job_type: 'set_cutover',
    paras: { ...ids, move_id: String(move), cutover: 'automatic' },
  });
  const { status, error } = await installation.ended(move);
  expect(status, error?.message).toBe('done');
  await run('UPDATE film SET n = n + 1');
  await installation.done('move_back', { ...ids, move_id: String(move), reverse_window: '0' });
  const same = `a = ${long('a', 35)} AND b = ${long('b', 35)}`;
  expect(
    await run(`WITH f AS MATERIALIZED (SELECT * FROM film) SELECT n, ${same} AS same FROM f ORDER BY id`),
  ).toEqual([
    { n: 2, same: true },
    { n: 2, same: false },
  ]);
  for (const { primary } of (await probe.cluster(cluster)).shards)
    expect(await probe.storageRow(primary, 'SELECT @@GLOBAL.max_allowed_packet AS n')).toEqual({
      n: 64 * mebibyte,
    });
}, 900_000);
