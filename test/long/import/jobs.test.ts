import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { EngineSqlError } from '../../../src/base/engines/sql-error.ts';
import { numberOf, type SqlAddress } from '../../../src/base/engines/sql.ts';
import { diagnostics, leaks } from '../../support/api/diagnostics-archive.ts';
import { definitionsOf, ImportGround, rowsAt } from '../../support/import/import-ground.ts';
import { startSourceServer, type SourceServer } from '../../support/import/source-server.ts';
import { onMetadata } from '../../support/nothing-left.ts';
import { scratchDirectory, storagePath } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

/** The jobs and the watch of an import, through the command line, while something else happens. */

const timeout = 400_000;
const patience = { timeout: 120_000, interval: 300 };

let ground: ImportGround;
let source: SourceServer;
let databases = 0;

beforeAll(async () => {
  source = await startSourceServer(await scratchDirectory());
  ground = await ImportGround.start('127.0.117', 2);
  await ground.createCluster('main', { comps: '2' });
});
afterAll(async () => {
  await source?.stop();
  await ground?.close();
});
afterEach(async () => {
  const { installation } = ground;
  for (const { hostaddr } of installation.machines)
    if (!installation.agents.has(hostaddr)) await installation.startAgent(hostaddr);
});

/** A new database on the source. */
async function shop() {
  databases += 1;
  const database = `shop${String(databases)}`;
  const old: SqlAddress = await source.addDatabase(database);
  await rowsAt(
    old,
    `CREATE TABLE orders (id bigserial PRIMARY KEY, note text); CREATE TABLE log (note text);
     INSERT INTO orders (note) SELECT 'first' FROM generate_series(1, 2000); INSERT INTO log VALUES ('first')`,
  );
  const from = source.url.replace('/shop', `/${database}`);
  return {
    database,
    old,
    fresh: await ground.address(database),
    words: ['--from', from, '--password-file', source.passwordFile, '--distribute', 'orders=note'],
    paras: { cluster_id: 'main', from, password: source.address.password },
    before: await definitionsOf(source, database),
  };
}

const write = (address: SqlAddress, note: string) =>
  rowsAt(
    address,
    `INSERT INTO public.orders (note) VALUES ('${note}'); INSERT INTO public.log VALUES ('${note}')`,
  );

async function count(address: SqlAddress, note: string): Promise<number> {
  const [row = {}] = await rowsAt(address, `SELECT count(*) AS n FROM public.orders WHERE note = '${note}'`);
  return numberOf(row, 'n');
}

async function expectFlow(from: SqlAddress, to: SqlAddress, note: string): Promise<void> {
  await write(from, note);
  await expect.poll(() => count(to, note), patience).toBe(1);
}

const isRefused = (address: SqlAddress): Promise<boolean> =>
  write(address, 'forbidden').then(
    () => false,
    (error: unknown) => error instanceof EngineSqlError && error.sqlState === '25006',
  );

const metadata = (query: string) => onMetadata(ground.installation, (session) => session.query(query));

async function workingMachine(): Promise<string> {
  const [row] = await metadata(
    "SELECT workers ->> '$[last].hostaddr' AS host FROM kluster_imports ORDER BY id DESC LIMIT 1",
  );
  return String(row?.['host']);
}

const slots = async (): Promise<number> => (await source.query('SELECT FROM pg_replication_slots')).length;

async function doctor(): Promise<string> {
  return (await ground.kluster('doctor')).stdout;
}

describe('an import', { timeout }, () => {
  it('is cut over and finished, and never shows its password', async () => {
    const { old, fresh, words, database } = await shop();
    expect(await ground.succeeds(...words)).toMatch(/phase +following/);
    await expectFlow(old, fresh, 'followed');
    expect(await isRefused(fresh)).toBe(true);
    expect(await ground.fails(...words)).toMatch(/is being imported from/);
    for (const word of ['return', 'finish'])
      expect(await ground.fails(word)).toMatch(/in the phase "following"/);
    expect((await ground.kluster('delete-cluster', '--cluster-id', 'main')).stderr).toMatch(
      /is being imported/,
    );
    await ground.succeeds('compare');
    await ground.when((one) => one.lag_seconds !== null && one.slot_bytes !== null);
    const metrics = await (await fetch(`${ground.installation.client.url}/metrics`)).text();
    expect(metrics).toMatch(new RegExp(`^kluster_import_lag_seconds.*${database}`, 'm'));
    expect(leaks(await diagnostics(ground.installation.home), [source.address.password])).toEqual([]);
    for (const table of ['kluster_imports', 'kluster_jobs', 'cluster_general_job_log'])
      expect(JSON.stringify(await metadata(`SELECT * FROM ${table}`))).not.toContain(source.address.password);

    expect(await ground.succeeds('cut-over')).toMatch(/writes +go to the cluster/);
    expect([await slots(), await isRefused(old)]).toEqual([0, true]);
    await expectFlow(fresh, old, 'back');
    const deletion = await ground.installation.run('delete_shard', { cluster_id: 'main', shard_id: '2' });
    expect(deletion.error?.kind).toBe('import_under_way');
    expect(await ground.fails('cancel')).toMatch(/kluster import return/);
    expect(await ground.succeeds('finish')).toMatch(/phase +finished/);
    expect(await isRefused(old)).toBe(true);
    await rowsAt(fresh, 'ALTER TABLE orders ADD COLUMN later int');
    expect(await metadata('SELECT 1 FROM kluster_imports WHERE sealed_source IS NOT NULL')).toEqual([]);
  });

  it('proposes the shard with the least data', async () => {
    const { paras } = await shop();
    const placements = async (): Promise<readonly string[]> => [
      ...new Set(
        JSON.stringify(await ground.done('check_import', paras)).match(/(?<="placement":")shard \d+/g),
      ),
    ];
    expect(await placements()).toEqual(['shard 1']);
    const cluster = await ground.address('postgres');
    await rowsAt(
      cluster,
      `CREATE TABLE ballast WITH (shard = 1) AS SELECT repeat('x', 1000000) FROM generate_series(1, 70)`,
    );
    onTestFinished(async () => {
      await rowsAt(cluster, 'DROP TABLE ballast');
    });
    expect(await placements()).toEqual(['shard 2']);
  });

  it('is cancelled during the copy and while it waits for its window, and starts again', async () => {
    const { old, fresh, words, database, before } = await shop();
    await rowsAt(old, 'INSERT INTO log SELECT repeat(md5(n::text), 30) FROM generate_series(1, 30000) n');
    const expectNothing = async (): Promise<void> => {
      expect(await definitionsOf(source, database)).toEqual(before);
      expect(await ground.databases()).not.toContain(database);
    };
    await ground.succeeds(...words, '--pv-limit', '1M', '--no-watch');
    await ground.when((one) => one.database === database && one.phase === 'copying' && one.copied_rows > 0);
    expect(await ground.succeeds('cancel')).toMatch(/phase +cancelled/);
    await expectNothing();

    await rowsAt(old, 'TRUNCATE log');
    const hour = (offset: number): string =>
      `${String((new Date().getUTCHours() + offset) % 24).padStart(2, '0')}:00`;
    expect(await ground.succeeds(...words, '--cutover', `${hour(3)}-${hour(4)}`)).toMatch(/phase +following/);
    await write(old, 'still here');
    await ground.succeeds('cancel');
    await expectNothing();

    expect(await ground.succeeds(...words, '--cutover', 'automatic')).toMatch(/phase +cut over/);
    await write(fresh, 'last');
    await ground.succeeds('finish', '--open-source');
    await write(old, 'opened');
    expect(await count(old, 'last')).toBe(1);
    expect(await definitionsOf(source, database)).toEqual(before);
  });

  it('flows in both directions after the loss of an agent, new passwords and a crash of the source', async () => {
    const { installation } = ground;
    const { old, fresh, words, database, before } = await shop();
    await ground.succeeds(...words);
    const disturb = async (from: SqlAddress, to: SqlAddress, round: string): Promise<void> => {
      const lost = await workingMachine();
      await installation.killAgent(lost);
      await expectFlow(from, to, `${round} without the agent`);
      await installation.startAgent(lost);
      await source.crash();
      await expectFlow(from, to, `${round} after the crash`);
      await expect
        .poll(() => metadata('SELECT 1 FROM kluster_imports WHERE JSON_LENGTH(workers) > 1'), patience)
        .toEqual([]);
    };
    await disturb(old, fresh, 'forward');
    await ground.done('rotate_secrets', {});
    await ground.done('rotate_passwords', { cluster_id: 'main' });
    await source.restart();
    await expectFlow(old, fresh, 'rotated');
    await ground.succeeds('cut-over');
    await disturb(fresh, old, 'back');
    await ground.succeeds('return');
    await write(old, 'returned');
    await ground.succeeds('finish');
    expect(await isRefused(fresh)).toBe(true);
    expect(await definitionsOf(source, database)).toEqual(before);
    expect(await rowsAt(old, 'SELECT note FROM log GROUP BY note HAVING count(*) > 1')).toEqual([]);
  });

  it('waits for a new password of the source', async () => {
    const { old, fresh, words } = await shop();
    await ground.succeeds(...words);
    await rowsAt(source.superuser, "ALTER ROLE owner PASSWORD 'Another-2'");
    onTestFinished(async () => {
      await rowsAt(source.superuser, `ALTER ROLE owner PASSWORD '${source.address.password}'`);
    });
    await source.restart();
    await ground.when(({ problem }) => problem?.includes('password authentication failed') === true);
    expect(await ground.fails('update', '--password-file', source.passwordFile)).toMatch(
      /authentication failed/,
    );
    const file = join(await scratchDirectory(), 'password');
    await writeFile(file, 'Another-2');
    await ground.succeeds('update', '--password-file', file);
    await expectFlow({ ...old, password: 'Another-2' }, fresh, 'again');
    await ground.when(({ problem }) => problem === null);
    await ground.succeeds('cancel');
  });

  it('drops its slot at the limit, also while no agent answers', async () => {
    const { installation } = ground;
    const { old, words, database, before } = await shop();
    await ground.succeeds(...words, '--slot-limit', '8 MB');
    for (const hostaddr of installation.agents) await installation.killAgent(hostaddr);
    await rowsAt(old, 'INSERT INTO log SELECT repeat(md5(n::text), 30) FROM generate_series(1, 15000) n');
    expect((await ground.when((one) => one.is_stopped)).problem).toMatch(/the limit is 8\.0 MiB/);
    await expect.poll(slots, patience).toBe(0);
    // The agent continues the operation that it had.
    for (const { hostaddr } of installation.machines) await installation.startAgent(hostaddr);
    await expect
      .poll(() => metadata("SELECT 1 FROM kluster_imports WHERE workers <> '[]'"), patience)
      .toEqual([]);
    expect(await slots()).toBe(0);
    expect(await doctor()).toMatch(/import_stopped/);
    const alarms = async () => (await installation.client.alarms()).alarms.map(({ type }) => type);
    await expect.poll(alarms, patience).toContain('import_exception');
    expect(await ground.fails('cut-over')).toMatch(/the limit is/);
    await ground.succeeds('cancel');
    expect(await definitionsOf(source, database)).toEqual(before);
  });

  it('is ended without a side that is lost', async () => {
    const first = await shop();
    await ground.succeeds(...first.words, '--cutover', 'automatic');
    await ground.succeeds('finish', '--without-cluster', '--open-source');
    expect(await definitionsOf(source, first.database)).toEqual(first.before);

    const { words, database } = await shop();
    await ground.succeeds(...words);
    await rowsAt(source.superuser, `DROP DATABASE ${database} WITH (FORCE)`).catch(async () => {
      // A database with an active slot cannot be dropped.
      await rowsAt(source.superuser, `ALTER DATABASE ${database} ALLOW_CONNECTIONS false`);
      await source.restart();
      await rowsAt(source.superuser, `DROP DATABASE ${database} WITH (FORCE)`);
    });
    expect(await ground.fails('cancel')).toMatch(/does not exist/);
    await ground.when(({ phase, problem }) => phase === 'cancelling' && problem !== null);
    await ground.succeeds('cancel', '--without-source');
    expect(await ground.databases()).not.toContain(database);
  });

  it('stops after DDL on the source that it cannot follow', async () => {
    const { old, words } = await shop();
    await ground.succeeds(...words);
    await rowsAt(old, 'CREATE UNLOGGED TABLE old_orders (id int)');
    await write(old, 'changed');
    expect((await ground.when((one) => one.is_stopped)).problem).toMatch(/orders/);
    await expect.poll(slots, patience).toBe(0);
    await ground.succeeds('cancel');
  });

  it('leaves backups that restore to an open cluster, which does not write to the source', async () => {
    const { old, fresh, words, database } = await shop();
    const path = await storagePath();
    await ground.done('create_backup_storage', { name: 'disk', stype: 'LOCAL', path });
    await ground.succeeds(...words);
    // The backup includes the metadata server, whose passwords change here.
    await ground.done('rotate_secrets', {});
    await ground.done('manual_backup_cluster', { cluster_id: 'main' });
    await expectFlow(old, fresh, 'before');
    const following = await timeAfterCommits();
    await sleep(1500);
    await ground.succeeds('cut-over');
    await expectFlow(fresh, old, 'after');
    for (const [time, after] of [
      [following, 0],
      [await timeAfterCommits(), 1],
    ] as const) {
      await ground.createCluster('copy');
      await ground.done('cluster_restore', {
        src_cluster_id: 'main',
        dst_cluster_id: 'copy',
        restore_time: time,
      });
      const { hostaddr, port, user, password } = await ground.address(database, 'copy');
      const copy = { hostaddr, port, user, password, database };
      expect([await count(copy, 'before'), await count(copy, 'after')]).toEqual([1, after]);
      await rowsAt(
        copy,
        "INSERT INTO orders (note) VALUES ('restored'); ALTER TABLE orders ADD COLUMN later int",
      );
      expect(await rowsAt(copy, 'SELECT note FROM orders ORDER BY id DESC LIMIT 1')).toEqual([
        { note: 'restored' },
      ]);
      await ground.done('delete_cluster', { cluster_id: 'copy' });
    }
    await expectFlow(fresh, old, 'last');
    expect(await count(old, 'restored')).toBe(0);
    await ground.succeeds('finish');
  });
});

// Each step costs the start of a manager.
describe('a manager that is killed at every step', { timeout: 3 * timeout }, () => {
  async function survives(jobType: string, paras: Record<string, string>): Promise<void> {
    const faults = { mode: 'kill-everywhere', file: join(await scratchDirectory(), 'points') };
    const { job, kills } = await ground.installation.survive(jobType, paras, faults);
    expect(job.error).toBeNull();
    expect(kills).toBeGreaterThan(5);
  }

  it('imports, and cancels', async () => {
    const { old, fresh, paras, database, before } = await shop();
    await survives('import_database', paras);
    await expectFlow(old, fresh, 'followed');
    await survives('cancel_import', { cluster_id: 'main' });
    expect(await definitionsOf(source, database)).toEqual(before);
    expect(await ground.databases()).not.toContain(database);
  });

  it('cuts over, returns and finishes', async () => {
    const { old, fresh, words, database, before } = await shop();
    await ground.succeeds(...words);
    await write(old, 'old');
    await survives('cut_over_import', { cluster_id: 'main' });
    expect([await isRefused(old), await count(fresh, 'old')]).toEqual([true, 1]);
    await write(fresh, 'new');
    await survives('return_import', { cluster_id: 'main' });
    expect([await isRefused(fresh), await count(old, 'new')]).toEqual([true, 1]);
    await survives('finish_import', { cluster_id: 'main' });
    await write(old, 'returned');
    expect(await definitionsOf(source, database)).toEqual(before);
  });
});
