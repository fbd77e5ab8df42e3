import { expect, onTestFailed, test } from 'vitest';
import { Lifetimes } from '../support/lifetime/lifetime.ts';
import { seedsOf } from '../support/lifetime/seeds.ts';

const seeds = seedsOf(process.env['KLUSTER_TEST_LIFETIMES'] ?? '1-4');
const [jobs, restores] = [10, 3];

const standbys = process.env['KLUSTER_TEST_STANDBY'];
const hasStandby = (seed: number): boolean => (standbys === undefined ? seed % 3 === 0 : standbys === '1');

/** Replicas cost much time, so most clusters have none. */
function haModeOf(seed: number) {
  if (seed % 20 === 0) return 'mgr';
  return seed % 4 === 0 ? 'rbr' : 'no_rep';
}

test.for(seeds)(
  'a cluster and its restores equal PostgreSQL after random jobs (seed %i)',
  { timeout: 3_600_000 },
  async (seed) => {
    const log = (line: string): void =>
      void process.stdout.write(`${new Date().toISOString().slice(11, 19)} seed ${String(seed)}: ${line}\n`);
    // At once, because the report comes only after the last seed.
    onTestFailed(({ task }) => {
      for (const { message, diff = '' } of task.result?.errors ?? []) log(`FAILED: ${message}\n${diff}`);
    });
    // An installation of its own, so that a seed fails in the same way alone and after others.
    const lifetimes = await Lifetimes.start('127.0.96');
    try {
      const lived = await lifetimes.live({
        seed,
        haMode: haModeOf(seed),
        disturbed: 0.35,
        jobs,
        restores,
        copiesTables: true,
        hasStandby: hasStandby(seed),
        locale: seed % 2 === 0 ? '' : "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'",
        log,
      });
      expect(lived.commits).toBeGreaterThan(jobs);
      log(
        `passed with ${String(lived.jobs)} jobs, ${String(restores)} restores, ${String(lived.commits)} commits`,
      );
    } finally {
      await lifetimes.close();
    }
  },
);
