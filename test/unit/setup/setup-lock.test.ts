import { join } from 'node:path';
import { expect, test } from 'vitest';
import { whileLocked } from '../../../src/control/setup/setup-lock.ts';
import { scratchDirectory } from '../../support/scratch.ts';

test('a lock works where its directory is missing, as in a chroot', async () => {
  const file = join(await scratchDirectory(), 'run', 'lock', 'setup.lock');
  expect(await whileLocked(file, () => Promise.resolve('done'))).toBe('done');
});
