import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';

const compiled = join(packageRoot(), 'dist', 'src', 'control', 'cli', 'leaked-files.js');

function serverThatDoes(mistake: string) {
  const program = `
    import { open } from 'node:fs/promises';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { surviveLeakedFiles } from ${JSON.stringify(compiled)};
    surviveLeakedFiles();
    ${mistake}
    for (let round = 0; round < 5; round += 1) await sleep(10).then(() => gc());
    console.log('alive');`;
  const args = ['--expose-gc', '--input-type=module', '-e', program];
  return spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 20_000 });
}

test('a file that was left open is logged, and the server continues', () => {
  const { status, stdout, stderr } = serverThatDoes("void open('/dev/null');");
  expect([status, stdout]).toEqual([0, 'alive\n']);
  expect(stderr).toContain('/dev/null');
});

test.each([
  "setImmediate(() => { throw new Error('mistake'); });",
  "void Promise.reject(new Error('mistake'));",
])('any other uncaught error ends the server: %s', (mistake) => {
  const { status, stdout, stderr } = serverThatDoes(mistake);
  expect([status, stdout]).toEqual([1, '']);
  expect(stderr).toContain('Error: mistake');
});
