import { chmod, mkdir, stat, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { isNewestPostgresUsed, newerPostgres } from '../../../scripts/setup/newer-postgres.ts';
import {
  enginesDirectory,
  findPostgres,
  type PostgresInstallation,
} from '../../../src/base/engines/installation/installation.ts';
import { libraryDirectory } from '../../../src/base/engines/installation/postgres-extension.ts';
import { majorOf } from '../../../src/base/engines/installation/postgres-installation.ts';
import { scratchDirectory } from '../../support/scratch.ts';
import { AuditedTransfers, rowsAt } from '../../support/update/audited-transfers.ts';
import { UpdateGround, updateMs } from '../../support/update/update-ground.ts';

vi.setConfig({ testTimeout: updateMs, hookTimeout: updateMs });

/** All compute nodes have them, so they are no obstacle. */
const definitions = `
  CREATE ROLE reader; CREATE SCHEMA app; CREATE EXTENSION citext;
  CREATE TYPE app.mood AS ENUM ('good'); CREATE TYPE app.span AS RANGE (subtype = float8);
  CREATE TABLE app.notes (id serial PRIMARY KEY, mood app.mood, parent int REFERENCES app.notes) PARTITION BY HASH (id);
  CREATE TABLE app.all_notes PARTITION OF app.notes FOR VALUES WITH (modulus 1, remainder 0);
  CREATE VIEW app.moods AS SELECT mood FROM app.notes;
  CREATE FUNCTION app.same() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
  CREATE TRIGGER same BEFORE INSERT ON app.notes FOR EACH ROW EXECUTE FUNCTION app.same();
  CREATE POLICY all_rows ON app.notes TO reader USING (true)`;

/** The agent always finds the system's own versions, so the newer version must be in another directory. */
describe.skipIf(await isNewestPostgresUsed())('a new major version of PostgreSQL', () => {
  let ground: UpdateGround;
  let newer: PostgresInstallation;
  let install: (postgres: PostgresInstallation) => Promise<void>;

  beforeAll(async () => {
    const older = await findPostgres();
    newer = await newerPostgres();
    const engines = join(await scratchDirectory(), 'engines');
    const places = join(engines, 'postgres', 'usr/lib/postgresql');
    await mkdir(places, { recursive: true });
    for (const name of ['mysql', 'pgbouncer', 'test-tools'])
      await symlink(join(enginesDirectory(), name), join(engines, name));
    install = (postgres) => symlink(postgres.directory, join(places, String(majorOf(postgres))));
    await install(older);
    process.env['KLUSTER_ENGINES'] = engines;
    ground = await UpdateGround.start('127.0.146');
  });
  afterAll(() => ground.installation.close());

  test('new compute nodes take over the addresses, poolers and settings', async () => {
    const id = await ground.createCluster({ ha_mode: 'no_rep', nodes: '1', comps: '2', install_pooler: '1' });
    const setting = { machine_type: 'computer', variable: 'max_locks_per_transaction', value: '99' };
    await ground.done('set_cluster_variable', { cluster_id: id, ...setting });
    const before = await ground.cluster(id);
    const transfers = await AuditedTransfers.open(before);
    await rowsAt(transfers.address, definitions);
    // A reserved word since PostgreSQL 16.
    await rowsAt(transfers.address, 'CREATE TABLE system_user ()');
    await rowsAt(transfers.address, 'DROP TABLE system_user');
    await install(newer);
    await ground.installNewer();
    await rowsAt(transfers.address, 'SELECT lo_create(4711)');
    await rowsAt(transfers.address, 'CREATE PUBLICATION news');
    const { error } = await ground.run('update_cluster', { cluster_id: id, allow_pause: '1' });
    expect(error?.kind).toBe('update_refused');
    expect(error?.message).not.toContain('large objects');
    expect(error?.message).toContain('has the publication news in database');
    await rowsAt(transfers.address, 'SELECT lo_unlink(4711)');
    await rowsAt(transfers.address, 'DROP PUBLICATION news');
    // With the manager's own application_name, it would not count as a change by hand.
    const locally = (ddl: string) =>
      ground.asSuperuser(
        id,
        transfers.address,
        `SET application_name = psql; SET kluster.local_ddl = on; ${ddl}`,
      );
    await locally('CREATE FUNCTION public.only_here() RETURNS int RETURN 1');
    const stopped = await ground.run('update_cluster', { cluster_id: id, allow_pause: '1' });
    expect(stopped.error?.message).toContain(
      'has the function public.only_here() in database postgres, which',
    );
    await locally('DROP FUNCTION public.only_here()');
    await transfers.during(() => ground.done('update_cluster', { cluster_id: id, allow_pause: '1' }));

    const addresses = ({ comps, proxies }: typeof before) =>
      [...comps, ...proxies].map(({ hostaddr, port, status }) => ({ hostaddr, port, status }));
    const active = addresses(before).map((address) => ({ ...address, status: 'active' }));
    await expect.poll(async () => addresses(await ground.cluster(id)), { timeout: 60_000 }).toEqual(active);
    const query = `SELECT split_part(current_setting('server_version'), ' ', 1) AS version,
                          current_setting('max_locks_per_transaction') AS locks`;
    for (const at of addresses(before))
      expect(await rowsAt(at, query)).toEqual([{ version: newer.version, locks: '99' }]);
    await ground.expectAll(id, ground.newer);
    await ground.expectHealthy();
    expect((await ground.done('update_cluster', { cluster_id: id })).notes.join()).toContain('nothing to do');
  });

  test('an extension that is installed again is loaded by restarts', async () => {
    const before = await ground.cluster('1');
    const library = join(await libraryDirectory(newer), 'kluster.so');
    // Sets the time of its last change.
    await chmod(library, (await stat(library)).mode);
    const { notes } = await ground.done('update_cluster', { cluster_id: '1' });
    expect(notes.join()).toContain('gets the installed extension and libraries on 2 nodes');
    const pids = new Set([...before.comps, ...(await ground.cluster('1')).comps].map(({ pid }) => pid));
    expect(pids.size).toBe(4);
  });
});
