import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runOrFail } from '../../src/control/setup/run-program.ts';

/** Runs `work` with an empty directory for the files of a package, and another one for temporary files. */
export async function whileStaging<Result>(
  work: (root: string, temporary: string) => Promise<Result>,
): Promise<Result> {
  const temporary = await mkdtemp(join(tmpdir(), 'kluster-deb-'));
  try {
    const root = join(temporary, 'root');
    await mkdir(root);
    return await work(root, temporary);
  } finally {
    await rm(temporary, { recursive: true, force: true });
  }
}

/** The name that Debian uses, such as amd64. */
export async function architectureOfThisMachine(): Promise<string> {
  const printed = await runOrFail(['dpkg', '--print-architecture'], 'Packages are built on Debian.');
  return printed.trim();
}
