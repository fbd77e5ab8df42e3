import type { Json, JsonObject } from '../json.ts';
import type { FieldMetadata } from './fields.ts';

/** Stands for a secret in messages and records. */
export const secretMask = '********';

/** In characters. Records are made before any limit of a parameter is checked. */
const longestParsed = 8192;

/** Whether this value of a parameter must not be repeated. `others`: the parameters beside it. */
export function isSecretValue(field: FieldMetadata | undefined, value: Json, others: JsonObject): boolean {
  if (field?.secretUnless === undefined) return field?.secret === true;
  return (
    typeof value === 'object' ||
    String(value).length > longestParsed ||
    !field.secretUnless(String(value), others)
  );
}

const ownSecrets = /kluster_[\w-]{43}(?![\w-])|kluster-[a-z]{1,20}[-.\d]{1,5}eyJ[\w-]*|whsec_[\w+/=]+/g;

/** For a message that repeats a name, in whose place somebody has given a token or an invitation. */
export const withoutTokens = (text: string): string => text.replaceAll(ownSecrets, secretMask);

/** For a secret that was pasted into a parameter which holds none: a URL with a password, an assigned one, or a key. */
export function looksSecret(text: string): boolean {
  const account = text.search(/:\/\/[^/:@]*:/);
  return (
    (account >= 0 && text.includes('@', account)) ||
    /(?:passw(?:or)?d|pwd|secret|token)["'\\\s]{0,5}[=:]|PRIVATE KEY/i.test(text) ||
    withoutTokens(text) !== text
  );
}

export const unlessSecret = (text: string): string => (looksSecret(text) ? secretMask : text);

/** Whether a setting of a server has a secret, by the end of its name. A switch, or no value, is none. */
export const isSecretSetting = (name: string, value: string): boolean =>
  /(?:conninfo|pwd|_pass|passw(?:or)?d|secret|token|\.\w*key)$/i.test(name) &&
  !/^(?:on|off|[01])?$/i.test(value);

/** Applications keep their keys in settings of their own, which have a dot. */
export const isApplicationSetting = (name: string): boolean =>
  name.includes('.') &&
  !/^(?:kluster|pg_stat_statements|auto_explain|plpgsql|validate_password)\./i.test(name);

/** `secretUnless` of a parameter with the value for the setting in the parameter `variable`. */
export const isPlainSetting = (value: string, { variable }: JsonObject): boolean =>
  typeof variable === 'string' && !isApplicationSetting(variable) && !isSecretSetting(variable.trim(), value);
