import { readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ownUser } from '../../../src/control/jobs/directory.ts';
import { CatalogProbe } from '../../support/catalog/catalog-probe.ts';
import { succeeds } from '../../support/command-line.ts';
import { TestInstallation } from '../../support/installation.ts';
import { ownDirectory, scratchDirectory } from '../../support/scratch.ts';
import { timeAfterCommits } from '../../support/time-after-commits.ts';

test(
  'scheduled backups share an image of the metadata, which outlasts the cluster that has made it, and the installation',
  { timeout: 900_000 },
  async () => {
    const path = join(await ownDirectory(), 'backups');
    const time = await withInstallation(path, async (site) => {
      const { installation, probe } = site;
      const maker = await createCluster(site);
      await installation.done('manual_backup_cluster', { cluster_id: maker });
      const user = await createCluster(site);
      await query(site, user, 'CREATE TABLE orders (id serial PRIMARY KEY)');
      await query(site, user, 'INSERT INTO orders DEFAULT VALUES');
      await asScheduled(site, 'manual_backup_cluster', user);
      const images = await probe.rows(
        "SELECT JSON_VALUE(images, '$[last].image') AS image, COUNT(*) AS backups FROM kluster_backups GROUP BY 1",
      );
      expect(images).toMatchObject([{ backups: 2 }]);
      await Promise.all([maker, user].map((cluster) => asScheduled(site, 'verify_backup', cluster)));
      const moment = await timeAfterCommits();

      await installation.done('manual_backup_cluster', { cluster_id: maker });
      await installation.done('delete_cluster', { cluster_id: maker });
      return moment;
    });
    await withInstallation(path, async (site) => {
      const { installation, probe } = site;
      await installation.done('import_backups', {});
      const [source] = await probe.rows('SELECT cluster_id FROM kluster_backups ORDER BY imported_id DESC');
      const target = await createCluster(site);
      await installation.done('cluster_restore', {
        src_cluster_id: String(source?.['cluster_id']),
        dst_cluster_id: target,
        restore_time: time,
      });
      await query(site, target, 'INSERT INTO orders DEFAULT VALUES');
      expect(await query(site, target, 'SELECT id FROM orders')).toHaveLength(2);
    });
  },
);

test(
  'backups stay in their new storage, and only expired ones leave the former storages',
  { timeout: 900_000 },
  async () => {
    const [near, far] = [join(await ownDirectory(), 'backups'), join(await ownDirectory(), 'backups')];
    await withInstallation(near, async (site) => {
      const { installation, probe } = site;
      const cluster = { cluster_id: await createCluster(site) };
      await query(site, cluster.cluster_id, 'CREATE TABLE public.scan AS SELECT 42::oid AS body');
      await query(site, cluster.cluster_id, "SELECT lo_from_bytea(42, 'named'), lo_from_bytea(43, 'other')");
      await installation.done('logical_backup', {
        ...cluster,
        backup: [{ db_table: 'postgres.public.scan' }],
      });
      await symlink('.', join(far, '../link'));
      for (const [name, path] of Object.entries({ far, renamed: join(far, '../link/backups') })) {
        await installation.done('create_backup_storage', { name, stype: 'LOCAL', path });
        await installation.done('manual_backup_cluster', { ...cluster, storage: name });
      }
      await installation.done('manual_backup_cluster', cluster);
      await installation.done('verify_backup', cluster);
      const expire = async (storages: readonly string[]): Promise<void> => {
        await probe.change('UPDATE kluster_backups SET taken_at = taken_at - INTERVAL 100 DAY');
        await installation.stopManager();
        await installation.startManager();
        await expect
          .poll(() => probe.rows('SELECT DISTINCT storage FROM kluster_backups'), {
            timeout: 180_000,
            interval: 1000,
          })
          .toEqual(storages.map((storage) => ({ storage })));
      };
      await expire(['renamed']);
      await installation.done('verify_backup', cluster);
      const copy = await succeeds(
        installation.home.directory,
        'fetch-table',
        '--cluster',
        cluster.cluster_id,
        '--db-table',
        'postgres.public.scan',
      );
      expect(copy.match(/lo_from_bytea\(\d+/g)).toEqual(['lo_from_bytea(42']);

      await installation.done('delete_cluster', cluster);
      await expire([]);
      const left = async (path: string) =>
        (await readdir(path, { recursive: true })).filter((name) => name.includes('cluster_'));
      expect(await left(far)).toEqual([]);
      expect(await left(near)).toContainEqual(expect.stringContaining('tables'));
    });
  },
);

test(
  'copies of a table stay available and expire when the encryption is turned on and off',
  { timeout: 900_000 },
  async () => {
    const path = join(await ownDirectory(), 'backups');
    await withInstallation(path, async (site) => {
      const { installation } = site;
      const cluster = { cluster_id: await createCluster(site) };
      const table = 'postgres.public.days';
      await query(site, cluster.cluster_id, 'CREATE TABLE public.days (name text)');
      const copy = async (day: string, isEncrypted: '0' | '1'): Promise<string> => {
        await installation.done('update_backup_encrypt', { ...cluster, enable_backup_encrypt: isEncrypted });
        await query(site, cluster.cluster_id, `TRUNCATE days; INSERT INTO days VALUES ('${day}')`);
        await installation.done('logical_backup', { ...cluster, db_table: table });
        return new Date().toISOString();
      };
      const fetched = async (time: string, ...more: readonly string[]): Promise<string | undefined> => {
        const chosen = ['--cluster', cluster.cluster_id, '--db-table', table, '--time', time, ...more];
        return /^\w+day$/m.exec(await succeeds(installation.home.directory, 'fetch-table', ...chosen))?.[0];
      };
      const times = [await copy('monday', '0'), await copy('tuesday', '1'), await copy('wednesday', '0')];
      // The only backup of the cluster is from Monday.
      expect(await succeeds(installation.home.directory, 'backup', 'list')).not.toContain('give its key');
      expect(await Promise.all(times.map((time) => fetched(time)))).toEqual([
        'monday',
        'tuesday',
        'wednesday',
      ]);

      const manifests = async (): Promise<readonly string[]> =>
        (await readdir(path, { recursive: true })).filter((name) => /\/tables\/.*manifest$/.test(name));
      // No request allows so short a time.
      await site.probe.change(
        'INSERT INTO kluster_backup_retentions (cluster_id, days, images) VALUES (?, 0, 2)',
        [cluster.cluster_id],
      );
      await copy('thursday', '1');
      await expect(fetched(times[2] ?? '')).rejects.toThrow('add --unencrypted');
      expect(await fetched(times[2] ?? '', '--unencrypted')).toBe('wednesday');
      await copy('friday', '1');
      const encrypted: unknown = expect.stringContaining('-encrypted/');
      expect(await manifests()).toEqual([encrypted, encrypted]);
    });
  },
);

interface Site {
  readonly installation: TestInstallation;
  readonly probe: CatalogProbe;
}

async function withInstallation<T>(path: string, work: (site: Site) => Promise<T>): Promise<T> {
  const installation = await TestInstallation.start(await scratchDirectory(), {
    network: '127.0.174',
    machines: 1,
  });
  const probe = await CatalogProbe.open(installation.home);
  try {
    await installation.done('create_backup_storage', { name: 'local', stype: 'LOCAL', path });
    return await work({ installation, probe });
  } finally {
    await probe.close();
    await installation.close();
  }
}

async function createCluster({ installation }: Site): Promise<string> {
  const job = await installation.done('create_cluster', {
    ha_mode: 'no_rep',
    shards: '1',
    nodes: '1',
    comps: '1',
    dbcfg: '1',
    max_connections: '50',
  });
  return String(Number(job.attachment?.['cluster_id']));
}

async function query({ probe }: Site, cluster: string, statement: string) {
  const [comp = expect.fail('there is no compute node')] = (await probe.cluster(Number(cluster))).comps;
  return probe.onCompute(comp, (session) => session.query(statement));
}

async function asScheduled({ installation }: Site, jobType: string, cluster: string): Promise<void> {
  const reply = await installation.emit({
    version: '1.0',
    job_type: jobType,
    user_name: ownUser,
    paras: { cluster_id: cluster },
  });
  expect(await installation.ended(Number(reply['job_id']))).toMatchObject({ status: 'done', error: null });
}
