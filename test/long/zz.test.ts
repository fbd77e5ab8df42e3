import { test } from 'vitest';
import { Lifetimes } from '../support/lifetime/lifetime.ts';
test('m', { timeout: 3_600_000 }, async () => {
  const log = (line: string): void =>
    void process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`);
  const lifetimes = await Lifetimes.start('127.0.96');
  try {
    await lifetimes.live({
      seed: Number(process.env['SEED'] ?? 1),
      haMode: 'no_rep',
      disturbed: 0,
      jobs: 0,
      restores: 1,
      log,
      actions: ['migration', 'move', 'migration', 'addShard', 'migration', 'migration'],
    });
  } finally {
    await lifetimes.close();
  }
});
