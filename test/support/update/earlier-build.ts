import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { enginesDirectory, findPostgres } from '../../../src/base/engines/installation/installation.ts';
import {
  extensionDirectory,
  extensionName,
  libraryDirectory,
} from '../../../src/base/engines/installation/postgres-extension.ts';
import type { PostgresInstallation } from '../../../src/base/engines/installation/postgres-installation.ts';
import { packageRoot } from '../../../src/base/system/package-root.ts';
import { runIn } from '../clone.ts';

/**
 * Compiles a commit with today's dependencies, and keeps the result between runs.
 * @returns its directory. `engines/postgres` in it is a copy of PostgreSQL with the extension of that commit.
 */
export async function earlierBuild(commit: string): Promise<string> {
  const root = join(enginesDirectory(), 'test-tools', `kluster-${commit}`);
  const stamp = join(root, `built-for-${(await findPostgres()).version}`);
  if (existsSync(stamp)) return root;
  await rm(root, { recursive: true, force: true });
  await mkdir(root, { recursive: true });
  await runIn(packageRoot(), 'git', 'archive', '--output', join(root, 'sources.tar'), commit);
  await runIn(root, 'tar', '-xf', 'sources.tar');
  await symlink(join(packageRoot(), 'node_modules'), join(root, 'node_modules'));
  await runIn(root, process.execPath, 'node_modules/typescript/bin/tsc', '--noCheck', '--singleThreaded');
  await runIn(root, process.execPath, 'dist/scripts/program/main.js');
  const folder = existsSync(join(root, 'src/control')) ? 'dist/src/control/setup' : 'dist/src/setup';
  const setup = JSON.stringify(pathToFileURL(join(root, folder, 'compute-extension.js')));
  const install = `import(${setup}).then((setup) => setup.installExtension())`;
  await runIn(root, 'env', `KLUSTER_ENGINES=${join(root, 'engines')}`, process.execPath, '-e', install);
  await writeFile(stamp, '');
  return root;
}

/** Fills a new engines directory as the setup of that build would. */
export async function copyEngines(build: string, engines: string): Promise<void> {
  const copy = { recursive: true, verbatimSymlinks: true };
  await cp(join(build, 'engines', 'postgres'), join(engines, 'postgres'), copy);
  for (const name of ['mysql', 'etcd', 'pgbouncer'])
    await symlink(join(enginesDirectory(), name), join(engines, name));
}

/** As setup does it, but without compiling. Running servers keep the library that they have loaded. */
export async function replaceExtension(from: PostgresInstallation, to: PostgresInstallation): Promise<void> {
  for (const directoryOf of [libraryDirectory, extensionDirectory]) {
    const [source, target] = await Promise.all([directoryOf(from), directoryOf(to)]);
    for (const name of (await readdir(source)).filter((file) => file.startsWith(extensionName))) {
      await rm(join(target, name), { force: true });
      await cp(join(source, name), join(target, name));
    }
  }
}
