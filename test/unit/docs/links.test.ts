import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const inDocs = await readdir(join(root, 'docs'), { recursive: true });
const pages = [
  'README.md',
  'ARCHITECTURE.md',
  'CONTRIBUTING.md',
  'CHANGELOG.md',
  'compute/README.md',
  ...inDocs.filter((path) => path.endsWith('.md')).map((path) => join('docs', path)),
];

/** The anchors that GitHub creates for headings. */
function anchors(text: string): ReadonlySet<string> {
  const headings = text.matchAll(/^#+ (.+)$/gm);
  return new Set(
    Array.from(headings, ([, heading = '']) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}

async function isBroken(page: string, link: string): Promise<boolean> {
  const [path = '', anchor] = link.split('#');
  const target = path === '' ? join(root, page) : join(root, dirname(page), path);
  if (!existsSync(target)) return true;
  return anchor !== undefined && !anchors(await readFile(target, 'utf8')).has(anchor);
}

describe('the documents', () => {
  it.each(pages)('%s has only valid links to pages and headings', async (page) => {
    const text = await readFile(join(root, page), 'utf8');
    const links = Array.from(text.matchAll(/\]\(([^)\s]+)\)/g), ([, link = '']) => link);
    const broken: string[] = [];
    for (const link of links) if (!/^https?:/.test(link) && (await isBroken(page, link))) broken.push(link);
    expect(broken).toEqual([]);
  });

  it.each(pages)('%s names only existing files', async (page) => {
    const text = await readFile(join(root, page), 'utf8');
    const paths = Array.from(
      text.matchAll(/`((?:src|test|scripts|compute|docs)\/[\w./-]+)`/g),
      ([, path = '']) => path,
    );
    expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
  });

  const index = 'docs/README.md';
  const listed = pages.filter((page) => page.startsWith('docs/') && page !== index);

  it.each(listed)('%s is in a list of pages', async (page) => {
    // The test of the tutorials runs those that the README names.
    const list = page.startsWith('docs/tutorials/') ? 'README.md' : index;
    expect(await readFile(join(root, list), 'utf8')).toContain(`](${relative(dirname(list), page)})`);
  });
});

describe('hints and comments', () => {
  it.each(['src', 'compute/src', 'console/src', 'monitoring', 'clients'])(
    'in %s name only existing pages',
    async (folder) => {
      const files = await readdir(join(root, folder), { recursive: true });
      const broken: string[] = [];
      for (const file of files.filter((path) => /\.(?:tsx?|[ch]|py|yml|json)$/.test(path))) {
        const text = readFileSync(join(root, folder, file), 'utf8');
        for (const [link] of text.matchAll(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g))
          if (await isBroken('README.md', link)) broken.push(`${file}: ${link}`);
      }
      expect(broken).toEqual([]);
    },
  );
});
