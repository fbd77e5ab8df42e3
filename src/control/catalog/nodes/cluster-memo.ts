import { isJsonObject } from '../../../base/core/json.ts';

/** Keys of db_clusters.memo that consoles read. If one is missing, they show the cluster as abnormal. */
const memoKeys = [
  'ha_mode',
  'shards',
  'nodes',
  'comps',
  'max_storage_size',
  'max_connections',
  'cpu_cores',
  'computer_user',
  'innodb_size',
  'dbcfg',
  'fullsync_level',
  'install_proxysql',
] as const;

/** The settings with which the cluster was created or resized, as text. It may have further keys. */
export type ClusterMemo = Readonly<Record<(typeof memoKeys)[number], string>> &
  Readonly<Record<string, string>>;

/** Consoles expect these keys. The real password is stored encrypted in the credentials. */
const passwordKeys: ReadonlySet<string> = new Set(['computer_passwd', 'computer_password', 'computer_pwd']);

export function memoText(memo: Readonly<Record<string, string>>): string {
  const kept = Object.entries(memo).filter(([key]) => !passwordKeys.has(key));
  return JSON.stringify({ ...Object.fromEntries(kept), computer_passwd: '' });
}

/**
 * The keys with text values in a stored memo. Other values are ignored, because another program may have
 * written the memo.
 */
export function parseMemo(text: string): Readonly<Record<string, string>> {
  const value: unknown = JSON.parse(text);
  if (!isJsonObject(value)) return {};
  return Object.fromEntries(
    Object.entries(value).filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}
