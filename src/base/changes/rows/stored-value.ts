import { readBinaryJson, readTextJson, type StoredJson } from './binary-json.ts';
import { columnTypes } from './column-form.ts';
import { columnText, moneyText, type ColumnKind } from './column-text.ts';
import type { LoggedValue } from './row-events.ts';

interface ArrayType {
  readonly element: StoredType;
  readonly delimiter: string;
}

/** A PostgreSQL type, as far as it matters for the way in which shards store its values (compute/src/types/). */
export type StoredType =
  | ColumnKind
  | ArrayType
  | { readonly fields: readonly { readonly number: number; readonly type: StoredType }[] };

/** For elements of arrays and fields of composite values. */
const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, String.raw`\$&`)}"`;

function innerText(stored: StoredJson, type: StoredType): string {
  if (typeof stored !== 'string') throw new RangeError('a stored value does not fit its type');
  if (typeof type !== 'string') return nestedText(readTextJson(stored), type);
  return type === 'money' ? moneyText(BigInt(stored)) : stored;
}

function itemsText(items: StoredJson, type: ArrayType): string {
  if (items === null) return 'NULL';
  if (!Array.isArray(items)) return quoted(innerText(items, type.element));
  return `{${items.map((item) => itemsText(item, type)).join(type.delimiter)}}`;
}

/** @param from the first subscript of each dimension */
function boundsText([first, ...others]: readonly StoredJson[], items: StoredJson): string {
  if (typeof first !== 'string' || !Array.isArray(items)) return '=';
  return `[${first}:${String(Number(first) + items.length - 1)}]${boundsText(others, items[0] ?? null)}`;
}

function nestedText(stored: StoredJson, type: Exclude<StoredType, ColumnKind>): string {
  if ('element' in type && Array.isArray(stored)) return itemsText(stored, type);
  if (stored === null || typeof stored === 'string' || Array.isArray(stored))
    throw new RangeError('a stored value does not fit its type');
  if ('element' in type) {
    const { from, items = null } = stored;
    return `${boundsText(Array.isArray(from) ? from : [], items)}${itemsText(items, type)}`;
  }
  const fields = type.fields.map((field) => {
    const value = stored[String(field.number)];
    return value === undefined ? '' : quoted(innerText(value, field.type));
  });
  return `(${fields.join(',')})`;
}

/**
 * A text from which PostgreSQL reads the value of any column in a binary log; not always the one that it would write.
 * @throws RangeError, SyntaxError
 */
export function storedText({ bytes, form }: NonNullable<LoggedValue>, type: StoredType): string {
  if (typeof type === 'string') return columnText(bytes, form, type);
  return nestedText(
    form.type === columnTypes.json ? readBinaryJson(bytes) : readTextJson(bytes.toString()),
    type,
  );
}
