import { off, on, oneOf, type SettingRules } from '../setting-rules.ts';
import { refusals } from '../settings.ts';

const { durability } = refusals;
const damage = 'damaged data could stay unnoticed';
const definitions = 'the compute nodes could get different definitions';

/** Settings with values that also act on applications, or on the background workers of the extension. */
export const settingRules: SettingRules = {
  fsync: on(durability),
  full_page_writes: on(durability),
  // Without standbys, all levels except `off` wait for the local disk.
  synchronous_commit: oneOf(['on', '1', 'true', 'yes', 'local', 'remote_write', 'remote_apply'], durability),
  data_sync_retry: off(durability),
  synchronous_standby_names: oneOf([''], 'commits would wait for a standby that does not exist'),
  zero_damaged_pages: off(damage),
  ignore_checksum_failure: off(damage),
  ignore_invalid_pages: off(damage),
  ignore_system_indexes: off(damage),
  allow_system_table_mods: off(definitions),
  event_triggers: on(definitions),
  default_transaction_read_only: off(`${definitions}; set it for a role instead`),
  session_replication_role: oneOf(['origin', 'local'], 'triggers and foreign keys would stop working'),
  restrict_nonsystem_relation_kind: oneOf([''], 'the tables on the shards could not be used'),
  exit_on_error: off('each error would end its session, also those that the extension handles'),
  ssl: on('the manager could not connect'),
  'kluster.local_ddl': off(definitions),
  'kluster.allow_moves': off('applications could change where their tables are stored'),
  'kluster.write_pass': oneOf([''], 'all sessions could write to a database that is being imported'),
  'kluster.fault_point': oneOf([''], 'the server would fail on purpose'),
};
