import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { clusterId } from '../../../src/base/core/ids.ts';
import { clusterScope } from '../../../src/control/catalog/trust/credentials.ts';
import { catalogAccount } from '../catalog/catalog-account.ts';
import { ownJob } from '../../../src/control/jobs/directory.ts';
import { expectTransfers } from '../standby/transfers.ts';
import { timeAfterCommits } from '../time-after-commits.ts';
import { answerText } from './record-stages.ts';
import { loginAt, one, patiently, Tour, type Stage } from './tour.ts';

const storageOf = ({ directory }: Tour, name = 'backups') => ({
  name,
  stype: 'LOCAL',
  path: join(directory, name),
});

/** Shown only once. */
let key = '';

export const backupStages: readonly Stage[] = [
  {
    name: 'backup storages are created, changed and deleted',
    jobTypes: [
      'create_backup_storage',
      'update_backup_storage',
      'delete_backup_storage',
      'get_backup_storage',
      'update_cluster_coldback_time_period',
    ],
    async run(tour) {
      // So that no scheduled backup meets the following stages.
      const hour = String((new Date().getHours() + 12) % 24).padStart(2, '0');
      await tour.change('update_cluster_coldback_time_period', {
        time_period_str: `${hour}:00:00-${hour}:59:00`,
      });
      await tour.done('create_backup_storage', storageOf(tour));
      await tour.done('create_backup_storage', storageOf(tour, 'spare'));
      await tour.done('update_backup_storage', { ...storageOf(tour, 'elsewhere'), name: 'spare' });
      expect(await readdir(tour.directory)).toContain('elsewhere');
      expect(await answerText(tour, 'get_backup_storage', {})).toContain('spare');
      await tour.done('delete_backup_storage', { name: 'spare' });
      expect(await answerText(tour, 'get_backup_storage', {})).not.toContain('spare');
    },
  },
  {
    name: 'an encrypted backup is made and verified',
    jobTypes: [
      'update_backup_encrypt',
      'take_backup_key',
      'update_backup_retention',
      'manual_backup_cluster',
      'verify_backup',
      'list_backups',
    ],
    async run(tour) {
      await tour.change('update_backup_encrypt', { enable_backup_encrypt: '1' });
      const taken = (await tour.ask('take_backup_key'))['backup_encrypt_key'];
      key = typeof taken === 'string' ? taken : expect.fail('the answer has no key');
      await tour.ask('update_backup_retention', { cluster_id: tour.id, days: '30' });
      // A user's backup waits for one that the manager has started, but not for that of another user.
      const request = { job_type: 'manual_backup_cluster', paras: { cluster_id: tour.id, urgent: '1' } };
      await tour.client.submit({ ...request, user_name: ownJob(request.job_type, {}).userName });
      const queued = await tour.submit(request.job_type, request.paras);
      await expect(tour.client.submit(request)).rejects.toMatchObject({ code: 70_522 });
      await tour.succeeded(queued);
      expect(Number((await tour.change('verify_backup')).attachment?.['tables'])).toBeGreaterThan(2);
      expect(await answerText(tour, 'list_backups')).toContain((await tour.cluster()).cluster_name);
    },
  },
  {
    name: 'a table is backed up, and restored under another name',
    jobTypes: ['logical_backup', 'logical_restore'],
    async run(tour) {
      const table = { db_table: 'postgres_$$_public.transfers' };
      await tour.change('logical_backup', table);
      const restore = [
        { ...table, new_db_table: 'postgres_$$_rescued.transfers', restore_time: await timeAfterCommits() },
      ];
      await tour.done('logical_restore', { src_cluster_id: tour.id, dst_cluster_id: tour.id, restore });
      const restored = new Set((await tour.sql('TABLE rescued.transfers')).map((row) => Number(row['id'])));
      expect(tour.acknowledged.filter(({ id }) => !restored.has(id))).toEqual([]);
      expect(await tour.sql('TABLE rescued.transfers EXCEPT TABLE transfers')).toEqual([]);
    },
  },
  {
    name: 'the cluster is cloned, also with the job types of old consoles',
    jobTypes: ['clone_cluster', 'backup_cluster', 'restore_new_cluster'],
    async run(tour) {
      const source = await tour.cluster();
      const named = { backup_cluster_name: source.cluster_name };
      const { attachment } = await tour.done('backup_cluster', named);
      const machinelist = tour.installation.machines.map(({ hostaddr }) => ({ hostaddr }));
      const clones = await Promise.all([
        tour.done('restore_new_cluster', {
          ...named,
          nick_name: 'then',
          timestamp: attachment?.['timestamp'],
          machinelist,
        }),
        tour.change('clone_cluster', { nick_name: 'now', comps: '1' }),
      ]);
      expect(clones.map((job) => job.attachment?.['nick_name'])).toEqual(['then', 'now']);
      for (const [name, comps] of [
        ['then', source.comps.length],
        ['now', 1],
      ] as const) {
        const clone = await tour.cluster(name);
        expect([clone.shards.length, clone.comps.length]).toEqual([source.shards.length, comps]);
        const account = await catalogAccount(
          tour.installation.home,
          clusterScope(clusterId(clone.cluster_id)),
          'application',
        );
        await expectTransfers({ ...loginAt(one(clone.comps[0])), ...account }, tour.acknowledged);
        await tour.done('delete_cluster', { cluster_id: name });
      }
    },
  },
];

/** @param network of the second installation */
export const restoreElsewhere = (network: string): Stage => ({
  name: 'another installation finds the backups, and restores the cluster',
  jobTypes: ['find_backups', 'import_backups', 'cluster_restore'],
  async run(tour) {
    const moment = await timeAfterCommits();
    const other = await Tour.start({ network, machines: 1 });
    onTestFinished(() => other.end());
    tour.countJobsOf(other);
    const target = await other.createCluster();
    const archived = async (): Promise<number> =>
      Math.min(
        ...(await tour.cluster()).shards.map(({ archive }) => Date.parse(archive?.stored_until ?? '')),
      );
    await expect.poll(archived, patiently).toBeGreaterThan(Date.parse(moment) + 5000);
    await other.done('create_backup_storage', storageOf(tour));
    expect(await other.ask('find_backups', { backup_encrypt_key: key })).toMatchObject({
      clusters: [{ shards: '2' }],
    });
    await other.done('import_backups', { backup_encrypt_key: key });
    await other.done('cluster_restore', {
      src_cluster_id: target.cluster_id + 1,
      dst_cluster_id: target.cluster_id,
      restore_time: moment,
    });
    await expectTransfers(loginAt(one(target.comps[0])), tour.acknowledged);
  },
});
