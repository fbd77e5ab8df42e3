import { readFile } from 'node:fs/promises';
import { expect, it, vi } from 'vitest';
import { sharedAbort } from '../../../src/base/core/shared-abort.ts';

/** All modules that a module imports, directly and indirectly, without type imports. */
async function importsOf(module: URL, seen: Set<string>): Promise<ReadonlySet<string>> {
  if (seen.has(module.href)) return seen;
  seen.add(module.href);
  if (module.protocol !== 'file:') return seen;
  const text = await readFile(module, 'utf8');
  const statements = text.matchAll(/^(?:import|export) (?!type )(?:[^;]*? from )?'([^']+)';/gm);
  for (const [, name = ''] of statements)
    await importsOf(name.startsWith('.') ? new URL(name, module) : new URL(`module:${name}`), seen);
  return seen;
}

it('the published client loads in a browser: nothing in it needs a module of Node', async () => {
  const loaded = await importsOf(new URL('../../../src/base/client/index.ts', import.meta.url), new Set());
  // This package is made for browsers too, and the published file contains it.
  expect([...loaded].filter((name) => !name.startsWith('file:'))).toEqual(['module:eventsource-parser']);
  expect([...loaded].some((name) => name.endsWith('/core/timing.ts'))).toBe(true);
});

it('the published file of the client imports nothing', async () => {
  const file = new URL('../../../dist/program/client.js', import.meta.url);
  expect(await readFile(file, 'utf8')).not.toMatch(/^import /m);
  expect(Object.keys((await import(file.href)) as object)).toEqual(['KlusterError', 'ManagerClient']);
});

it('an abort controller can be had where there is no process', () => {
  // Removed only for this test, because the test runner needs it.
  vi.stubGlobal('process', undefined);
  try {
    expect(sharedAbort().signal.aborted).toBe(false);
  } finally {
    vi.unstubAllGlobals();
  }
});
