import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';

/** The unit that passes or fails, and is repeated after an interruption. */
export interface Part {
  readonly name: string;
  /** A script for Node.js, and its arguments. */
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Whether it needs the whole machine. */
  readonly isExclusive: boolean;
  /** A program without which it cannot run. */
  readonly needs?: string;
}

const suffix = '.test.ts';

function longTests(): readonly Part[] {
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--config', 'test/long/vitest.config.ts'];
  return readdirSync(join(packageRoot(), 'test', 'long'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith(suffix))
    .toSorted()
    .map((file) => ({
      name: `long/${file.slice(0, -suffix.length)}`,
      command: [...vitest, `test/long/${file}`],
      isExclusive: false,
    }));
}

const compatibility = (details: string, suite: string, name = suite): Part => ({
  name: `compat/${name}`,
  command: [
    'dist/test/compat/main.js',
    ...(suite === 'regression' ? [] : ['--suite', suite]),
    '--details',
    join(details, name),
  ],
  // Its specs depend on the order in which sessions wake up.
  isExclusive: suite === 'isolation',
});

const withDistributedTables = (details: string, suite: string): Part => ({
  ...compatibility(details, suite, `distributed-${suite}`),
  environment: { KLUSTER_TEST_DISTRIBUTE: 'first' },
});

const compatibilitySuites = (details: string): readonly Part[] => [
  ...['django', 'regression', 'sqlalchemy', 'mappers', 'applications', 'isolation'].map((suite) =>
    compatibility(details, suite),
  ),
  ...['regression', 'mappers', 'applications'].map((suite) => withDistributedTables(details, suite)),
];

const exclusive = (name: string, ...command: readonly string[]): Part => ({
  name,
  command,
  isExclusive: true,
});

/**
 * Everything that `npm test` does not run.
 * @param details the directory in which the suites of `compat` describe their differences
 */
export const allParts = (details: string): readonly Part[] => [
  ...longTests(),
  ...compatibilitySuites(details),
  // Also in `npm test`. Here it completes the updates from all formats.
  exclusive('update/from-format-1', 'node_modules/vitest/vitest.mjs', 'run', 'e2e/upgrade'),
  exclusive('chaos', 'dist/test/chaos/main.js'),
  ...['17', '18'].map((major) => exclusive(`postgres/${major}`, 'dist/scripts/test-postgres/main.js', major)),
  exclusive('sanitize', 'dist/scripts/sanitize/main.js'),
  ...['bookworm', 'trixie'].map((suite) =>
    exclusive(`systems/${suite}`, 'dist/scripts/systems/main.js', suite),
  ),
  { ...exclusive('systems/conda', 'dist/scripts/systems/main.js', 'conda'), needs: 'micromamba' },
];
