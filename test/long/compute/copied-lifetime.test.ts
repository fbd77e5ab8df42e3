import { expect, onTestFinished, test } from 'vitest';
import { Lifetimes } from '../../support/lifetime/lifetime.ts';

test('the copy of a database with an ICU locale is moved, followed by a standby, and restored', async () => {
  const lifetimes = await Lifetimes.start('127.0.233');
  onTestFinished(() => lifetimes.close());
  const lived = await lifetimes.live({
    seed: 1,
    haMode: 'no_rep',
    disturbed: 0,
    locale: "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'",
    hasStandby: true,
    actions: ['move', 'template', 'move', 'repartition'],
    jobs: 0,
    restores: 1,
    log: (line) => void process.stdout.write(`${line}\n`),
  });
  expect(lived.jobs).toBe(4);
}, 1_800_000);
