import { verdicts, type Verdict } from './judge.ts';
import { recordedResults } from './recorded.ts';
import { differenceList } from './suites/differences.ts';

const meanings: Readonly<Record<Verdict, string>> = {
  equal: 'the same rows, command tag or error code',
  plan: 'the same but for the plan of `EXPLAIN`, a notice, or the size of files',
  described: '`\\d` of psql describes the object in other words',
  code: 'refused by both, with different error codes',
  refused: 'not supported, and the error says so (`0A000`)',
  follows: 'needs an object that was refused before, or that has other contents',
  error: 'refused by the compute node alone, with another error code',
  rows: 'other rows, or another command tag',
  accepted: 'refused by PostgreSQL alone',
  internal: 'an internal error (`XX000`)',
};

/** How many statements of PostgreSQL's regression tests have each verdict, as a table for the documents. */
function compatibilityTable(): string {
  const files = Object.values(recordedResults());
  const all = files.reduce((sum, { statements }) => sum + statements, 0);
  const counted = verdicts.map((verdict) => {
    const count = files.reduce((sum, { different }) => sum + (different[verdict]?.length ?? 0), 0);
    return { verdict, count };
  });
  const different = counted.reduce((sum, { count }) => sum + count, 0);
  const rows = counted.map(({ verdict, count }) => {
    const number = verdict === 'equal' ? all - different : count;
    return `| ${meanings[verdict]} | ${String(number)} | ${((100 * number) / all).toFixed(1)} % |`;
  });
  return [
    `The last run compared ${String(all)} statements of ${String(files.length)} test files:`,
    '',
    '| answer of the compute node | statements | share |',
    '| --- | ---: | ---: |',
    ...rows,
  ].join('\n');
}

/** The part of docs/sql.md that is made from the results of `npm run compat`. */
export const compatibilityText = (): string =>
  [
    compatibilityTable(),
    'The test suites of Django 5.2 and SQLAlchemy 2.0 pass, except for tests that meet one of these differences:',
    differenceList(),
  ].join('\n\n');
