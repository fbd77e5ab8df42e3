import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { engineUser } from '../../src/base/engines/installation/installation.ts';

/** Templates of data directories for the agents of all test files; kept between runs. */
export async function templateCache(): Promise<string> {
  const { uid } = await engineUser();
  const directory = join('/tmp', `kluster-templates-${String(uid)}`);
  await mkdir(directory, { recursive: true });
  await chmod(directory, 0o755);
  return directory;
}
