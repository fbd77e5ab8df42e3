import { copyFile, mkdir, utimes, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../support/scratch.ts';

test('bin/kluster takes the joined files, unless something was compiled after them', async () => {
  const root = await scratchDirectory();
  const module = join(root, 'bin', 'program-file.mjs');
  const write = async (path: string, changedAt: number): Promise<void> => {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), '');
    await utimes(join(root, path), changedAt, changedAt);
  };
  await write('bin/program-file.mjs', 0);
  await copyFile('bin/program-file.mjs', module);
  const { programFile }: { programFile: () => string } = await import(pathToFileURL(module).href);
  const dist = `${pathToFileURL(join(root, 'dist')).href}/`;

  expect(programFile(), 'nothing joined').toBe(`${dist}src/main/cli.js`);
  await write('dist/program/kluster.js', 200);
  expect(programFile(), 'an installed package').toBe(`${dist}program/kluster.js`);
  await write('dist/.tsbuildinfo', 100);
  expect(programFile(), 'compiled before').toBe(`${dist}program/kluster.js`);
  await write('dist/.tsbuildinfo', 300);
  expect(programFile(), 'compiled after').toBe(`${dist}src/main/cli.js`);
});
