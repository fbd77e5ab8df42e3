import type Type from 'typebox';
import type { Violation } from '../errors/kluster-error.ts';
import { decodeJson } from '../json-text.ts';
import { isJsonObject, type Json, type JsonObject } from '../json.ts';
import { parseAddress } from './address.ts';
import { booleanRule, parseBoolean } from './boolean.ts';
import { chosenWord } from './choice.ts';
import { metadataKeyword, type FieldCodes, type FieldMetadata } from './fields.ts';
import { addressParts, spelled } from './forms.ts';
import { parseQuantity, unitExamples } from './quantity.ts';
import { isSecretValue, looksSecret, secretMask } from './secrecy.ts';
import { splitOutsideQuotes } from './sql-name.ts';
import { brokenTimeRule, parseTime } from './time.ts';

/** The keywords of JSON Schema that `fields.ts` uses. */
export interface FieldSchema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly not?: { readonly const: number };
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly pattern?: string;
  readonly 'x-kluster-pattern-rule'?: string;
  readonly uniqueItems?: boolean;
  readonly maxItems?: number;
  readonly items?: FieldSchema;
  readonly properties?: Readonly<Record<string, FieldSchema>>;
  readonly required?: readonly string[];
  readonly [metadataKeyword]?: FieldMetadata;
}

export type ParseResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly violations: readonly [Violation, ...Violation[]] };

const codeWithoutField = 70_005;
const shownValueLength = 60;

/** The JSON of a value, shortened for error messages. */
export function shownValue(value: unknown): string {
  const json = JSON.stringify(value) ?? String(value);
  if (looksSecret(json)) return secretMask;
  return json.length <= shownValueLength ? json : `${json.slice(0, shownValueLength)}…`;
}

interface NumberForm {
  readonly name: string;
  readonly pattern: RegExp;
}

const wholeNumber: NumberForm = { name: 'whole number', pattern: /^-?\d{1,15}$/ };
const decimalNumber: NumberForm = { name: 'number', pattern: /^-?\d{1,15}(\.\d{1,9})?$/ };

function codesOf(schema: FieldSchema): FieldCodes {
  return schema[metadataKeyword]?.codes ?? { invalid: codeWithoutField };
}

/** A number with a unit as a number of the parameter's unit, and any text in the spelling that jobs expect. */
function asExpected(schema: FieldSchema, text: string): string {
  const { unit, form } = schema[metadataKeyword] ?? {};
  if (unit !== undefined) return String(parseQuantity(text, unit) ?? text.trim());
  return form === undefined ? text : spelled(form, text);
}

/** The rule that a text breaks although it has the pattern of its parameter. */
function brokenForm(schema: FieldSchema, text: string): string | undefined {
  const { form } = schema[metadataKeyword] ?? {};
  if (form === 'time' && parseTime(text) === undefined) return brokenTimeRule(text);
  if (form === 'host' && parseAddress(text)?.port !== undefined)
    return 'must be an IP address or a host name, without a port';
  return undefined;
}

/** Whether one of these parameters can hold a secret. Then so can everything else that comes with them. */
export const takesSecrets = ({ properties = {} }: FieldSchema): boolean =>
  Object.values(properties).some(
    ({ [metadataKeyword]: field }) => field?.secret === true || field?.secretUnless !== undefined,
  );

class Parser {
  readonly violations: Violation[] = [];

  /** The fields whose values must not appear in a message. */
  private readonly secrets = new Set<string>();

  private report(field: string, value: unknown, rule: string, code: number): undefined {
    const shown = this.secrets.has(field) ? secretMask : shownValue(value);
    this.violations.push({ field, value: value === undefined ? undefined : shown, rule, code });
    return undefined;
  }

  parse(schema: FieldSchema, value: Json, field: string): Json | undefined {
    const codes = codesOf(schema);
    if (schema.enum !== undefined) return this.parseChoice(schema.enum, value, field, codes);
    switch (schema.type ?? 'none') {
      case 'integer':
        return this.parseNumber(wholeNumber, schema, value, field);
      case 'number':
        return this.parseNumber(decimalNumber, schema, value, field);
      case 'string':
        return this.parseText(schema, value, field, codes);
      case 'boolean':
        return this.parseFlag(value, field, codes);
      case 'array':
        return this.parseList(schema, value, field, codes);
      case 'object':
        return this.parseObject(schema, value, field, codes);
      default:
        throw new TypeError(`parameter schema of ${field} has no type that parseParameters knows`);
    }
  }

  private parseChoice(words: readonly string[], value: Json, field: string, codes: FieldCodes) {
    const found = isScalar(value) ? chosenWord(words, String(value)) : undefined;
    return found ?? this.report(field, value, `must be one of ${words.join(', ')}`, codes.invalid);
  }

  private parseNumber(form: NumberForm, schema: FieldSchema, value: Json, field: string) {
    const codes = codesOf(schema);
    const { minimum = 0, maximum = Number.MAX_SAFE_INTEGER } = schema;
    const { unit } = schema[metadataKeyword] ?? {};
    const range = rangeText(schema, value, field);
    const rule = `must be a ${form.name} ${unit === undefined ? range : `of ${unit} ${range} (${unitExamples(unit)})`}`;
    const digits = isScalar(value) ? asExpected(schema, String(value).trim()) : '';
    if (!form.pattern.test(digits)) return this.report(field, value, rule, codes.invalid);
    const number = Number(digits);
    if (number < minimum || number > maximum || number === schema.not?.const) {
      return this.report(field, value, rule, codes.range ?? codes.invalid);
    }
    return number;
  }

  private parseText(schema: FieldSchema, value: Json, field: string, codes: FieldCodes) {
    const given = typeof value === 'number' ? String(value) : value;
    if (typeof given !== 'string') return this.report(field, value, 'must be text', codes.invalid);
    const content = asExpected(schema, given);
    // The engines cannot store these characters, and file names cannot contain them.
    if (/[\0\p{Surrogate}]/u.test(content)) {
      return this.report(field, value, 'must not contain NUL or half of a surrogate pair', codes.invalid);
    }
    const broken = brokenForm(schema, content);
    if (broken !== undefined) return this.report(field, value, broken, codes.invalid);
    const { minLength = 0, maxLength = Number.MAX_SAFE_INTEGER, pattern } = schema;
    if (content.length < minLength || content.length > maxLength) {
      const rule = `must have ${String(minLength)} to ${String(maxLength)} characters`;
      return this.report(field, value, rule, codes.range ?? codes.invalid);
    }
    if (pattern !== undefined && !new RegExp(pattern, 'u').test(content)) {
      return this.report(
        field,
        value,
        schema['x-kluster-pattern-rule'] ?? `must match ${pattern}`,
        codes.invalid,
      );
    }
    return content;
  }

  private parseFlag(value: Json, field: string, codes: FieldCodes) {
    const meaning = isScalar(value) ? parseBoolean(String(value)) : undefined;
    return meaning ?? this.report(field, value, booleanRule, codes.invalid);
  }

  private parseList(schema: FieldSchema, value: Json, field: string, codes: FieldCodes) {
    const items = typeof value === 'string' ? itemsIn(value) : value;
    if (!Array.isArray(items)) return this.report(field, value, 'must be a JSON array', codes.invalid);
    if (items.length > (schema.maxItems ?? Number.MAX_SAFE_INTEGER)) {
      return this.report(field, value, `must have at most ${String(schema.maxItems)} items`, codes.invalid);
    }
    const { items: itemSchema } = schema;
    if (itemSchema === undefined) throw new TypeError(`parameter schema of ${field} has no items`);
    const parsed = items.map((item: Json, index) =>
      this.parse(itemSchema, item, `${field}[${String(index)}]`),
    );
    const valid = parsed.filter((item) => item !== undefined);
    if (schema.uniqueItems === true) this.reportDuplicates(valid, field, codes);
    return valid;
  }

  private reportDuplicates(items: readonly Json[], field: string, codes: FieldCodes): void {
    for (const [index, item] of items.entries()) {
      const first = items.indexOf(item);
      if (first < index) {
        const rule = `must not repeat ${field}[${String(first)}]`;
        this.report(`${field}[${String(index)}]`, item, rule, codes.invalid);
      }
    }
  }

  /** Moves what an address has besides its host into the other parameters, which must not contradict it. */
  private withAddressParts({ properties = {} }: FieldSchema, given: JsonObject, field: string): JsonObject {
    const members: Record<string, Json | undefined> = { ...given };
    for (const [key, property] of Object.entries(properties)) {
      const [text, form] = [given[key], property[metadataKeyword]?.form];
      const parts =
        typeof text === 'string' && form !== undefined ? addressParts(form, text, given) : undefined;
      if (parts === undefined) continue;
      if ('rule' in parts) {
        this.report(`${field}.${key}`, text, parts.rule, codesOf(property).invalid);
        members[key] = null;
        continue;
      }
      members[key] = parts.hostaddr;
      for (const [name, part] of Object.entries({ ...parts.defaults, ...parts.stated })) {
        const [own, ownSchema] = [given[name] ?? '', properties[name]];
        if (own === '' || ownSchema === undefined || part === undefined) members[name] = part;
        else if (name in parts.stated && (new Parser().parse(ownSchema, own, name) ?? part) !== part) {
          const rule = `must be left out or agree with ${key}, which says ${shownValue(part)}`;
          this.report(`${field}.${name}`, own, rule, codesOf(ownSchema).invalid);
        }
      }
    }
    return members;
  }

  parseObject(schema: FieldSchema, given: Json, field: string, codes: FieldCodes): JsonObject | undefined {
    if (takesSecrets(schema)) this.secrets.add(field);
    if (!isJsonObject(given)) return this.report(field, given, objectRule(given), codes.invalid);
    for (const [key, property] of Object.entries(schema.properties ?? {}))
      if (isSecretValue(property[metadataKeyword], given[key] ?? null, given))
        this.secrets.add(`${field}.${key}`);
    const value = this.withAddressParts(schema, given, field);
    const required = new Set(schema.required);
    const parsed: Record<string, Json> = {};
    for (const [key, property] of Object.entries(schema.properties ?? {})) {
      const path = `${field}.${key}`;
      const raw = Object.hasOwn(value, key) ? value[key] : undefined;
      if (raw === undefined || raw === null || (isEmpty(raw) && !required.has(key))) {
        if (required.has(key)) this.reportMissing(property, path);
        continue;
      }
      const result = this.parse(property, raw, path);
      if (result !== undefined) parsed[key] = result;
    }
    return parsed;
  }

  private reportMissing(schema: FieldSchema, path: string): void {
    const codes = schema[metadataKeyword]?.codes;
    this.report(
      path,
      undefined,
      'this parameter is required',
      codes?.missing ?? codes?.invalid ?? codeWithoutField,
    );
  }
}

function objectRule(given: Json): string {
  const decoded =
    typeof given === 'string' && given.trimStart().startsWith('{') ? decodeJson(given) : undefined;
  return `must be a JSON object${decoded !== undefined && 'problem' in decoded ? `, but ${decoded.problem}` : ''}`;
}

function rangeText({ minimum = 0, maximum, not }: FieldSchema, value: Json, field: string): string {
  const upTo = String(maximum ?? Number.MAX_SAFE_INTEGER);
  if (not !== undefined) return `from 1 to ${upTo}, or -1 for the metadata cluster`;
  const range = `from ${String(minimum)} to ${upTo}`;
  const isMetadata = (value === -1 || value === '-1') && field.endsWith('cluster_id');
  return isMetadata ? `${range}: this cannot be done with the metadata cluster (-1)` : range;
}

/** Consoles send such values for empty fields. */
function isEmpty(value: Json): boolean {
  return value === '' || (Array.isArray(value) && value.length === 0);
}

function isScalar(value: Json): value is string | number | boolean {
  return typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean';
}

/** Items with commas, or a JSON array as text. */
function itemsIn(value: string): Json {
  if (!value.trimStart().startsWith('[')) return [...splitText(value)];
  const decoded = decodeJson(value);
  return 'value' in decoded ? decoded.value : value;
}

function splitText(value: string): readonly string[] {
  return splitOutsideQuotes(value, ',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/**
 * Converts the different forms in which clients send `paras`: an object, an empty array, nothing, or any of
 * these as JSON text.
 */
export function normaliseParas(paras: Json | undefined): Json {
  if (paras === undefined || paras === null || paras === '') return {};
  if (Array.isArray(paras) && paras.length === 0) return {};
  if (typeof paras !== 'string') return paras;
  const decoded = decodeJson(paras);
  return 'value' in decoded ? normaliseParas(decoded.value) : paras;
}

/**
 * Checks `paras` against the schema of a job type. Unknown keys are ignored, and empty optional fields count
 * as missing. The error contains all violations, not only the first one.
 */
export function parseParameters<Schema extends Type.TObject>(
  schema: Schema,
  paras: Json | undefined,
): ParseResult<Type.Static<Schema>> {
  const parser = new Parser();
  const codes = (schema as FieldSchema)[metadataKeyword]?.codes ?? { invalid: codeWithoutField };
  const value = parser.parseObject(schema, normaliseParas(paras), 'paras', codes);
  const [first, ...rest] = parser.violations;
  if (first !== undefined) return { ok: false, violations: [first, ...rest] };
  return { ok: true, value: value as Type.Static<Schema> };
}
