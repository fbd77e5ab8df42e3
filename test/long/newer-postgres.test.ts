import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Pool } from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isNewestPostgresUsed, newerPostgres } from '../../scripts/setup/newer-postgres.ts';
import type { ComputeNodeJson } from '../../src/base/core/api/rest-types.ts';
import {
  findMysql,
  findPostgres,
  type PostgresInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { majorOf } from '../../src/base/engines/installation/postgres-installation.ts';
import { ensureHome, homeAt } from '../../src/control/manager/home.ts';
import { kluster, status, succeeds } from '../support/command-line.ts';
import { scratchDirectory } from '../support/scratch.ts';
import { templateCache } from '../support/template-cache.ts';

const hostaddr = '127.0.6.41';
const clusterName = 'moved';

/** An application that writes and reads continuously, and counts errors. */
class Application {
  readonly failures: unknown[] = [];
  written = 0;
  readonly #pool: Pool;
  readonly #working: Promise<void>;
  #goesOn = true;

  constructor(url: string) {
    this.#pool = new Pool({ connectionString: url, max: 1 });
    this.#pool.on('error', (error) => this.failures.push(error));
    this.#working = this.#work();
  }

  async #work(): Promise<void> {
    while (this.#goesOn) {
      try {
        await this.#pool.query('INSERT INTO visits (place) VALUES ($1)', [this.written]);
        await this.#pool.query('SELECT count(*) FROM visits');
        this.written += 1;
      } catch (error) {
        this.failures.push(error);
      }
      await sleep(5);
    }
  }

  async query(sql: string): Promise<readonly unknown[]> {
    return (await this.#pool.query<Record<string, unknown>>(sql)).rows;
  }

  async end(): Promise<void> {
    this.#goesOn = false;
    await this.#working;
    await this.#pool.end();
  }
}

const searchedTexts = `CREATE TABLE texts (id int PRIMARY KEY, body text);
  CREATE FUNCTION stems(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN to_tsvector('english', $1); END$$;
  CREATE INDEX ON texts USING gin (to_tsvector('english', body));
  CREATE INDEX ON texts (stems(body));
  CREATE INDEX ON texts (lower(body));
  INSERT INTO texts SELECT id, CASE id WHEN 1 THEN 'added' ELSE 'word' || id END FROM generate_series(1, 2000) AS id`;
const searches = [
  "to_tsvector('english', body) @@ to_tsquery('english', 'added')",
  "stems(body) = stems('added')",
];
const outdated = "SELECT count(*)::int FROM kluster.index_states WHERE state = 'outdated'";

async function expectAllFound(application: Application): Promise<void> {
  for (const search of searches)
    expect(await application.query(`SELECT id FROM texts WHERE ${search} ORDER BY id`), search).toEqual([
      { id: -2 },
      { id: -1 },
      { id: 1 },
    ]);
}

/** The agent always finds the system's own versions, so the newer version must be in another directory. */
describe.skipIf(await isNewestPostgresUsed())('a cluster moves to a newer PostgreSQL', () => {
  let versions: Readonly<Record<'older' | 'newer', PostgresInstallation>>;
  let home: string;
  let places: string;

  beforeAll(async () => {
    versions = { older: await findPostgres(), newer: await newerPostgres() };
    const directory = await scratchDirectory();
    home = join(directory, 'home');
    const engines = join(directory, 'engines');
    places = join(engines, 'postgres', 'usr/lib/postgresql');
    await mkdir(places, { recursive: true });
    await symlink((await findMysql()).directory, join(engines, 'mysql'));
    await ensureHome(homeAt(home));
    await symlink(await templateCache(), join(homeAt(home).agentDirectory, 'templates'));
    process.env['KLUSTER_ENGINES'] = engines;
    // The extension must be built for the newer version first.
  }, 600_000);
  afterAll(async () => {
    await kluster(home, ['down', '--purge']);
  });

  /** Like setup, while everything runs. */
  async function install(which: 'older' | 'newer'): Promise<void> {
    await symlink(versions[which].directory, join(places, String(majorOf(versions[which]))));
  }

  const at = (comp: number): readonly string[] => ['--cluster', clusterName, '--comp', String(comp)];

  async function applicationAt(comp: number): Promise<Application> {
    return new Application((await succeeds(home, 'url', ...at(comp), '--application')).trim());
  }

  async function versionAt(comp: number): Promise<string | undefined> {
    const printed = await succeeds(home, 'connect', ...at(comp), '--', '-Atc', 'SHOW server_version');
    return printed.trim().split(' ')[0];
  }

  async function makeCluster(): Promise<{ readonly id: string; readonly comp: ComputeNodeJson }> {
    await succeeds(home, 'up', '--hostaddr', hostaddr, '--no-cluster');
    const size = ['--ha-mode', 'no_rep', '--shards', '1', '--nodes', '1', '--comps', '1'];
    await succeeds(home, 'create-cluster', '--nick-name', clusterName, ...size, '--watch');
    const [cluster] = (await status(home)).clusters;
    const comp = cluster?.comps[0];
    if (comp === undefined) throw new Error('the new cluster has no compute node');
    return { id: String(cluster?.cluster_id), comp };
  }

  test('one compute node after the other, and no statement fails', { timeout: 400_000 }, async () => {
    await install('older');
    const { id, comp } = await makeCluster();
    const first = comp.comp_id;
    const table =
      'CREATE TABLE visits (id bigserial PRIMARY KEY, place int NOT NULL); GRANT ALL ON visits, visits_id_seq TO PUBLIC';
    await succeeds(home, 'connect', ...at(first), '--', '-c', table);

    // An existing data directory keeps its major version after a restart.
    await install('newer');
    const instance = ['--hostaddr', hostaddr, '--port', String(comp.port)];
    await succeeds(home, 'control-instance', ...instance, '--control', 'restart', '--watch');
    expect(await versionAt(first)).toBe(versions.older.version);

    const before = await applicationAt(first);
    await before.query(searchedTexts);
    await succeeds(home, 'add-comps', '--cluster-id', id, '--comps', '1', '--watch');
    const comps = (await status(home)).clusters[0]?.comps ?? [];
    const second = comps.find((one) => one.comp_id !== first)?.comp_id ?? 0;
    expect(await versionAt(second)).toBe(versions.newer.version);

    // Both compute nodes work and apply each other's DDL.
    const after = await applicationAt(second);
    await after.query('CREATE TABLE made_by_newer (a int PRIMARY KEY, b text NOT NULL DEFAULT $$x$$)');
    await before.query('INSERT INTO made_by_newer VALUES (1)');
    await before.query('ALTER TABLE made_by_newer ADD COLUMN c numeric(10, 2)');
    expect(await after.query('SELECT * FROM made_by_newer')).toEqual([{ a: 1, b: 'x', c: null }]);

    // The two versions have different stems for this word.
    await after.query("INSERT INTO texts VALUES (-1, 'added')");
    await before.query("INSERT INTO texts VALUES (-2, 'added')");
    for (const application of [before, after]) await expectAllFound(application);
    expect(await before.query(outdated)).toEqual([{ count: 0 }]);
    expect(await after.query(outdated)).toEqual([{ count: searches.length }]);

    await before.end();
    await succeeds(home, 'delete-comp', '--cluster-id', id, '--comp-id', String(first), '--watch');
    const { written } = after;
    await expect.poll(() => after.written, { timeout: 30_000 }).toBeGreaterThan(written + 10);
    await expect
      .poll(() => after.query(outdated), { timeout: 120_000, interval: 500 })
      .toEqual([{ count: 0 }]);
    await expectAllFound(after);
    await after.end();
    expect([...before.failures, ...after.failures]).toEqual([]);
    expect(before.written).toBeGreaterThan(0);
  });
});
