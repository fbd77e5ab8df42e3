import { workers } from './workers.ts';

export interface Limits {
  /** Folders with the same number run in parallel, after those with a lower one. */
  readonly order: number;
  readonly seconds: number;
  readonly filesAtOnce: number;
  /** Whether each file runs in a separate process with its own modules. */
  readonly isolate: boolean;
}

/** A vitest project for the files of one folder below `test`. */
export function testFolder(name: string, { order, seconds, filesAtOnce, isolate }: Limits) {
  return {
    test: {
      name,
      include: [`test/${name}/**/*.test.ts`],
      setupFiles: ['test/support/join-test-run.ts'],
      pool: 'forks' as const,
      isolate,
      sequence: { groupOrder: order },
      testTimeout: seconds * 1000,
      hookTimeout: seconds * 1000,
      // The default of one second would make a poll a test of speed.
      expect: { poll: { timeout: 20_000 } },
      teardownTimeout: 10_000,
      maxWorkers: filesAtOnce,
      fileParallelism: filesAtOnce > 1,
    },
  };
}

/** These files start servers and may replace modules. */
export const withEngines: Limits = { order: 1, seconds: 360, filesAtOnce: workers, isolate: true };
