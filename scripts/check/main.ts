import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { SetupError } from '../../src/control/setup/report.ts';
import { installCheckPackages } from '../setup/test-tools.ts';

/** A tool that checks the sources. The check passes if it exits with status 0. */
interface Check {
  readonly name: string;
  /** A script for Node.js, or a program that setup installs. */
  readonly program: string;
  readonly args: readonly string[];
}

interface Outcome {
  readonly check: Check;
  readonly passed: boolean;
  readonly seconds: number;
  readonly output: string;
}

/** Long enough for a busy machine. If the format check is stopped, its cached results are lost. */
const deadlineMs = 30 * 60_000;
/** The tools use several threads themselves. */
const concurrency = 2;

const linted = ['src', 'console', 'scripts', 'test', 'bench', 'vitest.config.ts'].filter((path) =>
  existsSync(path),
);

const extension = 'compute/src';
const filesInC = readdirSync(extension, { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.[ch]$/.test(name))
  .map((name) => join(extension, name));

/** The slowest check comes first, so that the whole run ends earlier. */
const checks: readonly Check[] = [
  {
    name: 'format',
    program: 'node_modules/prettier/bin/prettier.cjs',
    // Files that have not changed since the last run are not checked again.
    args: ['--check', '--log-level=warn', '--cache', '--cache-strategy=content', '.'],
  },
  {
    name: 'lint',
    program: 'node_modules/oxlint/bin/oxlint',
    args: ['--type-aware', '--deny-warnings', ...linted],
  },
  { name: 'unused', program: 'node_modules/knip/bin/knip.js', args: ['--no-progress'] },
  {
    name: 'types',
    program: 'node_modules/typescript/bin/tsc',
    // A separate file, because only the bootstrap may write dist/.tsbuildinfo.
    args: '-p . --noEmit --singleThreaded --tsBuildInfoFile node_modules/.cache/types.tsbuildinfo'.split(' '),
  },
  {
    name: 'types of the console',
    program: 'node_modules/typescript/bin/tsc',
    args: ['-p', 'console', '--singleThreaded'],
  },
  { name: 'types of bootstrap', program: 'node_modules/typescript/bin/tsc', args: ['-p', 'scripts'] },
  { name: 'duplicates', program: 'node_modules/jscpd/run-jscpd.js', args: ['--no-tips'] },
  { name: 'layers', program: 'dist/scripts/check/layers.js', args: [] },
  { name: 'format of C', program: 'clang-format', args: ['--dry-run', '--Werror', ...filesInC] },
  {
    name: 'analysis of C',
    program: 'cppcheck',
    // The headers of PostgreSQL are not read; cppcheck.cfg has the necessary facts about them.
    args: [
      '--quiet',
      '--enable=warning,performance,portability',
      '--error-exitcode=1',
      '--std=c11',
      '--library=compute/cppcheck.cfg',
      `-I${extension}`,
      extension,
    ],
  },
];

let installed: Promise<string | null> | undefined;

/**
 * Installs the checking programs that are not npm packages.
 * @returns why they cannot be installed; null if they exist
 */
function whyNotInstalled(): Promise<string | null> {
  installed ??= installCheckPackages().then(
    () => null,
    (error: unknown) => {
      if (error instanceof SetupError) return `${error.message}\n${error.advice}`;
      throw error;
    },
  );
  return installed;
}

async function run(check: Check): Promise<Outcome> {
  const started = performance.now();
  const isScript = check.program.endsWith('js');
  const reason = isScript ? null : await whyNotInstalled();
  if (reason !== null) return { check, passed: false, seconds: 0, output: reason };
  const [program, args] = isScript
    ? [process.execPath, [check.program, ...check.args]]
    : [check.program, check.args];
  const child = spawn(program, args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: deadlineMs,
    env: { ...process.env, NO_COLOR: '1' },
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  }
  await once(child, 'close');
  const seconds = (performance.now() - started) / 1000;
  const ended =
    child.signalCode === null ? '' : `ended by ${child.signalCode} after ${Math.round(seconds)} s\n`;
  return { check, passed: child.exitCode === 0, seconds, output: output + ended };
}

function print({ check, passed, seconds, output }: Outcome): void {
  console.log(`\n== ${check.name}`);
  if (!passed) console.log(output.trimEnd());
  console.log(`${check.name}: ${passed ? 'passed' : 'FAILED'} (${seconds.toFixed(1)} s)`);
}

/** Runs checks from the common queue until it is empty. */
async function worker(queue: Check[], outcomes: Outcome[]): Promise<void> {
  for (let check = queue.shift(); check !== undefined; check = queue.shift()) {
    const outcome = await run(check);
    print(outcome);
    outcomes.push(outcome);
  }
}

async function main(names: readonly string[]): Promise<number> {
  const unknown = names.filter((name) => !checks.some((check) => check.name === name));
  if (unknown.length > 0) {
    console.error(
      `check: there is no check ${unknown.join(', ')}; there are: ${checks.map(({ name }) => name).join(', ')}`,
    );
    return 2;
  }
  const queue = checks.filter((check) => names.length === 0 || names.includes(check.name));
  const outcomes: Outcome[] = [];
  await Promise.all(Array.from({ length: concurrency }, () => worker(queue, outcomes)));
  const failed = outcomes.filter((outcome) => !outcome.passed).map((outcome) => outcome.check.name);
  console.log(
    `\ncheck: ${failed.length === 0 ? `all ${outcomes.length} passed` : `FAILED: ${failed.join(', ')}`}`,
  );
  return failed.length === 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
