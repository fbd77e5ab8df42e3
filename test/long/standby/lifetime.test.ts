import { expect, test } from 'vitest';
import { Lifetimes } from '../../support/lifetime/lifetime.ts';

const log = (line: string): void =>
  void process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`);

/** The random lifetimes of `long/lifetime` may leave some of these jobs out. */
test(
  'a standby equals PostgreSQL after each job that changes tables or shards',
  { timeout: 3_600_000 },
  async () => {
    const lifetimes = await Lifetimes.start('127.0.172');
    try {
      const { commits } = await lifetimes.live({
        seed: 3,
        haMode: 'no_rep',
        disturbed: 0,
        actions: ['ddl', 'repartition', 'moveBack', 'migration', 'split', 'failover', 'deleteShard'],
        jobs: 0,
        restores: 0,
        hasStandby: true,
        log,
      });
      expect(commits).toBeGreaterThan(10);
    } finally {
      await lifetimes.close();
    }
  },
);
