import type Type from 'typebox';
import { secretName } from '../../base/core/diagnostics/secret-forms.ts';
import { errorText, KlusterError, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/core/json.ts';
import { metadataKeyword } from '../../base/core/parameters/fields.ts';
import { normaliseParas, takesSecrets, type FieldSchema } from '../../base/core/parameters/parse.ts';
import { isSecretValue, secretMask, unlessSecret } from '../../base/core/parameters/secrecy.ts';
import { valuesMember } from '../../base/core/user-values.ts';

/**
 * In characters. Shorter values occur by chance in many messages; masking them would only make the messages
 * unreadable.
 */
const shortestMasked = 4;

/** The values of the secret parameters of a request. */
export function secretValues({ properties = {} }: FieldSchema, paras: JsonObject): readonly string[] {
  return Object.entries(properties)
    .filter(([key, property]) => isSecretValue(property[metadataKeyword], paras[key] ?? null, paras))
    .map(([key]) => paras[key])
    .filter((value) => typeof value === 'string' || typeof value === 'number')
    .map(String)
    .filter((value) => value.length >= shortestMasked);
}

/** Returns a function that masks these secrets in any text, e.g. in a server's error message. */
export function maskerOf(secrets: readonly string[]): (text: string) => string {
  // Longest first, so that a secret that starts with another one is masked completely.
  const ordered = secrets.toSorted((one, other) => other.length - one.length);
  return (text) => ordered.reduce((masked, secret) => masked.replaceAll(secret, secretMask), text);
}

/** For the error of a server or library that has got the secrets of these parameters, and may quote them. */
export function withoutSecretsOf(schema: FieldSchema, paras: JsonObject, thrown: unknown): unknown {
  const mask = maskerOf(secretValues(schema, paras));
  const { kind, code, message, violations, userValues } = toKlusterError(thrown);
  if (violations.length > 0 || [errorText(thrown), ...userValues].every((text) => mask(text) === text))
    return thrown;
  return new KlusterError(kind, mask(message), { code, userValues: userValues.map(mask) });
}

/** Members outside the schema have no effect, and must not fill the records. */
const mostUnknown = 50;

/** Consoles send these to job types that ignore them, and read them back from `job_info`. */
const ofConsoles: ReadonlySet<string> = new Set([
  'cluster_id',
  'cluster_name',
  'nick_name',
  'slave_rcr_meta',
]);

/** `hidesUnknown`: a member outside the schema may be a misspelt secret parameter, whatever its name. */
function shown(schema: FieldSchema | undefined, value: Json, hidesUnknown: boolean): Json {
  if (typeof value === 'string') return unlessSecret(value);
  if (Array.isArray(value)) return value.map((item: Json) => shown(schema?.items, item, hidesUnknown));
  return isJsonObject(value) ? shownMembers(schema ?? {}, value, hidesUnknown) : value;
}

function shownMembers(
  { properties = {} }: FieldSchema,
  members: JsonObject,
  hidesUnknown: boolean,
): JsonObject {
  let unknown = 0;
  const isKept = (key: string): boolean => Object.hasOwn(properties, key) || (unknown += 1) <= mostUnknown;
  return Object.fromEntries(
    Object.entries(members)
      .filter(([key]) => isKept(key))
      .map(([key, value = null]) => {
        const property = Object.hasOwn(properties, key) ? properties[key] : undefined;
        const isSecret =
          property === undefined
            ? (hidesUnknown && !ofConsoles.has(key)) || secretName.test(key) || key === valuesMember
            : isSecretValue(property[metadataKeyword], value, members);
        return [unlessSecret(key), isSecret ? secretMask : shown(property, value, hidesUnknown)];
      }),
  );
}

/** `paras` without secrets, for storage and display. They need not be valid. */
export function shownParas(schema: Type.TObject | FieldSchema, paras: Json | undefined): JsonObject {
  const members = normaliseParas(paras);
  return isJsonObject(members) ? shownMembers(schema, members, takesSecrets(schema)) : {};
}

/** A whole request without secrets, for storage and display. */
export function shownRequest(schema: FieldSchema, request: Json): Json {
  if (!isJsonObject(request)) return {};
  const { paras, ...envelope } = request;
  // With the schema, because a parameter may have been put beside `paras`.
  const rest = shownMembers(schema, envelope, false);
  return paras === undefined ? rest : { ...rest, paras: shownParas(schema, paras) };
}
