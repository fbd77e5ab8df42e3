import { expect, test } from 'vitest';
import { withGuards } from '../../../src/features/backups/engines/restore-guard.ts';

const guard = { name: 'g', roles: ['loader', 'admin'] };
const check = `CONSTRAINT "g" CHECK (SESSION_USER IN (E'loader', E'admin'))`;
const odd = 's."a ""$&\'\n\u2028.b"';

test.for([
  [
    'FOREIGN TABLE s.t (\n    id integer\n)\nSERVER k',
    `FOREIGN TABLE s.t (${check},\n    id integer\n)\nSERVER k`,
  ],
  ['TABLE s.t (\n)\nINHERITS (s.p)', `TABLE s.t (${check})\nINHERITS (s.p)`],
  ['TABLE s.t OF s.y\nPARTITION BY LIST (a)', `TABLE s.t OF s.y (${check})\nPARTITION BY LIST (a)`],
  [
    'UNLOGGED TABLE s.t OF s.y (\n    a NOT NULL\n)',
    `UNLOGGED TABLE s.t OF s.y (${check},\n    a NOT NULL\n)`,
  ],
  [`TABLE ${odd} (\n    a text\n)`, `TABLE ${odd} (${check},\n    a text\n)`],
  ['TABLE s.t2 (\n    a text\n)', 'TABLE s.t2 (\n    a text\n)'],
] as const)('the guard of CREATE %s', ([given, wanted]) => {
  const dump = (statement: string): string => `--\n-- Name: it's; Type: TABLE\n--\n\nCREATE ${statement};\n`;
  expect(withGuards(dump(given), ['s.t', odd], guard)).toBe(dump(wanted));
});

test.for(['$$', '$_$', "'", '"'])('text between %s stays as it is', (quote) => {
  const table = '\nCREATE TABLE s.t (\n    id integer\n);';
  const text = `SELECT ${quote}\n--\n-- Name: t\n--\n${table}${quote};`;
  expect(withGuards(text + table, ['s.t'], guard)).toBe(
    `${text}\nCREATE TABLE s.t (${check},\n    id integer\n);`,
  );
});
