import { describe, expect, test } from 'vitest';
import { distributedVerdict } from '../../compat/distributed/judge.ts';
import { Judge } from '../../compat/judge.ts';
import { answersIn } from '../../compat/statements.ts';

const file = [
  '-- prices',
  'CREATE TABLE t (',
  '  a int);',
  '',
  'COPY t FROM stdin;',
  '1',
  '\\.',
  'SELECT a',
  'FROM t;',
];

function answers(...printed: readonly string[]) {
  return answersIn(file.join('\n'), printed.join('\n'));
}

test('answers are found between the lines that psql repeats, without copied rows', () => {
  const definition = [
    '-- prices',
    'CREATE TABLE t (',
    '  a int);',
    'CREATE TABLE',
    'COPY t FROM stdin;',
    'COPY 1',
  ];
  const query = ['SELECT a', 'FROM t;', ' a', '---', ' 1', '(1 row)', ''];
  const found = answers(...definition, ...query);
  expect(found).toEqual([
    { line: 3, statement: '-- prices\nCREATE TABLE t (\n  a int);', printed: ['CREATE TABLE'] },
    { line: 5, statement: 'COPY t FROM stdin;', printed: ['COPY 1'] },
    { line: 9, statement: 'SELECT a\nFROM t;', printed: [' a', '---', ' 1', '(1 row)'] },
  ]);
});

describe('the verdict', () => {
  const answer = (statement: string, ...printed: readonly string[]) => ({ line: 1, statement, printed });
  const verdict = (statement: string, plain: readonly string[], compute: readonly string[]) =>
    new Judge().verdict(answer(statement, ...plain), answer(statement, ...compute));

  test.each([
    ['equal', 'SELECT a FROM t', ['1', '2'], ['2', '1']],
    ['rows', 'SELECT a FROM t ORDER BY a', ['1', '2'], ['2', '1']],
    ['rows', 'SELECT a FROM t', ['1'], ['2']],
    ['plan', 'EXPLAIN SELECT a FROM t', ['Seq Scan'], ['Foreign Scan']],
    ['plan', "SELECT pg_relation_size('t')", ['8192'], ['0']],
    ['error', "SELECT pg_relation_size('t')", ['8192'], ['ERROR:  22003']],
    ['refused', 'CREATE TABLE t (a money)', ['CREATE TABLE'], ['ERROR:  0A000']],
    ['code', 'SELECT 1/0', ['ERROR:  22012'], ['ERROR:  22003']],
    ['error', 'SELECT a FROM t', ['1'], ['ERROR:  22003']],
    ['accepted', 'SELECT a FROM t', ['ERROR:  22003'], ['1']],
    ['internal', 'SELECT a FROM t', ['ERROR:  22003'], ['ERROR:  XX000']],
    ['internal', 'EXPLAIN SELECT a FROM t', ['Seq Scan'], ['ERROR:  XX000']],
    ['internal', 'SELECT a FROM t', ['1'], ['connection to server was lost']],
  ] as const)('%s: %s', (expected, statement, plain, compute) => {
    expect(verdict(statement, plain, compute)).toBe(expected);
  });

  test.each([
    ['partitions', 'SELECT tableoid::regclass, a FROM t', ['t   | 1'], ['t_p2 | 1']],
    ['rows', 'SELECT tableoid::regclass, a FROM t', ['t | 1'], ['t_p2 | 2']],
    ['rows', 'SELECT table_name FROM audit', ['t'], ['t_p2']],
    ['partitions', '\\d t', ['Table "t"'], ['Partitioned table "t"', 'Partition key: HASH (a)']],
    ['described', '\\d t', ['Table "t"', 'Indexes:'], ['Partitioned table "t"']],
    ['error', 'ALTER TABLE t DROP a', ['ALTER TABLE'], ['ERROR:  42P16']],
    ['refused', 'ALTER TABLE t INHERIT p', ['ALTER TABLE'], ['WARNING:  0A000', 'ALTER TABLE']],
  ] as const)('with distributed tables, %s: %s', (expected, statement, plain, compute) => {
    const known = { usual: 'plan', reviewed: undefined } as const;
    expect(distributedVerdict(answer(statement, ...plain), answer(statement, ...compute), known)).toBe(
      expected,
    );
  });

  test('names statements that need an object that was refused', () => {
    const judge = new Judge();
    judge.verdict(answer('CREATE TABLE t (a money)', 'CREATE TABLE'), answer('', 'ERROR:  0A000'));
    const statement = 'INSERT INTO t VALUES (1)';
    expect(judge.verdict(answer(statement, 'INSERT 0 1'), answer(statement, 'ERROR:  42P01'))).toBe(
      'follows',
    );
    judge.verdict(answer('CREATE TABLE c () INHERITS (p)', 'CREATE TABLE'), answer('', 'ERROR:  0A000'));
    expect(judge.verdict(answer('SELECT a FROM p', '1', '2'), answer('SELECT a FROM p', '1'))).toBe(
      'follows',
    );
  });
});
