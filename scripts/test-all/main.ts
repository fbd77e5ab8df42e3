import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import { whileLocked } from '../../src/control/setup/setup-lock.ts';
import { readJsonFile, writeJsonFile } from '../../src/base/system/json-file.ts';
import { workers } from '../../test/support/run/workers.ts';
import { allParts, type Part } from './parts.ts';
import { pendingParts, report, Results, type History } from './results.ts';
import { runPart } from './run-part.ts';
import { schedule } from './schedule.ts';
import { commitsSince, presentSources } from './sources.ts';

/** `npm run test:all [-- --status] [--since <commit>] [--again] [filter…]`; see CONTRIBUTING.md. */

const directory = resolve(process.env['KLUSTER_TEST_RESULTS'] ?? '.test-all');
const resultsFile = join(directory, 'results.json');

async function readHistory(accepted: ReadonlySet<string>): Promise<History> {
  return { accepted, results: (await readJsonFile(resultsFile, Results)) ?? [] };
}

/** In the order of the filters. */
function chosenParts(filters: readonly string[]): readonly Part[] {
  const parts = allParts(join(directory, 'details'));
  const chosen = filters.flatMap((filter) => {
    const found = parts.filter(({ name }) => name.includes(filter));
    if (found.length === 0) throw new Error(`no part has "${filter}" in its name; --status lists the parts`);
    return found;
  });
  return filters.length === 0 ? parts : [...new Set(chosen)];
}

function canRun({ name, needs }: Part): boolean {
  if (needs === undefined || spawnSync(needs, ['--version']).status === 0) return true;
  console.log(`${name}: not run, because ${needs} is not installed`);
  return false;
}

/** @returns false if it was stopped */
async function runParts(parts: readonly Part[], sources: string, history: History): Promise<boolean> {
  for (const command of [['dist/scripts/setup/main.js', '--long'], ['dist/scripts/console/main.js']])
    execFileSync(process.execPath, command, { stdio: 'inherit' });
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => stop.abort(new Error(name)));
  const { signal } = stop;
  const results = [...history.results];
  let saved = Promise.resolve();
  await schedule(parts, { workers, signal }, async (part, worker) => {
    const log = join(
      directory,
      sources,
      `${part.name}.${results.filter((one) => one.part === part.name).length + 1}.log`,
    );
    console.log(`${part.name}: started`);
    const result = await runPart(part, { worker, log, signal });
    if (presentSources() !== sources) stop.abort(new Error('a change of the sources'));
    if (signal.aborted) return;
    console.log(`${part.name}: ${result.passed ? 'passed' : `FAILED, see ${log}`} (${result.seconds} s)`);
    results.push({ ...result, sources });
    saved = saved.then(() => writeJsonFile<typeof Results>(resultsFile, results));
    await saved;
  });
  if (signal.aborted) console.log(`Stopped by ${errorText(signal.reason)}.`);
  return !signal.aborted;
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    options: { status: { type: 'boolean' }, again: { type: 'boolean' }, since: { type: 'string' } },
    allowPositionals: true,
  });
  const parts = chosenParts(positionals);
  // Results are no change of the sources, wherever they are.
  if ((await mkdir(directory, { recursive: true })) !== undefined)
    await writeFile(join(directory, '.gitignore'), '*\n');
  const sources = presentSources();
  const accepted = new Set([sources, ...(values.since === undefined ? [] : commitsSince(values.since))]);
  const isComplete =
    values.status === true ||
    (await whileLocked(join(directory, 'lock'), async () => {
      const before = await readHistory(accepted);
      const pending = (values.again === true ? parts : pendingParts(parts, before)).filter(canRun);
      return pending.length === 0 || runParts(pending, sources, before);
    }));
  const history = await readHistory(accepted);
  console.log(`\nThe sources are ${sources}.\n\n${report(parts, history)}`);
  return isComplete && pendingParts(parts, history).length === 0 ? 0 : 1;
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(`test:all: ${errorText(error)}`);
  process.exitCode = 2;
}
