import { defaultRetention } from '../../../base/core/backups/retention.ts';
import type { Change } from '../../../control/missions/shapes/change.ts';
import type { BackupSettings } from '../queries/read-fleet.ts';
import type { FileCluster } from './read-file.ts';

/** The default of the column `coldbackup_period`. */
const defaultWindow = '01:00:00-02:00:00';

export const newClusterBackups: BackupSettings = {
  storage: undefined,
  window: defaultWindow,
  days: defaultRetention.days,
  backups: defaultRetention.images,
  encrypt: false,
};

type Retention = Pick<BackupSettings, 'days' | 'backups'>;

function retentionChanges(from: Retention, to: Retention): readonly Change[] {
  const instead = (key: keyof Retention): string =>
    from[key] === to[key] ? '' : ` instead of ${String(from[key])}`;
  if (from.days === to.days && from.backups === to.backups) return [];
  const title = `keep backups for ${String(to.days)} days${instead('days')}, and at least ${String(to.backups)}${instead('backups')}`;
  return [{ subject: 'backup days', jobType: 'update_backup_retention', paras: { ...to }, title }];
}

/** The backup comes last, so that it has the other settings. */
export function compareBackups(wanted: FileCluster['backup'], have: BackupSettings): readonly Change[] {
  const {
    storage = have.storage,
    window,
    days = have.days,
    backups = have.backups,
    encrypt = have.encrypt,
  } = wanted;
  const changes: Change[] = [];
  const add = (key: string, jobType: string, paras: Change['paras'], title: string): void => {
    changes.push({ subject: `backup ${key}`, jobType, paras, title });
  };
  if (window !== undefined && window !== have.window)
    add(
      'window',
      'update_cluster_coldback_time_period',
      { time_period_str: window },
      `back up daily at ${window} UTC`,
    );
  // What keeps more does not wait for --prune.
  const longer = { days: Math.max(days, have.days), backups: Math.max(backups, have.backups) };
  changes.push(
    ...retentionChanges(have, longer),
    ...retentionChanges(longer, { days, backups }).map((change) => ({
      ...change,
      title: `${change.title}, and delete the others`,
      removes: true,
    })),
  );
  if (encrypt !== have.encrypt)
    add(
      'encrypt',
      'update_backup_encrypt',
      { enable_backup_encrypt: encrypt },
      encrypt ? 'encrypt backups' : 'stop encrypting backups',
    );
  if (storage !== undefined && storage !== have.storage)
    add('storage', 'manual_backup_cluster', { storage }, `back up in ${storage}, now and from then on daily`);
  return changes;
}
