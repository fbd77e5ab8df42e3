import { defaultRetention } from '../../../base/core/backups/retention.ts';
import type { Change } from '../../../control/missions/shapes/change.ts';
import type { BackupSettings } from '../queries/read-fleet.ts';
import type { FileCluster } from './read-file.ts';

/** The default of the column `coldbackup_period`. */
const defaultWindow = '01:00:00-02:00:00';

export const newClusterBackups: BackupSettings = {
  storage: undefined,
  windows: [defaultWindow],
  days: defaultRetention.days,
  backups: defaultRetention.images,
  encrypt: false,
};

/** The backup comes last, so that it has the other settings. */
export function compareBackups(
  wanted: FileCluster['backup'],
  have: BackupSettings,
  { getsShards }: { readonly getsShards: boolean },
): readonly Change[] {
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
  if (
    window !== undefined &&
    [...have.windows, ...(getsShards ? [defaultWindow] : [])].some((one) => one !== window)
  )
    add(
      'window',
      'update_cluster_coldback_time_period',
      { time_period_str: window },
      `back up daily at ${window} UTC`,
    );
  if (days !== have.days || backups !== have.backups)
    add(
      'days',
      'update_backup_retention',
      { days, backups },
      `keep backups for ${String(days)} days, and at least ${String(backups)}`,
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
