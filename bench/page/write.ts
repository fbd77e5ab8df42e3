import { execFile } from 'node:child_process';
import { readFile, statfs, writeFile } from 'node:fs/promises';
import { availableParallelism, cpus, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { format, resolveConfig } from 'prettier';
import { findMysql, findPostgres } from '../../src/base/engines/installation/installation.ts';
import { notMeasured, type Result } from './result.ts';
import { percentOfCore, placeOf, sectionOf, withHeadline, withSection, type Run } from './sections.ts';

/** The services of an idle machine need less. */
const mostForeignCores = 0.2;
const gitDeadlineMs = 30_000;
const tmpfsType = 0x01021994;

export async function thisMachine(): Promise<string> {
  const [mysql, postgres] = [await findMysql(), await findPostgres()];
  return [
    `${String(availableParallelism())} cores of ${cpus()[0]?.model.trim() ?? process.arch}`,
    `${(totalmem() / 2 ** 30).toFixed(0)} GiB`,
    `MySQL ${mysql.version}`,
    `PostgreSQL ${postgres.version}`,
    ...((await statfs(tmpdir())).type === tmpfsType ? ['data in memory'] : []),
  ].join(', ');
}

/** The commit of a clone. Changes of documents do not count, because each run makes some. */
export async function commitOf(root: string): Promise<string> {
  const git = async (...args: readonly string[]): Promise<string> =>
    (await promisify(execFile)('git', args, { cwd: root, timeout: gitDeadlineMs })).stdout.trim();
  const changes = await git('status', '--porcelain', '--', 'src', 'compute', 'bench');
  return `${await git('rev-parse', '--short=8', 'HEAD')}${changes === '' ? '' : ' with changes'}`;
}

/** Why figures that were measured beside this load are not published. */
export const loadRefusal = (foreignCores: number): string | undefined =>
  foreignCores > mostForeignCores
    ? `other programs used ${percentOfCore(foreignCores)}, and at most ${percentOfCore(mostForeignCores)} is allowed. ` +
      'End them, or leave out --write'
    : undefined;

/**
 * Puts the result of a run into docs/reference/benchmarks.md, and its headline into README.md.
 * @param root the directory of the clone
 * @returns why nothing was written, if the run is not good enough
 */
export async function writeResult(root: string, result: Result, run: Run): Promise<string | undefined> {
  const [name = ''] = run.words;
  const section = sectionOf(result, run);
  const refusal = `${section}${result.headline ?? ''}`.includes(notMeasured)
    ? 'a figure was not measured. The messages above say why'
    : loadRefusal(run.foreignCores);
  if (refusal !== undefined) return refusal;
  const [pagePath, readmePath] = [join(root, 'docs/reference/benchmarks.md'), join(root, 'README.md')];
  const page = await readFile(pagePath, 'utf8');
  const texts = new Map([[pagePath, withSection(page, name, section)]]);
  if (result.headline !== undefined) {
    const readme = await readFile(readmePath, 'utf8');
    texts.set(readmePath, withHeadline(readme, placeOf(page, name).anchor, result.headline));
  }
  for (const [filepath, text] of texts)
    await writeFile(filepath, await format(text, { ...(await resolveConfig(filepath)), filepath }));
  return undefined;
}
