import { readFile } from 'node:fs/promises';
import type Type from 'typebox';
import Value from 'typebox/value';
import { unlessMissing } from '../core/errors/has-code.ts';
import { KlusterError } from '../core/errors/kluster-error.ts';
import { decodeJson } from '../core/json-text.ts';
import { savedText } from '../core/saved-text.ts';
import { replaceFile } from './replace-file.ts';

/** The content of a file; `undefined` if it does not exist. */
export async function readTextFile(path: string): Promise<string | undefined> {
  const bytes = await unlessMissing(readFile(path));
  return bytes && savedText(bytes);
}

/** `/tokens/0/name` → `tokens[0].name`. */
function fieldName(instancePath: string): string {
  return instancePath
    .split('/')
    .slice(1)
    .map((part) => (/^\d+$/.test(part) ? `[${part}]` : `.${part}`))
    .join('')
    .replace(/^\./, '');
}

/**
 * The content of a JSON file, checked against a schema; `undefined` if the file does not exist.
 * @throws KlusterError configuration, naming every invalid field and its rule
 */
export async function readJsonFile<Schema extends Type.TSchema>(
  path: string,
  schema: Schema,
): Promise<Type.Static<Schema> | undefined> {
  const text = await readTextFile(path);
  if (text === undefined) return undefined;
  const decoded = decodeJson(text);
  if ('problem' in decoded) throw new KlusterError('configuration', `${path} ${decoded.problem}`);
  const value: unknown = decoded.value;
  if (Value.Check(schema, value)) return value;
  const broken = Value.Errors(schema, value)
    // Another error of the same field names the key; this one only says "schema is false".
    .filter((error) => error.keyword !== 'boolean')
    .map((error) => {
      const rule =
        error.keyword === 'additionalProperties'
          ? `has unknown keys: ${error.params.additionalProperties.join(', ')}`
          : error.message;
      return `${fieldName(error.instancePath) || 'the file'} ${rule}`;
    });
  throw new KlusterError('configuration', `${path}: ${broken.join('; ')}`);
}

/** Writes a JSON file for people to read and edit. Only its owner can read a new file. */
export async function writeJsonFile<Schema extends Type.TSchema>(
  path: string,
  value: Type.Static<Schema>,
): Promise<void> {
  await replaceFile(path, `${JSON.stringify(value, null, 2)}\n`);
}
