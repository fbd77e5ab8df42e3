import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { benches } from '../../../bench/benches.ts';
import { shown, type Result } from '../../../bench/page/result.ts';
import { placeOf, withSection, type Run } from '../../../bench/page/sections.ts';
import { writeResult } from '../../../bench/page/write.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const section = (title: string, name: string, text: string): string =>
  `## ${title}\n\nBy hand.\n\n<!-- bench ${name} -->\n\n${text}\n\n<!-- end -->\n`;
const page = `${section('A move, again', 'move', 'old move')}\n${section('Other', 'move-back', 'old other')}`;
const readme =
  '| what | measured |\n| - | - |\n| [Move](docs/reference/benchmarks.md#a-move-again) | old |\n';

const result: Result = {
  table: [
    ['what', 'ms'],
    ['dump | load', shown(1234.5)],
  ],
  method: '3 rounds.',
  headline: '1,235 ms for $& rows',
};
const run: Run = {
  words: ['move', '--rounds', '3'],
  date: new Date('2026-01-02T03:04:05Z'),
  commit: 'abcdef12',
  machine: '2 cores',
  foreignCores: 0.03,
};

async function afterWriting(written: Result, by: Run) {
  const root = await scratchDirectory();
  const [pagePath, readmePath] = [join(root, 'docs/reference/benchmarks.md'), join(root, 'README.md')];
  await mkdir(join(root, 'docs/reference'), { recursive: true });
  await writeFile(pagePath, page);
  await writeFile(readmePath, readme);
  const refusal = await writeResult(root, written, by);
  return { refusal, page: await readFile(pagePath, 'utf8'), readme: await readFile(readmePath, 'utf8') };
}

describe('npm run bench -- --write', () => {
  it('replaces the table and the headline of its benchmark, and nothing else', async () => {
    const after = await afterWriting(result, run);
    const table = [
      '| what         |    ms |',
      '| ------------ | ----: |',
      '| dump \\| load | 1,235 |',
      '',
      '`npm run bench -- move --rounds 3`. 3 rounds.',
      '2026-01-02, commit abcdef12; 2 cores.',
      'Other programs used 3 % of a core.',
    ];
    expect(after.refusal).toBeUndefined();
    expect(after.page).toBe(page.replace('old move', table.join('\n')));
    expect(after.readme).toContain(
      '| [Move](docs/reference/benchmarks.md#a-move-again) | 1,235 ms for $& rows |\n',
    );
  });

  it('refuses a run beside other programs', async () => {
    const refusal: unknown = expect.stringContaining('other programs used 21 % of a core');
    expect(await afterWriting(result, { ...run, foreignCores: 0.21 })).toEqual({ refusal, page, readme });
  });

  it('refuses a run that lacks a figure', async () => {
    const partial = { ...result, table: [...result.table, ['copy', shown(Number.NaN)]] };
    const refusal: unknown = expect.stringContaining('not measured');
    expect(await afterWriting(partial, run)).toEqual({ refusal, page, readme });
  });

  it('does not write into the next section when a marker is missing', () => {
    expect(() => withSection(page.replace('<!-- end -->', ''), 'move', 'new')).toThrow('lacks');
    expect(() => withSection(page, 'clone', 'new')).toThrow('<!-- bench clone -->');
  });
});

describe('the documents', async () => {
  const measured = await readFile('docs/reference/benchmarks.md', 'utf8');
  const front = await readFile('README.md', 'utf8');
  const places = Object.keys(benches).map((name) => ({ name, ...placeOf(measured, name) }));
  const numbersIn = (text: string): readonly string[] => text.match(/\d+(?:[.,]\d+)*/g) ?? [];

  it.each(places)('docs/reference/benchmarks.md names the command of $name', ({ name, from, to }) => {
    expect(measured.slice(from, to)).toMatch(new RegExp(`\`npm run bench -- ${name}[ \`]`));
  });

  it('the README has only figures of docs/reference/benchmarks.md', () => {
    const rows = [...front.matchAll(/\(docs\/reference\/benchmarks\.md#([\w-]+)\) *\|(.+)/g)];
    const unknown = rows.flatMap(([, anchor, headline = '']) => {
      const place = places.find((one) => one.anchor === anchor);
      const known = place === undefined ? [] : numbersIn(measured.slice(place.from, place.to));
      return numbersIn(headline).filter((number) => !known.includes(number));
    });
    expect(rows).not.toEqual([]);
    expect(unknown).toEqual([]);
  });
});
