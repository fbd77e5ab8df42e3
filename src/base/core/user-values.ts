/**
 * Values of users, such as the key of a row, are never part of a message. The message has `hidden` in the place of each, and
 * the values travel in a field of their own: `userValues` of an error, `user_values` in JSON. So whoever logs, stores or sends a
 * message gives nothing away. Only the API puts them back, for callers who can read the data anyway.
 */
import { isJsonObject, type Json, type JsonObject } from './json.ts';

export const hidden = '[hidden]';
export const valuesMember = 'user_values';

/** For the JSON object that has the message. */
export const valuesField = (values: readonly string[] = []): { user_values?: string[] } =>
  values.length === 0 ? {} : { user_values: [...values] };

export function withValues(message: string, values: readonly string[] = []): string {
  const left = [...values];
  return message.replaceAll(hidden, () => left.shift() ?? hidden);
}

/** Gives the values of an error to the objects that repeat a part of its message, such as the step that has failed. */
export function withValuesOf(
  error: { readonly message: string; readonly user_values?: readonly string[] } | null,
  object: JsonObject,
): JsonObject {
  if (error?.user_values === undefined) return object;
  const { message, user_values: values } = error;
  const inner = (member: Json): Json => {
    if (Array.isArray(member)) return member.map((item: Json) => inner(item));
    return isJsonObject(member) ? withValuesOf(error, member) : member;
  };
  const repeated = Object.values(object).find(
    (text) => typeof text === 'string' && text.includes(hidden) && message.includes(text),
  );
  const before =
    typeof repeated === 'string'
      ? message.slice(0, message.indexOf(repeated)).split(hidden).length - 1
      : values.length;
  return {
    ...valuesField(values.slice(before)),
    ...Object.fromEntries(
      Object.entries(object).flatMap(([name, member]) =>
        member === undefined ? [] : [[name, inner(member)]],
      ),
    ),
  };
}

/** JSON text without `user_values`, at any depth. `seesValues`: the texts beside them get the values. */
export function shownJson(json: string, seesValues: boolean): string {
  if (!json.includes(`"${valuesMember}":[`)) return json;
  const shown: unknown = JSON.parse(json, (_name, member: unknown) => {
    if (!isJsonObject(member)) return member;
    const { [valuesMember]: values, ...others } = member;
    if (!Array.isArray(values)) return member;
    const seen = seesValues ? values.filter((value) => typeof value === 'string') : [];
    return Object.fromEntries(
      Object.entries(others).map(([name, text]) => [
        name,
        typeof text === 'string' ? withValues(text, seen) : text,
      ]),
    );
  });
  return JSON.stringify(shown) + (json.endsWith('\n') ? '\n' : '');
}
