import type { IsolationVerdict } from './isolation/permutations.ts';
import type { Verdict } from './judge.ts';
import {
  distributedRecords,
  isolationRecords,
  regressionRecords,
  spreadRecords,
  type Records,
} from './recorded.ts';
import { differenceList } from './suites/differences.ts';

const meanings: Readonly<Record<Verdict, string>> = {
  equal: 'the same rows, command tag or error code',
  plan: 'the same but for the plan of `EXPLAIN`, a notice, or the size of files',
  partitions: '`tableoid`, `\\d` or a catalog shows the partitions of a distributed table',
  described: '`\\d` of psql describes the object in other words',
  code: 'refused by both, with different error codes',
  refused: 'not supported, and the error says so (`0A000`)',
  follows: 'needs an object that was refused before, or that has other contents',
  storage: 'shows files, statistics or catalog rows of PostgreSQL itself',
  unordered: 'depends on an order of rows, or on gaps in sequences, that PostgreSQL does not promise',
  lenient: 'refused by PostgreSQL alone, mostly for a limit of its own storage; the tables keep working',
  error: 'refused by the compute node alone, with another error code',
  rows: 'wrong rows, or a wrong command tag',
  accepted: 'refused by PostgreSQL alone, for another reason',
  internal: 'an internal error (`XX000`), or a lost connection',
};

const isolationMeanings: Readonly<Record<IsolationVerdict, string>> = {
  equal: 'the same rows and errors in every step',
  conflict: 'only one of the servers ends a transaction because of a conflict, or with another error',
  waits: 'a step [waits for a lock](../known-issues.md#row-locks) that PostgreSQL does not take',
  refused: 'a statement is not supported',
  rows: 'a step finds other rows',
};

/** How many tests have each verdict, as a table for the documents. */
function verdictTable<Name extends string>(
  records: Records<Name>,
  words: Readonly<Record<Name, string>>,
): string {
  const files = Object.values(records.read());
  const all = files.reduce((sum, { statements }) => sum + statements, 0);
  const counted = records.verdicts.map((verdict) => {
    const count = files.reduce((sum, { different }) => sum + (different[verdict]?.length ?? 0), 0);
    return { verdict, count };
  });
  const different = counted.reduce((sum, { count }) => sum + count, 0);
  const rows = counted.map(({ verdict, count }, rank) => {
    const number = rank === 0 ? all - different : count;
    return `| ${words[verdict]} | ${String(number)} | ${((100 * number) / all).toFixed(1)} % |`;
  });
  return [
    `The last run compared ${String(all)} ${records.unit}s of ${String(files.length)} test files:`,
    '',
    `| answer of the compute node | ${records.unit}s | share |`,
    '| --- | ---: | ---: |',
    ...rows,
  ].join('\n');
}

/** The part of docs/reference/compatibility.md that is made from the results of `npm run compat`. */
export function compatibilityText(): string {
  const onOneNode = verdictTable(isolationRecords, isolationMeanings);
  const spread = verdictTable(spreadRecords, isolationMeanings);
  return [
    verdictTable(regressionRecords, meanings),
    'The same files also run with [every table distributed](#with-distributed-tables).',
    verdictTable(distributedRecords, meanings),
    "PostgreSQL's isolation specs run the steps of several sessions in many orders, which are called permutations.",
    onOneNode,
    'They also run with their sessions spread over two compute nodes.',
    spread === onOneNode ? 'The counts are the same there.' : spread,
    'In their last run, the test suites of Django 6.1 and SQLAlchemy 2.1 passed, except for tests that met one of these differences:',
    differenceList(),
  ].join('\n\n');
}
