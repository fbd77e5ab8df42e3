import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { packageRoot } from '../../../src/base/system/package-root.ts';

const compiled = join(packageRoot(), 'dist', 'src', 'control', 'cli', 'small-heap.js');

/** MiB for young objects in a new process, after it has made many that live for a moment. */
async function youngMib(before: string): Promise<number> {
  const program = `
    import { getHeapSpaceStatistics } from 'node:v8';
    import { keepHeapSmall } from ${JSON.stringify(compiled)};
    ${before}
    const recent = [];
    for (let n = 0; n < 2e6; n += 1) recent[n % 50_000] = { n, list: [n] };
    console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size / 2 ** 20);`;
  const { stdout, stderr } = await promisify(execFile)(process.execPath, [
    '--input-type=module',
    '-e',
    program,
  ]);
  // V8 only prints that it does not know a flag.
  expect(stderr).toBe('');
  return Number(stdout);
}

test('this version of Node.js keeps the heap small', async () => {
  expect(await youngMib('keepHeapSmall();')).toBeLessThan((await youngMib('')) / 2);
});
