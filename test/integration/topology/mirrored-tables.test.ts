import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ComputeNode } from '../../../src/base/core/model.ts';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { withPostgres } from '../../../src/base/engines/postgres/connection.ts';
import type { SqlSession } from '../../../src/base/engines/sql.ts';
import { CatalogProbe, eventually } from '../../support/catalog/catalog-probe.ts';
import { TestInstallation } from '../../support/installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const network = '127.0.43';

let installation: TestInstallation;
let probe: CatalogProbe;
let id = 0;

beforeAll(async () => {
  installation = await TestInstallation.start(await scratchDirectory(), { network, machines: 2 });
  probe = await CatalogProbe.open(installation.home);
  const paras = { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '2', dbcfg: '1', max_connections: '50' };
  const job = await installation.done('create_cluster', paras);
  id = Number(job.attachment?.['cluster_id']);
});
afterAll(async () => {
  await probe?.close();
  await installation?.close();
});

async function comp(index: number): Promise<ComputeNode> {
  return (await probe.cluster(id)).comps[index] ?? expect.fail(`there is no compute node ${String(index)}`);
}

/** Changes of applications to mirrored tables; `n` is different in each round. */
const rounds: readonly ((session: SqlSession, writer: number, n: number) => Promise<unknown>)[] = [
  (session, writer, n) =>
    session.rows('INSERT INTO rates (id, code, amount) VALUES ($1, $2, $3)', [
      1_000_000 * writer + n,
      `w${String(writer)}-${String(n)}`,
      n,
    ]),
  (session, writer, n) =>
    session.rows('UPDATE rates SET amount = amount + 1, raw = $2 WHERE id = $1', [
      ((n * 7919) % 8000) + 1,
      new Uint8Array([writer, n % 256, 0, 39]),
    ]),
  (session, writer, n) =>
    session.rows('DELETE FROM rates WHERE id = $1', [((n * 104_729 + writer) % 8000) + 1]),
  (session, writer, n) =>
    session.rows(
      `INSERT INTO rates (id, code, amount) SELECT i, 'again-' || i || '-' || $2, -1 FROM generate_series($1::int, $1::int + 3) i
       ON CONFLICT DO NOTHING`,
      [((n * 31) % 8000) + 1, `${String(writer)}-${String(n)}`],
    ),
  (session, writer, n) =>
    session.rows(
      `INSERT INTO rates (id, code, amount) VALUES ($1, $2, 5) ON CONFLICT (id) DO UPDATE SET amount = rates.amount + excluded.amount`,
      [((n * 613) % 8000) + 1, `up-${String(writer)}-${String(n)}`],
    ),
  (session, writer, n) =>
    session.query(
      `BEGIN; UPDATE pairs SET value = value + 1 WHERE a = ${String(n % 50)} AND b = 'k'; ` +
        `INSERT INTO pairs VALUES (${String(n)}, 'w${String(writer)}', 0); COMMIT`,
    ),
];

/** A session of an application, for the duration of the test. */
async function session<T>(index: number, run: (session: SqlSession) => Promise<T>): Promise<T> {
  const { hostaddr, port } = await comp(index);
  const account = await probe.account(id, 'application');
  const patience = { connectTimeoutMs: 60_000, statementTimeoutMs: 60_000 };
  return withPostgres({ hostaddr, port, ...account, ...patience }, AbortSignal.timeout(170_000), run);
}

/** Writes until it is stopped; returns the errors. */
async function write(index: number, writer: number, going: { on: boolean }): Promise<readonly string[]> {
  const failures: string[] = [];
  const attempt = async (work: () => Promise<unknown>): Promise<void> => {
    try {
      await work();
    } catch (error) {
      failures.push(errorText(error));
    }
  };
  await attempt(() =>
    session(index, async (own) => {
      for (let n = 0; going.on && failures.length < 10; n += 1)
        await attempt(async () => rounds[n % rounds.length]?.(own, writer, n));
    }),
  );
  return failures;
}

/** All rows of the mirrored tables of a shard, read from MySQL. */
async function content(shard: number): Promise<unknown> {
  const { shards } = await probe.cluster(id);
  const { primary } = shards[shard] ?? expect.fail(`there is no shard ${String(shard)}`);
  return probe.onStorage(primary, async (session) => {
    const tables = await session.rows(
      `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES
        WHERE LOCATE('_$$_', TABLE_SCHEMA) > 0 AND TABLE_NAME <> 'here_only' ORDER BY TABLE_SCHEMA, TABLE_NAME`,
    );
    const found: unknown[] = [];
    for (const { db, name } of tables) {
      found.push([
        db,
        name,
        await session.query(`SELECT * FROM \`${String(db)}\`.\`${String(name)}\` ORDER BY 1, 2`),
      ]);
    }
    return found;
  });
}

it('brings mirrored tables to a new shard while they are written and defined through every compute node', async () => {
  await session(0, async (own) => {
    for (const statement of [
      'CREATE TABLE rates (id bigint PRIMARY KEY, code text UNIQUE, amount numeric, raw bytea, at timestamptz DEFAULT now()) WITH (shard = all)',
      "INSERT INTO rates (id, code, amount) SELECT i, 'c' || i, i / 3.0 FROM generate_series(1, 8000) i",
      'CREATE TABLE pairs (a int, b text, value double precision, PRIMARY KEY (a, b)) WITH (shard = all)',
      "INSERT INTO pairs SELECT i, 'k', i FROM generate_series(0, 3000) i",
      'CREATE TABLE emptied (id uuid PRIMARY KEY, doc jsonb, list int[]) WITH (shard = all)',
      'INSERT INTO emptied SELECT gen_random_uuid(), \'{"a": [1, 2.50]}\', ARRAY[i] FROM generate_series(1, 2000) i',
      'CREATE TABLE dropped (id int PRIMARY KEY) WITH (shard = all)',
      'CREATE TABLE here_only (id int PRIMARY KEY, rate bigint)',
      'CREATE MATERIALIZED VIEW drawn AS SELECT random()',
      'CREATE DATABASE "Other"',
    ]) {
      await own.query(statement);
    }
  });
  const going = { on: true };
  const writers = [write(0, 1, going), write(1, 2, going), write(1, 3, going)];
  const adding = installation.done('add_shards', { cluster_id: id, shards: '1', nodes: '1' });
  const defining = session(1, async (own) => {
    for (let n = 0; n < 8; n += 1) {
      await own.query(`CREATE TABLE late_${String(n)} (id int PRIMARY KEY, t text) WITH (shard = all)`);
      await own.query(`INSERT INTO late_${String(n)} VALUES (1, 'x'), (2, NULL)`);
      await own.query(`ALTER TABLE rates ADD COLUMN extra_${String(n)} int DEFAULT ${String(n)}`);
      if (n === 2) await own.query('DROP TABLE dropped');
      if (n === 3) await own.query('TRUNCATE emptied');
      if (n === 4) await own.query('ALTER TABLE late_0 RENAME TO later');
    }
  });
  await Promise.all([adding, defining]);
  going.on = false;
  expect((await Promise.all(writers)).flat()).toEqual([]);
  const first = await content(0);
  // With the rows of the materialized view.
  expect(first).toHaveLength(3 + 8 + 1);
  expect(await content(1)).toEqual(first);
});

it('is undone completely, also while a client locks a mirrored row', async () => {
  await session(0, async (holder) => {
    await holder.query('BEGIN');
    await holder.query("UPDATE pairs SET value = -1 WHERE a = 2000 AND b = 'k'");
    const job = await installation.submit('add_shards', { cluster_id: id, shards: '1', nodes: '1' });
    await eventually(async () => {
      const { steps } = await installation.client.job(job);
      expect(steps.find(({ path }) => path === 'add_shards/mirror/copy')?.state).toBe('running');
    }, 100_000);
    await session(1, async (own) => {
      await own.query("UPDATE pairs SET value = -2 WHERE a = 2001 AND b = 'k'");
      await own.query('CREATE TABLE undone (id int PRIMARY KEY, value int) WITH (shard = all)');
      await own.query('INSERT INTO undone VALUES (1)');
    });
    await installation.client.cancel(job);
    expect((await installation.ended(job)).status).toBe('failed');
    await holder.query('COMMIT');
  });
  expect((await probe.cluster(id)).shards).toHaveLength(2);
  expect(await probe.rows('SELECT * FROM kluster_mirrors_only')).toEqual([]);
  const [first] = (await probe.cluster(id)).shards;
  const recorded = 'SELECT COUNT(*) AS found FROM kunlun_sysdb.kluster_mirrors';
  expect(await probe.storageRow(first?.primary ?? expect.fail(), recorded)).toEqual({ found: 1 });
  expect(await content(1)).toEqual(await content(0));
});

it('refuses to delete a shard with another table, in a form whose reason XPanel shows', async () => {
  const [first] = (await probe.cluster(id)).shards;
  await session(0, (own) =>
    own.query(`CREATE TABLE single (id int PRIMARY KEY) WITH (shard = ${String(first?.id)})`),
  );
  const job = await installation.run('delete_shard', { cluster_id: id, shard_id: first?.id });
  expect(job).toMatchObject({
    status: 'failed',
    error: { message: expect.stringContaining('single') },
    attachment: { storage_state: 'failed', storage_hosts: '', error_code: 70_504 },
  });
});

it('deletes a shard with only mirrored tables, while clients write to them', async () => {
  const going = { on: true };
  const writers = [write(0, 4, going), write(1, 5, going)];
  const [, added] = (await probe.cluster(id)).shards;
  await installation.done('delete_shard', { cluster_id: id, shard_id: added?.id });
  going.on = false;
  expect((await Promise.all(writers)).flat()).toEqual([]);
  expect((await probe.cluster(id)).shards).toHaveLength(1);
});
