import { execFile } from 'node:child_process';
import { access, constants, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { KlusterError, errorText } from '../core/errors/kluster-error.ts';

const run = promisify(execFile);
const versionDeadlineMs = 30_000;

/** Absolute paths of the programs of an installation, by name. */
export type Programs = ReadonlyMap<string, string>;

export async function isDirectory(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => found.isDirectory(),
    () => false,
  );
}

export async function isProgram(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    async () => !(await isDirectory(path)),
    () => false,
  );
}

/** The first of the directories that exists and contains `file`. */
export async function firstHolding(
  file: string,
  directories: readonly string[],
): Promise<string | undefined> {
  for (const directory of directories) {
    if (await stat(join(directory, file)).catch(() => undefined)) return directory;
  }
  return undefined;
}

/** All files in the directories. For equal names, the earlier directory wins. */
export async function programsIn(directories: readonly string[]): Promise<Programs> {
  const programs = new Map<string, string>();
  for (const directory of directories) {
    if (!(await isDirectory(directory))) continue;
    for (const name of await readdir(directory)) {
      if (!programs.has(name)) programs.set(name, join(directory, name));
    }
  }
  return programs;
}

/**
 * Path of one program.
 * @throws KlusterError engine_missing when the installation has no such program.
 */
export function programPath(programs: Programs, program: string, directory: string): string {
  const path = programs.get(program);
  if (path === undefined) {
    throw new KlusterError('engine_missing', `The installation in ${directory} has no program ${program}`);
  }
  return path;
}

/**
 * The output of `--version`.
 * @throws KlusterError engine_missing when the program does not run.
 */
export async function printedVersion(file: string, args: readonly string[]): Promise<string> {
  try {
    const { stdout } = await run(file, [...args], { timeout: versionDeadlineMs });
    return stdout.trim();
  } catch (error) {
    throw new KlusterError(
      'engine_missing',
      `${[file, ...args].join(' ')} does not run: ${errorText(error)}`,
      {
        cause: error,
      },
    );
  }
}

const answers = new Map<string, { readonly stamp: string; readonly printed: string }>();

/**
 * Like `printedVersion`, but runs the program again only when its file was replaced. Agents look for new versions
 * often, and mysqld needs a long time to load.
 */
export async function knownVersion(file: string, args: readonly string[]): Promise<string> {
  const found = await stat(file).catch(() => undefined);
  const key = JSON.stringify([file, args]);
  const stamp = [found?.ino, found?.size, found?.ctimeMs].join();
  const known = answers.get(key);
  if (known?.stamp === stamp) return known.printed;
  const printed = await printedVersion(file, args);
  answers.set(key, { stamp, printed });
  return printed;
}
