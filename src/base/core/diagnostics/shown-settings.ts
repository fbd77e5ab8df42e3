import { isJsonObject, type Json } from '../json.ts';
import { isApplicationSetting } from '../parameters/secrecy.ts';
import { leftOut, secretName, withoutSecretForms } from './secret-forms.ts';

/**
 * `generated`: lines of `name = value` that Kluster writes, without secrets. `altered`: the same from ALTER SYSTEM.
 * `persisted`: the JSON of SET PERSIST.
 */
export type SettingsFormat = 'generated' | 'altered' | 'persisted';

/** Users can put anything into the other settings with texts, such as commands and connection strings. */
const harmlessTexts =
  /^(?:kluster\.|log_|lc_|default_|binlog_|innodb_|optimizer_|character_set_|collation_|group_replication_|rpl_semi_sync_|transaction_|replica_|(?:sql_mode|time_?zone|datestyle|intervalstyle|search_path|\w+_preload_libraries|synchronous_commit|client_min_messages|password_encryption|tls_version)$)/i;
const harmlessValue = /^'?(?:-?[\d.]+ ?[a-z]{0,3}|on|off|true|false|)'?$/i;

function shownValue(name: string, value: string): string {
  if (isApplicationSetting(name) || (secretName.test(name) && name !== 'password_encryption')) return leftOut;
  return harmlessValue.test(value) || harmlessTexts.test(name) ? withoutSecretForms(value) : leftOut;
}

function shownLine(line: string, format: SettingsFormat): string {
  if (format === 'generated') return withoutSecretForms(line);
  const [, name, value = ''] = /^\s*([\w.]+)\s*=\s*(.*)$/.exec(line) ?? [];
  return name === undefined ? '' : `${name} = ${shownValue(name, value)}`;
}

/** The file has sections of variables, each with its `Value`. */
function persistedLines(section: Json | undefined): readonly string[] {
  if (!isJsonObject(section)) return [];
  return Object.entries(section).flatMap(([name, member]) => {
    const value = isJsonObject(member) ? member['Value'] : undefined;
    return typeof value === 'string' ? [`${name} = ${shownValue(name, value)}`] : persistedLines(member);
  });
}

/** The message of JSON.parse would quote the file. */
function parsed(text: string): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    throw new SyntaxError('the file is not valid JSON');
  }
}

export function shownSettings(text: string, format: SettingsFormat): string {
  const lines =
    format === 'persisted'
      ? persistedLines(parsed(text))
      : text.split('\n').map((line) => shownLine(line, format));
  return `${lines.filter((line) => line !== '').join('\n')}\n`;
}

/** A file of JSON with only numbers, switches and these members, at any depth. The others are named, without their values. */
export function shownMembers(text: string, allowed: ReadonlySet<string>): string {
  const shown = (value: Json | undefined): Json => {
    if (Array.isArray(value)) return value.map(shown);
    if (!isJsonObject(value)) return value ?? null;
    return Object.fromEntries(
      Object.entries(value).map(([name, member]) => [
        name,
        allowed.has(name) || typeof member === 'number' || typeof member === 'boolean'
          ? shown(member)
          : leftOut,
      ]),
    );
  };
  return `${JSON.stringify(shown(parsed(text)), null, 2)}\n`;
}
