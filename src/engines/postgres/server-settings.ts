import { harmfulValues } from '../setting-rules.ts';
import type { ServerSettings } from '../settings.ts';
import { textOrNull } from '../sql.ts';
import { whyRefused } from './managed-settings.ts';
import { settingRules } from './setting-rules.ts';
import { alterSystem, alteredSettings, restoreSetting, settingNeedsRestart } from './settings.ts';

/** Reads and changes the settings of compute nodes. */
export const computeNodeSettings: ServerSettings = {
  whyRefused,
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
};
