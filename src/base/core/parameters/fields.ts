import Type from 'typebox';
import type { JsonObject } from '../json.ts';
import type { TextForm } from './forms.ts';
import type { Unit } from './quantity.ts';
import { timeRule } from './time.ts';

/**
 * Functions for the parameters of job types. Each returns a TypeBox schema, from which types, OpenAPI and
 * command line are derived. The error codes of its rules are in `x-kluster`. `parseParameters` accepts
 * numbers and booleans as text, and text as a number.
 */
export interface FieldCodes {
  /** Error code (70000 + n) for a missing field; default: `invalid`. */
  readonly missing?: number;
  /** Error code for a value of a wrong type. */
  readonly invalid: number;
  /** Error code for a value out of range; default: `invalid`. */
  readonly range?: number;
}

export interface FieldOptions {
  readonly description: string;
  readonly codes: FieldCodes;
  /** A valid value, for documentation and help. */
  readonly example?: string | number | boolean;
  /** The value is never stored, logged or returned as plain text. */
  readonly secret?: boolean;
  /** For a text that can hold a secret, such as a URL. It counts as one, unless this has parsed it and found none. */
  readonly secretUnless?: (text: string, others: JsonObject) => boolean;
  /**
   * What the value identifies; not needed if the name of the parameter ends in `_id`. `cluster`: a cluster by its name.
   * `node`: a node by its address and the parameter `port`. Job types without such a parameter are refused for tokens
   * that are limited to clusters.
   */
  readonly names?: 'cluster' | 'node';
  /** For the id of a cluster: the name of a deleted cluster that has backups counts too. */
  readonly alsoDeleted?: boolean;
  /** What a number counts. The value may then have another unit of the same kind, such as `1G` or `2h`. */
  readonly unit?: Unit;
  readonly form?: TextForm;
}

/** The additional keyword of these schemas. */
export interface FieldMetadata extends Omit<FieldOptions, 'description' | 'example'> {
  readonly secret: boolean;
}

export const metadataKeyword = 'x-kluster';

function annotations(options: FieldOptions): Record<string, unknown> {
  const { codes, secret = false, secretUnless, names, alsoDeleted, unit, form } = options;
  const metadata: FieldMetadata = {
    codes,
    secret,
    ...(secretUnless !== undefined && { secretUnless }),
    ...(names !== undefined && { names }),
    ...(alsoDeleted !== undefined && { alsoDeleted }),
    ...(unit !== undefined && { unit }),
    ...(form !== undefined && { form }),
  };
  return {
    description: options.description,
    [metadataKeyword]: metadata,
    ...(options.example === undefined ? {} : { examples: [options.example] }),
  };
}

/** An integer, sent as a number or as text. */
export function integer(
  options: FieldOptions & { readonly minimum: number; readonly maximum: number },
): Type.TInteger {
  return Type.Integer({ ...annotations(options), minimum: options.minimum, maximum: options.maximum });
}

/** Ids are unsigned integers of MySQL. */
export function identifier(options: FieldOptions): Type.TInteger {
  return integer({ example: '1', ...options, minimum: 1, maximum: 4_294_967_295 });
}

/** Like `identifier`, or -1 for the metadata cluster or its only shard. */
export function identifierOrMetadata(options: FieldOptions): Type.TInteger {
  return Type.Integer({
    ...annotations({ example: '1', ...options }),
    minimum: -1,
    maximum: 4_294_967_295,
    not: { const: 0 },
  });
}

/** Number of objects to create. */
export function count(options: FieldOptions): Type.TInteger {
  return integer({ ...options, minimum: 1, maximum: 256 });
}

/** A decimal number, sent as a number or as text. */
export function decimal(
  options: FieldOptions & { readonly minimum: number; readonly maximum: number },
): Type.TNumber {
  return Type.Number({ ...annotations(options), minimum: options.minimum, maximum: options.maximum });
}

/** Text, sent as a string or a number. */
export function text(
  options: FieldOptions & {
    readonly minLength?: number;
    readonly maxLength: number;
    readonly pattern?: string;
    /** Description of the pattern for error messages; required with `pattern`. */
    readonly patternRule?: string;
  },
): Type.TString {
  const { minLength = 1, maxLength, pattern, patternRule } = options;
  return Type.String({
    ...annotations(options),
    minLength,
    maxLength,
    ...(pattern === undefined ? {} : { pattern, 'x-kluster-pattern-rule': patternRule }),
  });
}

/** A boolean, sent as "1"/"0", 1/0, true/false or "on"/"off". */
export function flag(options: FieldOptions): Type.TBoolean {
  return Type.Boolean(annotations(options));
}

/** One of several words; upper and lower case are equal. */
export function choice<const Word extends string>(
  words: readonly Word[],
  options: FieldOptions,
): Type.TUnsafe<Word> {
  return Type.Unsafe<Word>({ ...annotations(options), type: 'string', enum: [...words] });
}

/** A time, which jobs read with `parseTime`. */
export function moment(options: FieldOptions): Type.TString {
  return Type.String({
    ...annotations({ ...options, form: 'time' }),
    maxLength: 64,
    'x-kluster-pattern-rule': timeRule,
  });
}

/** An IPv4 or IPv6 address or a host name, as stored in the catalog. That of a node may bring its port. */
export function hostAddress(options: FieldOptions): Type.TString {
  return text({
    form: options.names === 'node' ? 'server' : 'host',
    ...options,
    maxLength: 255,
    pattern: '^[A-Za-z0-9]([A-Za-z0-9.:-]*[A-Za-z0-9])?$',
    patternRule: 'must be an IP address or a host name',
  });
}

/** A TCP port. */
export function port(options: FieldOptions): Type.TInteger {
  return integer({ ...options, minimum: 1, maximum: 65_535 });
}

/** A list of addresses without duplicates, sent as a JSON array or as text with commas. */
export function addressList(options: FieldOptions): Type.TArray<Type.TString> {
  return Type.Array(hostAddress(options), {
    ...annotations(options),
    uniqueItems: true,
    maxItems: 4096,
  });
}
