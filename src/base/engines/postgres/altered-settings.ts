import { join } from 'node:path';
import type { FormerSetting } from '../../core/agent-protocol.ts';
import { readPlainFile } from '../../system/plain-file.ts';
import { replaceFile } from '../../system/replace-file.ts';

export const alteredFile = (dataDirectory: string): string => join(dataDirectory, 'postgresql.auto.conf');

/** The content of the ALTER SYSTEM file with one setting set back. The server writes one line per setting. */
export function withFormerLine(text: string, { name, value }: FormerSetting): string {
  const others = text
    .split('\n')
    .filter((line) => line.split('=')[0]?.trim().toLowerCase() !== name.toLowerCase());
  const kept = others.join('\n').trimEnd();
  return value === null ? `${kept}\n` : `${kept}\n${name} = ${quoted(value)}\n`;
}

/** Quotes like the server, which allows no line breaks in a setting. */
const quoted = (value: string): string => `'${value.replaceAll(/['\\]/g, '$&$&')}'`;

/** Resets a setting while the server is down. */
export async function restoreAltered(dataDirectory: string, former: FormerSetting): Promise<void> {
  const path = alteredFile(dataDirectory);
  await replaceFile(path, withFormerLine((await readPlainFile(path)) ?? '', former));
}
