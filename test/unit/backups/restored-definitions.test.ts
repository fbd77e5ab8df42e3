import { expect, test } from 'vitest';
import { fitTables } from '../../../src/features/backups/agent/table-rows/restored-definitions.ts';
import { ordinaryTables } from '../../../src/features/backups/core/ordinary-tables.ts';

const odd = 's."a ""$&\';\n\u2028.b"';
const fitting = {
  tables: ['s.t', odd],
  guard: 'GUARD',
  keys: [{ table: 's.t', isPrimary: true, constraint: 'KEY' }],
  shards: { 1: '7' },
};
const on = (shard: string): string =>
  `\nSERVER kluster\nOPTIONS (\n    managed 'true',\n    shard '${shard}'\n)`;
const dump = (statement: string): string =>
  `\\restrict a\n--\n-- Name: it's; Type: TABLE\n--\n\nCREATE ${statement};\n`;

test.for([
  [`FOREIGN TABLE s.t (\n    a int\n)${on('1')}`, `FOREIGN TABLE s.t (GUARD,\n    a int\n)${on('7')}`],
  [
    `FOREIGN TABLE s.t (\n    a int\n)${on('all')}`,
    "TABLE s.t (GUARD,KEY,\n    a int\n)\nWITH (shard='all')",
  ],
  [`FOREIGN TABLE s.t OF s.y${on('1')}`, "TABLE s.t OF s.y (GUARD)\nWITH (shard='7')"],
  ['TABLE s.t (\n)\nINHERITS (s.p)', 'TABLE s.t (GUARD\n)\nINHERITS (s.p)'],
  [
    "TABLE s.t OF s.y\nPARTITION BY LIST (a)\nWITH (shard='2')",
    'TABLE s.t OF s.y (GUARD)\nPARTITION BY LIST (a)',
  ],
  [`UNLOGGED TABLE ${odd} (\n    a text\n)`, `UNLOGGED TABLE ${odd} (GUARD,\n    a text\n)`],
  ['TABLE s.t2 (\n    a text\n)', 'TABLE s.t2 (\n    a text\n)'],
] as const)('a restore fits CREATE %s', ([given, wanted]) => {
  expect(fitTables(dump(given), fitting)).toBe(dump(wanted));
});

test('a restore makes the placeholder of a view unreadable, and no view that is like it', () => {
  const placeholder = dump(`VIEW ${odd} AS\nSELECT\n    NULL::integer AS id`);
  expect(fitTables(placeholder, fitting)).toMatch(
    /AS id\n {2}WHERE .*'check_function_bodies'.*::boolean OFFSET 0;\n$/,
  );
  const view = dump('VIEW s.v AS\n SELECT NULL::integer AS id');
  expect(fitTables(view, fitting)).toBe(view);
});

test('a copy has a typed table as an ordinary one', () => {
  expect(ordinaryTables(dump(`FOREIGN TABLE s.t OF s.y${on('1')}`))).toBe(dump('TABLE s.t OF s.y'));
});

test('a copy marks the partitions of distributed tables', () => {
  const attach = (table: string, mark = ''): string =>
    `ALTER TABLE ONLY s.t ATTACH PARTITION ${table} DEFAULT${mark};\n`;
  expect(ordinaryTables(attach(odd) + attach('s.own'), new Set([odd]))).toBe(
    attach(odd, ' /* kluster: generated */') + attach('s.own'),
  );
});

test.for(['$$', '$_$', "'", '"'])('text between %s stays as it is', (quote) => {
  const inner = `;\nCREATE FOREIGN TABLE s.t (\n    a int\n)${on('1')};\nALTER FOREIGN TABLE s.t;`;
  const text = dump(`FUNCTION f() AS ${quote}${quote === "'" ? inner.replaceAll("'", "''") : inner}${quote}`);
  expect(fitTables(text, fitting)).toBe(text);
  expect(ordinaryTables(text)).toBe(text);
});
