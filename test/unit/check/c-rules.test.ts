import { expect, it } from 'vitest';
import { calls, misplaced, modulesIn } from '../../../scripts/check/c-rules.ts';
import { circles } from '../../../scripts/check/reference-rules.ts';

const definition = (name: string, body: string): string => `void\n${name}(void)\n{\n\t${body}\n}\n`;

it('finds a circle of calls, also through a pointer, although one header declares all functions', () => {
  const found = calls(
    new Map([
      ['x/all.h', 'extern void\nkluster_a(void);'],
      ['x/a.c', definition('kluster_a', 'kluster_b();')],
      ['x/b.c', definition('kluster_b', 'visit(kluster_a);')],
      ['x/c.c', definition('kluster_c', 'kluster_c(); /* kluster_a() */ log("kluster_b");')],
    ]),
  );
  expect(Object.fromEntries(found)).toEqual({ 'x/a.c': ['x/b.c'], 'x/b.c': ['x/a.c'], 'x/c.c': [] });
  expect(circles(modulesIn('x', found))).toEqual(['in x: a → b → a']);
  expect(circles(modulesIn('y', found))).toEqual([]);
});

it('counts a source file and its header as one module', () => {
  const includes = new Map([
    ['x/a.c', ['x/a.h', 'x/b.h']],
    ['x/b.c', ['x/b.h']],
  ]);
  expect(circles(modulesIn('x', includes))).toEqual([]);
  includes.set('x/b.h', ['x/a.h']);
  expect(circles(modulesIn('x', includes))).toEqual(['in x: a → b → a']);
});

it('finds code outside of the file that is reserved for it, but not in comments', () => {
  const sources = new Map([
    ['compat.h', '#if VERSION'],
    ['a.c', '#if VERSION'],
    ['b.c', '/* VERSION */'],
  ]);
  expect(misplaced(sources, [{ pattern: /VERSION/, files: ['compat.h'], advice: 'move it' }])).toEqual([
    'a.c contains "VERSION": move it',
  ]);
});
