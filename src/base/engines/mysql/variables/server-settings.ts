import { harmfulValues } from '../../setting-rules.ts';
import type { ServerSettings } from '../../settings.ts';
import { textOf, textOrNull } from '../../sql.ts';
import { isInOptionFile } from '../options.ts';
import { presentName, whyManaged, whyRefused } from './managed-variables.ts';
import { variableMeaning } from './variable-meaning.ts';
import { quoteText } from '../session/quote.ts';
import { variableRules } from './variable-rules.ts';
import {
  globalVariable,
  needsRestart,
  persistVariable,
  persistWhenever,
  persistedVariables,
  resetVariable,
  restoreVariable,
} from './variables.ts';

/** Reads and changes the system variables of storage nodes. */
export const systemVariables: ServerSettings = {
  whyRefused,
  whyManaged,
  async harmful(session) {
    const names = Object.keys(variableRules).map(quoteText).join(', ');
    const rows = await session.query(`SHOW GLOBAL VARIABLES WHERE Variable_name IN (${names})`);
    const now = rows.map((row) => [textOf(row, 'Variable_name'), textOrNull(row, 'Value') ?? ''] as const);
    return harmfulValues(variableRules, [...(await persistedVariables(session)), ...now]);
  },
  async read(session, name) {
    const [row] = await session.rows(
      'SELECT VARIABLE_VALUE AS value FROM performance_schema.global_variables WHERE VARIABLE_NAME = ?',
      [name],
    );
    return row && (textOrNull(row, 'value') ?? '');
  },
  change: persistVariable,
  async changeWhenever(session, name, change) {
    await persistWhenever(session, name, change);
  },
  needsRestart,
  former: async (session, name) => ({
    persisted: (await persistedVariables(session)).get(name) ?? null,
    value: (await globalVariable(session, name)).value,
  }),
  restore: restoreVariable,
  async chosen(session) {
    const persisted = await persistedVariables(session);
    // The server stores a value also under its deprecated name.
    const isTwin = (name: string): boolean => presentName(name) !== name && persisted.has(presentName(name));
    return new Map([...persisted].filter(([name]) => !isTwin(name)));
  },
  meaning: variableMeaning,
  reset: (session, name) => resetVariable(session, name, { isAtOnce: !isInOptionFile(name) }),
  resetsAtStart: isInOptionFile,
};
