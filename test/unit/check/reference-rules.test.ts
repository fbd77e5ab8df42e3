import { expect, it } from 'vitest';
import { circles, crowded, upward, type References } from '../../../scripts/check/reference-rules.ts';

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

it('orders layers that are subfolders', () => {
  const files = references({
    'base/system/a.ts': ['base/core/b.ts'],
    'base/core/b.ts': ['base/system/a.ts'],
  });
  expect(upward(files, ['base/system', 'base/core'])).toEqual([
    'base/core/b.ts refers to base/system/a.ts, which is in a layer above it',
  ]);
});

it('keeps the folders of a starred layer apart', () => {
  const files = references({ 'f/a/1.ts': ['f/a/2.ts', 'f/b/1.ts', 'f/low/1.ts'] });
  expect(upward(files, ['f/*', 'f/low'])).toEqual(['f/a/1.ts refers to f/b/1.ts, which stands beside it']);
});

it('limits the files of each folder', () => {
  expect(crowded(['a/1', 'a/2', 'a/b/1', 'a/b/2', 'a/b/3'], 2)).toEqual([
    'a/b has 3 files, the limit is 2: divide it by subject',
  ]);
});
