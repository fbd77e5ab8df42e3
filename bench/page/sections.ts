import type { Result } from './result.ts';

/** The circumstances of a run. */
export interface Run {
  /** The name of the benchmark, and its options. */
  readonly words: readonly string[];
  readonly date: Date;
  readonly commit: string;
  readonly machine: string;
  /** The processor time of other programs, as a mean number of cores. */
  readonly foreignCores: number;
}

const beginOf = (name: string): string => `<!-- bench ${name} -->`;
const end = '<!-- end -->';

export const percentOfCore = (cores: number): string => `${(100 * cores).toFixed(0)} % of a core`;

export const tableText = ([head = [], ...rows]: Result['table']): string =>
  [head, head.map((_, column) => (column === 0 ? '---' : '--:')), ...rows]
    .map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');

/** The table, and below it how and where it was measured. */
export function sectionOf({ table, details, method }: Result, run: Run): string {
  return [
    tableText(table),
    '',
    `\`npm run bench -- ${run.words.join(' ')}\`. ${method}`,
    `${run.date.toISOString().slice(0, 10)}, commit ${run.commit}; ${run.machine}.`,
    `Other programs used ${percentOfCore(run.foreignCores)}.`,
    ...(details === undefined ? [] : ['', tableText(details)]),
  ].join('\n');
}

/** The place of a benchmark's table in the page, and the anchor of the heading above it. */
export function placeOf(page: string, name: string): { from: number; to: number; anchor: string } {
  const begin = page.indexOf(beginOf(name));
  const to = page.indexOf(end, begin);
  const heading = page
    .slice(0, begin)
    .match(/(?<=^## ).+/gm)
    ?.at(-1);
  const from = begin + beginOf(name).length;
  if (begin === -1 || to === -1 || heading === undefined || page.slice(from, to).includes('<!--'))
    throw new Error(
      `docs/reference/benchmarks.md lacks a heading with the lines ${beginOf(name)} and ${end} below it`,
    );
  return {
    from,
    to,
    anchor: heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  };
}

export function withSection(page: string, name: string, section: string): string {
  const { from, to } = placeOf(page, name);
  return `${page.slice(0, from)}\n\n${section}\n\n${page.slice(to)}`;
}

/** Replaces the second cell of the README's row whose first cell links to the anchor. */
export function withHeadline(readme: string, anchor: string, headline: string): string {
  const row = new RegExp(
    String.raw`^(\|[^|\n]*\(docs/reference/benchmarks\.md#${anchor}\)[^|\n]*\|).*\|$`,
    'm',
  );
  if (!row.test(readme))
    throw new Error(`README.md has no row that links to docs/reference/benchmarks.md#${anchor}`);
  return readme.replace(row, (_, first: string) => `${first} ${headline} |`);
}
