import { chmod, mkdir, mkdtemp, readdir, readFile, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import { findOriginalPostgres, findPostgres } from '../../src/base/engines/installation/installation.ts';
import { preloadVariable, reportsVariable } from '../../test/support/sanitizer.ts';
import { buildForTests } from '../../src/control/setup/compute-extension.ts';
import { SetupError } from '../../src/control/setup/report.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { runExtensionTests } from '../test-postgres/extension-tests.ts';
import { findingsIn, withSourceLines } from './findings.ts';

/**
 * `npm run sanitize [-- [--postgres <directory>] [filter…]]`: runs the tests of the extension with
 * AddressSanitizer and UndefinedBehaviorSanitizer in all processes of the compute nodes. Fails if a sanitizer
 * reports an error or a test fails.
 */
async function main(args: readonly string[]): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...args],
    options: { postgres: { type: 'string' } },
    allowPositionals: true,
  });
  const directory = await mkdtemp(join(tmpdir(), 'kluster-sanitize-'));
  await chmod(directory, 0o755);
  try {
    const original =
      values.postgres === undefined
        ? await findOriginalPostgres()
        : await findPostgres({ directory: values.postgres });
    const postgres = await buildForTests(original, directory, 'SANITIZE=1');
    const reports = join(directory, 'reports');
    await mkdir(reports);
    // Engines run as another user.
    await chmod(reports, 0o777);
    const first = join(postgres.directory, 'lib', 'kluster_sanitize_first.so');
    const environment = {
      KLUSTER_TEST_POSTGRES: postgres.directory,
      [preloadVariable]: `${await sanitizerLibrary()}:${first}`,
      [reportsVariable]: reports,
    };
    const passed = await runExtensionTests(positionals, environment);
    const findings = await findingsOf(reports);
    for (const finding of findings) process.stdout.write(`${await withSourceLines(finding)}\n\n`);
    process.stdout.write(`sanitize: ${String(findings.length)} findings\n`);
    return passed && findings.length === 0 ? 0 : 1;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function sanitizerLibrary(): Promise<string> {
  const advice = 'Install gcc with libasan.';
  return realpath((await runOrFail(['gcc', '-print-file-name=libasan.so'], advice)).trim());
}

async function findingsOf(reports: string): Promise<readonly string[]> {
  const texts = await Promise.all(
    (await readdir(reports)).map((name) => readFile(join(reports, name), 'utf8')),
  );
  return [...new Set(texts.flatMap(findingsIn))];
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`sanitize: ${errorText(error)}\n`);
  if (error instanceof SetupError) process.stderr.write(`sanitize: ${error.advice}\n`);
  process.exitCode = 1;
}
