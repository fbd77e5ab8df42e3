import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { Option, type Command } from 'commander';
import type Type from 'typebox';
import { decodeJson } from '../../base/core/json-text.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/core/json.ts';
import {
  errorText,
  KlusterError,
  violationsError,
  type Violation,
} from '../../base/core/errors/kluster-error.ts';
import { metadataKeyword } from '../../base/core/parameters/fields.ts';
import { parseParameters } from '../../base/core/parameters/parse.ts';
import { withAnyIds } from '../../base/core/parameters/names.ts';
import { isUnit, unitExamples } from '../../base/core/parameters/quantity.ts';
import { idKindOf } from '../../base/core/parameters/references.ts';
import { savedText } from '../../base/core/saved-text.ts';
import { invitationIn } from '../../base/core/wrapped-invitation.ts';

/** The data of a job type that the command line needs. */
export interface JobCommand {
  readonly jobType: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly paras: Type.TObject;
  readonly example: JsonObject;
}

/** `storage_iplists` → `storage-iplists`, `innodb_size_M` → `innodb-size-m`. */
export function flagName(parameter: string): string {
  return parameter.replaceAll('_', '-').toLowerCase();
}

function property(schema: object, key: string): unknown {
  return Object.entries(schema).find(([name]) => name === key)?.[1];
}

/**
 * The flag of a secret takes a file name, because values would be visible in the process list and in the
 * shell history.
 */
function isSecret(schema: object): boolean {
  const metadata = property(schema, metadataKeyword);
  return isJsonObject(metadata) && metadata['secret'] === true;
}

function isDocument(schema: object): boolean {
  const metadata = property(schema, metadataKeyword);
  return isJsonObject(metadata) && metadata['form'] === 'document';
}

const takesFile = (schema: object): boolean => isSecret(schema) || isDocument(schema);

/** The placeholder for the value of a flag in the help. */
function placeholder(schema: object): string {
  if (property(schema, 'enum') !== undefined) return '<word>';
  switch (property(schema, 'type')) {
    case 'integer':
    case 'number':
      return '<number>';
    case 'boolean':
      return '[on|off]';
    case 'array':
      return isObjectList(schema) ? '<json>' : '<list>';
    case 'object':
      return '<json>';
    default:
      return '<text>';
  }
}

function isObjectList(schema: object): boolean {
  const items = property(schema, 'items');
  return isJsonObject(items) && items['type'] === 'object';
}

function description(schema: object, required: boolean): string {
  const summary = property(schema, 'description');
  const metadata = property(schema, metadataKeyword);
  const unit = isJsonObject(metadata) ? metadata['unit'] : undefined;
  const notes = [
    ...(isUnit(unit) ? [unitExamples(unit)] : []),
    ...(placeholder(schema) === '<list>' ? ['separated by commas'] : []),
    ...(takesFile(schema) ? ['a file with the value; - for standard input'] : []),
    ...(required ? ['required'] : []),
  ];
  const base = typeof summary === 'string' ? summary : '';
  return notes.length === 0 ? base : `${base} (${notes.join('; ')})`;
}

/** All commands have `--dry-run`, which asks for more than this parameter does. */
const withoutFlag: ReadonlySet<string> = new Set(['dry_run']);

const parametersOf = ({ paras }: JobCommand) =>
  Object.entries(paras.properties).filter(([parameter]) => !withoutFlag.has(parameter));

/** Second, shorter flags of parameters. */
type ShortFlags = Readonly<Record<string, string>>;

/** Adds a flag for each parameter of a job type. */
export function addJobFlags(command: Command, job: JobCommand, shortFlags: ShortFlags = {}): void {
  const required = new Set(job.paras.required);
  for (const [parameter, schema] of parametersOf(job)) {
    const flags = takesFile(schema)
      ? `--${flagName(parameter)}-file <file>`
      : `--${flagName(parameter)} ${idKindOf(parameter) === undefined ? placeholder(schema) : '<id or name>'}`;
    const short = shortFlags[parameter];
    const option = new Option(
      short === undefined ? flags : `${short}, ${flags}`,
      description(schema, required.has(parameter)),
    );
    const words = property(schema, 'enum');
    // Only for completion and help. The parameter parser ignores case and reports all errors together.
    if (Array.isArray(words)) option.argChoices = words.map(String);
    if (parsesJson(schema)) option.argParser((argument) => jsonArgument(parameter, argument));
    // Otherwise a repeated flag would silently replace its first value.
    if (placeholder(schema) === '<list>')
      option.argParser((items, earlier: string | undefined) =>
        earlier === undefined ? items : `${earlier},${items}`,
      );
    command.addOption(option);
  }
}

function parsesJson(schema: object): boolean {
  return placeholder(schema) === '<json>';
}

function jsonArgument(parameter: string, argument: string): unknown {
  const decoded = decodeJson(argument);
  if ('value' in decoded) return decoded.value;
  throw new KlusterError('usage', `--${flagName(parameter)} ${decoded.problem}`);
}

/**
 * Creates `paras` from the given flags. They are checked with the same code as on the server, so errors are
 * found without a manager. Error messages name the flags.
 */
export async function parasFromFlags(
  job: JobCommand,
  command: Command,
  shortFlags: ShortFlags = {},
): Promise<JsonObject> {
  const given: Record<string, Json> = {};
  for (const [parameter, schema] of parametersOf(job)) {
    const long = `--${flagName(parameter)}${takesFile(schema) ? '-file' : ''}`;
    const option = command.options.find((candidate) => candidate.long === long);
    const value: unknown = option === undefined ? undefined : command.getOptionValue(option.attributeName());
    if (value === undefined) continue;
    const read = isDocument(schema) ? documentIn : secretIn;
    given[parameter] =
      takesFile(schema) && typeof value === 'string' ? await read(long, value) : (value as Json);
  }
  const result = parseParameters(job.paras, withAnyIds(job.paras, given));
  if (!result.ok) {
    const [first, ...rest] = result.violations;
    throw violationsError([asFlag(first, shortFlags), ...rest.map((one) => asFlag(one, shortFlags))]);
  }
  return given;
}

/** The text of the file that a flag names. */
export async function documentIn(flag: string, path: string, { mayBeSecret = true } = {}): Promise<string> {
  const bytes = await (path === '-' ? buffer(process.stdin) : readFile(path)).catch((error: unknown) => {
    // The error names the path, and people give the secret itself in its place.
    const reason =
      !mayBeSecret || (/^[./~]|\.[a-z]{2,4}$/.test(path) && !/[:@]/.test(path))
        ? errorText(error)
        : errorText(error).replace(/, open '.*/s, '');
    throw new KlusterError(
      'usage',
      `${flag} must name a file with the value, or be - for the standard input (${reason})`,
    );
  });
  return savedText(bytes);
}

/** Passwords have one line; keys and certificates in PEM format have several, and may follow a text (RFC 7468). */
async function secretIn(flag: string, path: string): Promise<string> {
  const content = await documentIn(flag, path);
  return /^-----BEGIN /m.test(content) ? content : (invitationIn(content) ?? content.split('\n')[0] ?? '');
}

/** `paras.storage_iplists[1]` → `--storage-iplists[1]`. */
function asFlag(violation: Violation, shortFlags: ShortFlags): Violation {
  const match = /^paras\.([^.[]+)(.*)$/.exec(violation.field);
  if (match === null) return violation;
  const [, parameter = '', rest = ''] = match;
  return { ...violation, field: `${shortFlags[parameter] ?? `--${flagName(parameter)}`}${rest}` };
}
