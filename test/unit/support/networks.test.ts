import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';

/** Files run in parallel, so their installations must not use the same addresses. */
it.for(['integration', 'long'])('every file in test/%s has a network of its own', async (folder) => {
  const directory = join(packageRoot(), 'test', folder);
  const files = (await readdir(directory, { recursive: true })).filter((name) => name.endsWith('.test.ts'));
  const users = new Map<string, string[]>();
  for (const file of files) {
    const text = await readFile(join(directory, file), 'utf8');
    for (const network of new Set(text.match(/(?<=')127\.\d+\.\d+(?=')/g))) {
      users.set(network, [...(users.get(network) ?? []), file]);
    }
  }
  expect(users.size).toBeGreaterThan(10);
  expect([...users].filter(([, names]) => names.length > 1)).toEqual([]);
});
