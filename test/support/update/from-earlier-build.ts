import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { definitionLogTable } from '../../../src/control/catalog/logs/cluster-logs.ts';
import { isCompacted } from '../../../src/control/catalog/logs/compaction.ts';
import { homeAt } from '../../../src/control/manager/home.ts';
import { CatalogProbe } from '../catalog/catalog-probe.ts';
import { changeConfig } from '../managers/change-config.ts';
import { installMs } from '../clone.ts';
import { kluster } from '../command-line.ts';
import { earlierBuild } from './earlier-build.ts';
import { timeAfterCommits } from '../time-after-commits.ts';
import { EarlierApplication } from './earlier-application.ts';
import { EarlierSite, patiently } from './earlier-site.ts';
import { earlierTables } from './earlier-tables.ts';

interface EarlierVersion {
  readonly commit: string;
  readonly extension: string;
  /** For its installation. */
  readonly hostaddr: string;
}

const size = ['--ha-mode', 'no_rep', '--shards', '2', '--nodes', '1', '--dbcfg', '1'];
const renewing = /index_earlier|rebuild_indexes/;

let home: string;
let site: EarlierSite;
const sessions: EarlierApplication[] = [];

async function connect(cluster: string, comp: number): Promise<EarlierApplication> {
  const url = await site.run('url', '--cluster', cluster, '--comp', String(comp));
  const session = await EarlierApplication.connect(url.trim(), `compute node ${String(comp)}`);
  sessions.push(session);
  return session;
}

const written = (): readonly number[] => sessions.flatMap(({ kept }) => kept);

/** @returns a session that writes through the restarted node */
async function restartNode(comp: number, writer: EarlierApplication): Promise<EarlierApplication> {
  await writer.end();
  await site.restartNode(comp);
  const session = await connect('1', comp);
  session.startWriting();
  return session;
}

async function expectRenewed(session: EarlierApplication): Promise<void> {
  const unready = `SELECT index_name::text, state, reason FROM kluster.index_states WHERE state <> 'ready'`;
  await expect.poll(() => session.rows(unready), patiently).toEqual([]);
  const unstamped = `SELECT ftrelid::regclass::text FROM pg_foreign_table
    WHERE 'stamps=2' <> ALL (ftoptions) AND ftrelid::regclass::text !~ '^kluster[.]'`;
  await expect.poll(() => session.rows(unstamped), patiently).toEqual([]);
  const names = earlierTables.map(({ name }) => `'${name}'`).join();
  const unknown = `SELECT unnest(ARRAY[${names}]) EXCEPT SELECT tablename::text FROM pg_stats`;
  await expect.poll(() => session.rows(unknown), patiently).toEqual([]);
}

async function expectUsable(session: EarlierApplication, ids: readonly number[]): Promise<void> {
  await expectRenewed(session);
  await session.expectContent(ids);
  await session.expectWorkingIndexes();
  await session.expectLongKeys();
}

/** A rebuild is no difference. */
async function doctorsReport(): Promise<string> {
  const { stdout, stderr } = await kluster(home, ['doctor']);
  expect.soft(stdout + stderr).toContain('No differences');
  return stdout;
}

/** Builds a commit from the history of git, and updates its installation while applications write. */
export function testUpdateFrom({ commit, extension, hostaddr }: EarlierVersion): void {
  vi.setConfig({ testTimeout: 900_000 });
  let first: EarlierApplication;
  let second: EarlierApplication;
  let restoreTime: string;

  beforeAll(async () => {
    site = await EarlierSite.install(await earlierBuild(commit));
    ({ home } = site);
    await site.run('up', '--hostaddr', hostaddr, '--no-cluster');
    await site.run('create-cluster', '--nick-name', 'kept', ...size, '--comps', '2', '--watch');
    [first, second] = [await connect('1', 1), await connect('1', 2)];
  }, 2 * installMs);
  afterAll(async () => {
    await Promise.allSettled(sessions.map((session) => session.end()));
    await kluster(home, ['down', '--purge']);
  });

  test('the earlier version stores tables and a backup', async () => {
    await first.expectRows(`SELECT extversion FROM pg_extension WHERE extname = 'kluster'`, [
      { extversion: extension },
    ]);
    await first.load();
    await first.rows('CREATE TABLE ticket (id serial PRIMARY KEY, weight float8)');
    await first.rows("SELECT lo_from_bytea(7001, 'first')");
    await second.rows("SELECT lo_from_bytea(7002, 'second')");
    const storage = ['--name', 'local', '--stype', 'LOCAL', '--path', join(home, '..', 'backups')];
    await site.run('create-backup-storage', ...storage, '--watch');
    await site.run('manual-backup-cluster', '--cluster-id', '1', '--urgent', '--watch');
    restoreTime = await timeAfterCommits();
    await second.writeRound();
    await first.expectContent(written());
  });

  test('applications work during the update, and the manager renews the indexes', async () => {
    EarlierApplication.expectsDeadlocks = extension === '1.2';
    for (const session of [first, second]) session.startWriting();
    await site.update();
    first = await restartNode(1, first);
    await expect.poll(() => first.kept.length, patiently).toBeGreaterThan(1);
    for (const table of earlierTables) {
      await first.expectFound(table, second.kept.at(-1) ?? 0);
      await second.expectFound(table, first.kept.at(-1) ?? 0);
    }
    for (const session of [first, second, first, second])
      await session.rows('INSERT INTO ticket SELECT FROM generate_series(1, 150)');
    const special = "UPDATE ticket SET weight = 'NaN' WHERE id = (SELECT min(id) FROM ticket)";
    // The other node would read the sentinel as a number.
    await first.rows(special, '22003');
    second = await restartNode(2, second);
    EarlierApplication.expectsDeadlocks = false;
    await expect.poll(doctorsReport, patiently).not.toMatch(renewing);
    await expectRenewed(await connect('1', 1));
    await first.rows(special);
    await second.expectRows('SELECT max(weight)::text FROM ticket', [{ max: 'NaN' }]);
    for (const session of [first, second]) await session.stopWriting();
    for (const session of [first, second]) await expectUsable(session, written());
    expect(await doctorsReport()).not.toContain('index');
  });

  test('the tables can be altered, and a new compute node uses their indexes', async () => {
    for (const { name } of earlierTables) {
      await first.rows(`ALTER TABLE ${name} ADD COLUMN added int DEFAULT 1`);
      await second.rows(`ALTER TABLE ${name} ALTER COLUMN added TYPE text`);
    }
    await site.run('add-comps', '--cluster-id', '1', '--comps', '1', '--watch');
    const third = await connect('1', 3);
    await third.writeRound();
    await expectUsable(third, written());
    await first.expectContent(written());
  });

  test('a compute node is made anew from a snapshot, and has the large objects of both earlier nodes', async () => {
    await second.end();
    const printed = await kluster(home, ['rebuild-comp', '--cluster-id', '1', '--comp-id', '2', '--watch']);
    expect(printed.stdout + printed.stderr).not.toMatch(/failed|made again|no new snapshot/);
    second = await connect('1', 2);
    await second.writeRound();
    await second.rows('INSERT INTO ticket DEFAULT VALUES');
    await expectUsable(second, written());
    await second.expectRows("SELECT encode(lo_get(7001) || lo_get(7002), 'escape') AS text", [
      { text: 'firstsecond' },
    ]);
  });

  test('the log of the earlier version is compacted, and gives a new compute node all definitions', async () => {
    const probe = await CatalogProbe.open(homeAt(home));
    onTestFinished(() => probe.close());
    const log = definitionLogTable((await probe.cluster(1)).name);
    await first.rows('CREATE VIEW churn AS SELECT 1; DROP VIEW churn;'.repeat(400));
    await changeConfig(homeAt(home), { retention: { definitionDays: 6 / 86_400 } });
    await site.restartProgram('manager');
    const verdict = async (): Promise<string | undefined> =>
      (await probe.rows(`SELECT id FROM ${log} WHERE NOT ${isCompacted} LIMIT 1`)).length === 0
        ? 'compacted'
        : (await readFile(homeAt(home).managerLog, 'utf8')).match(/.*DDL log.*/g)?.at(-1);
    await expect.poll(verdict, patiently).toBe('compacted');
    await changeConfig(homeAt(home), { retention: {} });
    await site.restartProgram('manager');
    // Without a snapshot, the node must apply the log.
    await probe.change('UPDATE kluster_all_ddl_snapshots SET postgres_major = 99');
    await site.run('add-comps', '--cluster-id', '1', '--comps', '1', '--watch');
    const fourth = await connect('1', 4);
    await fourth.writeRound();
    await fourth.rows('INSERT INTO ticket DEFAULT VALUES');
    await expectUsable(fourth, written());
    await first.expectContent(written());
  });

  test('the earlier backup is restored, and gets working indexes', async () => {
    await site.run('create-cluster', '--nick-name', 'restored', ...size, '--comps', '1', '--watch');
    const clusters = ['--src-cluster-id', '1', '--dst-cluster-id', '2'];
    await site.run('cluster-restore', ...clusters, '--restore-time', restoreTime, '--watch');
    const restored = await connect('2', (await site.comps(2))[0]?.comp_id ?? 0);
    await restored.writeRound();
    await expect.poll(doctorsReport, patiently).not.toMatch(renewing);
    await expectUsable(restored, restored.kept);
    expect(await doctorsReport()).not.toContain('index');
  });
}
