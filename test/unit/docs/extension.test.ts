import { readdir, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../../compute/', import.meta.url));
const page = await readFile(join(root, 'README.md'), 'utf8');
const sources = new Map<string, string>();
for (const file of await readdir(join(root, 'src'), { recursive: true })) {
  if (/\.[ch]$/.test(file)) sources.set(file, await readFile(join(root, 'src', file), 'utf8'));
}

const folderRow = /^\| `([\w/]+)\/` .*$/gm;
const rows = Array.from(page.matchAll(folderRow), ([text, folder = '']) => ({ text, folder }));

function filesIn(text: string): readonly string[] {
  return Array.from(text.matchAll(/`([\w/]+\.[ch])`/g), ([, file = '']) => file);
}

/** The formatter puts the name of a definition at the start of a line. */
function isDefined(name: string, file: string | undefined): boolean {
  const texts = file === undefined ? [...sources.values()] : [sources.get(file) ?? ''];
  return texts.some((text) => text.includes(`\n${name}(`));
}

describe('the README of the extension', () => {
  it('has one row for each folder', () => {
    const folders = new Set([...sources.keys()].flatMap((file) => [dirname(file), dirname(dirname(file))]));
    folders.delete('.');
    expect(rows.map(({ folder }) => folder).toSorted()).toEqual([...folders].toSorted());
  });

  it('names only existing source files', () => {
    const inRows = rows.flatMap(({ text, folder }) => filesIn(text).map((file) => join(folder, file)));
    const named = [...inRows, ...filesIn(page.replaceAll(folderRow, ''))];
    expect(named.filter((file) => !sources.has(file))).toEqual([]);
  });

  it('names only existing functions, and the files that define them', () => {
    const named = [...page.matchAll(/`([a-z]\w*)\(\)`(?:\s+in\s+`([\w/]+\.[ch])`)?/g)];
    expect(named).not.toEqual([]);
    expect(named.filter(([, name = '', file]) => !isDefined(name, file)).map(([text]) => text)).toEqual([]);
  });
});
