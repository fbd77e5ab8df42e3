import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { packageRoot } from '../../src/base/system/package-root.ts';

/** In ms; enough to install the dependencies and compile the sources. */
export const installMs = 900_000;
/** The options of the npm command that runs the tests must not reach other programs. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^npm_(package|lifecycle|config_(local_)?prefix)/.test(name),
  ),
);

/** Runs a program as a user would in this directory, and returns its output. */
export async function runIn(cwd: string, program: string, ...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, words, { cwd, env: environment, timeout: installMs })).stdout;
}

/** Clones the last commit into a new folder of the directory, and returns the path of this folder. */
export async function cloneInto(directory: string): Promise<string> {
  await runIn(directory, 'git', 'clone', '--quiet', packageRoot(), 'clone');
  return join(directory, 'clone');
}
