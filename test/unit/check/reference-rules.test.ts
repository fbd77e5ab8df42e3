import { expect, it } from 'vitest';
import {
  circles,
  crowded,
  intoClosedLayers,
  upward,
  wingFaults,
  withoutWings,
  type References,
} from '../../../scripts/check/reference-rules.ts';

const references = (files: Readonly<Record<string, readonly string[]>>): References =>
  new Map(Object.entries(files));

it('refuses references to higher layers, to the outside, and to unknown layers', () => {
  const files = references({
    'main.ts': ['top/a.ts'],
    'top/a.ts': ['bottom/b.ts', 'top/c.ts'],
    'bottom/b.ts': ['top/a.ts'],
    'bottom/d.ts': ['../test/e.ts'],
    'new/f.ts': [],
  });
  expect(upward(files, ['top', 'bottom'])).toEqual([
    'bottom/b.ts refers to top/a.ts, which is in a layer above it',
    'bottom/d.ts refers to ../test/e.ts, which is outside',
    'new/f.ts: new is not in the list of layers',
  ]);
});

it('finds circles of files and of folders at every depth', () => {
  const files = references({
    'x/one/a.ts': ['x/two/b.ts'],
    'x/two/b.ts': ['x/three.ts'],
    'x/three.ts': ['x/one/c.ts'],
    'x/one/c.ts': [],
    'y/d.ts': ['y/e.ts'],
    'y/e.ts': ['y/d.ts'],
  });
  expect(circles(files)).toEqual(['in x: one → two → three.ts → one', 'in y: d.ts → e.ts → d.ts']);
});

it('allows a folder to use files beside it, and other files to use the folder', () => {
  const files = references({
    'http/server.ts': ['http/emit/emit.ts'],
    'http/emit/emit.ts': ['http/options.ts'],
    'http/options.ts': [],
  });
  expect(circles(files)).toEqual([]);
});

it('holds the files of a wing to the layers and folders of the house', () => {
  const files = references({
    'top/a.ts': ['wing/top/a.ts', 'wing/bottom/b.ts'],
    'wing/top/a.ts': ['top/a.ts'],
    'wing/bottom/b.ts': ['wing/top/a.ts'],
    'wing/new/c.ts': [],
  });
  const placed = withoutWings(files, { wing: [] });
  expect(upward(placed, ['top', 'bottom'])).toEqual([
    'bottom/b.ts (wing) refers to top/a.ts (wing), which is in a layer above it',
    'new/c.ts (wing): new is not in the list of layers',
  ]);
  expect(circles(placed)).toContain('in top: a.ts → a.ts (wing) → a.ts');
});

it('lets a wing use only the wings that it names, and have no file outside its layers', () => {
  const files = references({
    'east/top/a.ts': ['west/top/b.ts', 'east/top/c.ts', 'top/d.ts'],
    'west/top/b.ts': ['east/top/c.ts'],
    'west/loose.ts': [],
    'top/d.ts': ['east/top/c.ts'],
  });
  expect(wingFaults(files, { east: ['west'], west: [] })).toEqual([
    'west/top/b.ts refers to east/top/c.ts, which is in a wing that west may not use',
    'west/loose.ts is in no layer of its wing',
  ]);
});

it('lets all but the named layers into a closed layer only through its entry', () => {
  const files = references({
    'cli/a.ts': ['agent/b.ts'],
    'manager/a.ts': ['agent/entry.ts', 'agent/b.ts'],
    'agent/b.ts': ['agent/c.ts'],
  });
  expect(intoClosedLayers(files, { agent: { users: ['cli'], entry: 'agent/entry.ts' } })).toEqual([
    'manager/a.ts refers to agent/b.ts, but may use agent only through agent/entry.ts',
  ]);
});

it('limits the files of each folder', () => {
  expect(crowded(['a/1', 'a/2', 'a/b/1', 'a/b/2', 'a/b/3'], 2)).toEqual([
    'a/b has 3 files, the limit is 2: divide it by subject',
  ]);
});
