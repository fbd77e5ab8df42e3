import { format } from 'prettier';
import { compatibilityText } from '../../test/compat/table.ts';
import { errorTable } from './error-table.ts';
import { figureTable } from './figure-table.ts';
import { jobTypeTables } from './job-type-tables.ts';
import { shardStateTable } from './shard-state-table.ts';

export interface GeneratedPage {
  /** Relative to the root of the repository. */
  readonly path: string;
  /** The text between the markers. */
  readonly content: () => string;
}

/** Pages with a generated part. Everything else in them is written by hand. */
export const pages: readonly GeneratedPage[] = [
  { path: 'docs/reference/api.md', content: jobTypeTables },
  { path: 'docs/reference/errors.md', content: errorTable },
  { path: 'docs/internals/shards.md', content: shardStateTable },
  { path: 'docs/tasks/monitoring.md', content: figureTable },
  { path: 'docs/reference/compatibility.md', content: compatibilityText },
];

const begin = '<!-- made by `npm run docs`; changes are lost -->';
const end = '<!-- end of what is made -->';

/** The page with an updated generated part. */
export async function currentPage(page: GeneratedPage, text: string): Promise<string> {
  const first = text.indexOf(begin);
  const last = text.indexOf(end);
  if (first === -1 || last < first) throw new Error(`${page.path} lacks the lines ${begin} and ${end}`);
  const filled = `${text.slice(0, first)}${begin}\n\n${page.content()}\n\n${text.slice(last)}`;
  return format(filled, { parser: 'markdown', printWidth: 110, singleQuote: true, trailingComma: 'all' });
}
