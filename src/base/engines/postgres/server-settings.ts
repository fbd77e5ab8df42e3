import { brokenRule, harmfulValues } from '../setting-rules.ts';
import { refusals, type ServerSettings } from '../settings.ts';
import { textOrNull } from '../sql.ts';
import { settingMeaning } from './setting-meaning.ts';
import { settingRules } from './setting-rules.ts';
import { alteredSettings, alterSystem, restoreSetting, settingNeedsRestart } from './settings.ts';

const { address, programs, files } = refusals;

const settings: Readonly<Record<string, string>> = {
  listen_addresses: address,
  port: address,
  unix_socket_directories: address,
  unix_socket_permissions: address,
  unix_socket_group: address,
  max_prepared_transactions: 'distributed transactions depend on it',
  archive_command: programs,
  archive_library: programs,
  restore_command: programs,
  archive_cleanup_command: programs,
  recovery_end_command: programs,
  ssl_passphrase_command: programs,
  shared_preload_libraries: programs,
  session_preload_libraries: programs,
  local_preload_libraries: programs,
  dynamic_library_path: programs,
  extension_control_path: programs,
  oauth_validator_libraries: programs,
  jit_provider: programs,
  data_directory: files,
  config_file: files,
  hba_file: files,
  ident_file: files,
  external_pid_file: files,
  log_directory: files,
  log_filename: files,
  ssl_cert_file: files,
  ssl_key_file: files,
  ssl_ca_file: files,
  'kluster.authority_file': files,
  password_encryption: 'compute nodes accept scram-sha-256 only',
};

const whyManaged = (name: string): string | undefined =>
  Object.hasOwn(settings, name) ? settings[name] : undefined;

/** Why clients must not give a setting this value; undefined if they may. */
function whyRefused(name: string, value: string): string | undefined {
  return whyManaged(name) ?? brokenRule(settingRules, name, value);
}

/** Reads and changes the settings of compute nodes. */
export const computeNodeSettings: ServerSettings = {
  whyRefused,
  whyManaged,
  harmful: async (session) => harmfulValues(settingRules, [...(await alteredSettings(session))]),
  async read(session, name) {
    // What this session has set for itself is reset for this statement.
    const [row] = await session.rows(
      `SELECT CASE source WHEN 'session' THEN set_config(name, NULL, true) ELSE current_setting(name) END AS value
         FROM pg_settings WHERE lower(name) = lower($1)`,
      [name],
    );
    return row && (textOrNull(row, 'value') ?? '');
  },
  change: (session, name, { value }) => alterSystem(session, name, value),
  changeWhenever: (session, name, { value }) => alterSystem(session, name, value),
  needsRestart: settingNeedsRestart,
  former: async (session, name) => ({
    persisted: (await alteredSettings(session)).get(name) ?? null,
    value: '',
  }),
  restore: (session, name, { persisted }) => restoreSetting(session, name, persisted),
  chosen: alteredSettings,
  meaning: settingMeaning,
  reset: (session, name) => restoreSetting(session, name, null),
  resetsAtStart: () => false,
};
