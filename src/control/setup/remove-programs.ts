import { access, constants, readdir, realpath, rmdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  enginesDirectory,
  findEachPostgres,
  type PostgresInstallation,
} from '../../base/engines/installation/installation.ts';
import {
  extensionDirectory,
  extensionName,
  installedExtension,
  libraryDirectory,
  packagedMark,
} from '../../base/engines/installation/postgres-extension.ts';
import { unlessMissing } from '../../base/core/errors/has-code.ts';
import { engineKinds } from '../../base/engines/registry.ts';
import { lookUpUser } from '../../base/system/engine-user.ts';
import { removeTree } from '../../base/system/file-tree.ts';
import { findByPath, hasProcesses } from '../../base/system/process-identity.ts';
import { findMadeUser, removeEngineUser } from './engine-user.ts';
import type { Removable } from './removable.ts';
import { progress } from './report.ts';

/** Everything that setup creates in the engines directory, also for tests or when it was interrupted. */
const ownEntry =
  /^(?:(?:mysql|etcd|postgres|pgbouncer)(?:-[\d.]+(?:-build\d+)?)?|test-tools|\.setup\.lock|\.installing-.*)$/;

/**
 * Everything that `kluster setup` has installed and that this user can remove, except packages of the system: other
 * programs may need those.
 */
export async function installedPrograms(): Promise<readonly Removable[]> {
  const engines = await installedEngines();
  if (process.getuid?.() !== 0) return engines;
  return [...(await installedExtensions()), ...engines, ...(await installedUsers())];
}

async function installedEngines(): Promise<readonly Removable[]> {
  const directory = enginesDirectory();
  const names = (await readdir(directory).catch(() => [])).filter((name) => ownEntry.test(name));
  const mayChange = await access(directory, constants.W_OK).then(
    () => true,
    () => false,
  );
  if (names.length === 0 || !mayChange) return [];
  const engines = names.filter((name) => /-\d/.test(name)).join(', ');
  return [
    {
      text: `the database servers in ${directory}${engines === '' ? '' : ` (${engines})`}`,
      remove: async () => {
        for (const name of names) await removeTree(join(directory, name));
        // Setup creates the directory above as well. Both may have files of others.
        for (const empty of [directory, dirname(directory)]) await rmdir(empty).catch(() => undefined);
      },
    },
  ];
}

async function installedUsers(): Promise<readonly Removable[]> {
  const names = [...new Set(engineKinds.map(({ systemUser }) => systemUser))];
  const users = await Promise.all(names.map(findMadeUser));
  return users
    .filter((user) => user !== undefined)
    .map(({ name }) => ({ text: `the system user ${name}`, remove: () => removeEngineUser(name) }));
}

/** Do database servers of any installation run? Without root they run as the user of their agent. */
export async function enginesRun(): Promise<boolean> {
  const engines = await unlessMissing(realpath(enginesDirectory()));
  if (engines !== undefined && findByPath(engines).length > 0) return true;
  if (process.getuid?.() !== 0) return false;
  const users = await Promise.all(engineKinds.map(({ systemUser }) => lookUpUser(systemUser)));
  return users.some((user) => user !== undefined && hasProcesses(user.uid));
}

export async function removePrograms(programs: readonly Removable[]): Promise<void> {
  for (const { text, remove } of programs) {
    await remove();
    progress(`removed ${text}`);
  }
}

/** What `make install` and setup have written into the PostgreSQL of the system. */
async function filesIn(postgres: PostgresInstallation): Promise<readonly string[]> {
  const directory = await extensionDirectory(postgres);
  const isOurs = (name: string): boolean =>
    name.startsWith(`${extensionName}--`) ||
    name === `${extensionName}.control` ||
    name === `${extensionName}.build`;
  const names = (await readdir(directory)).filter(isOurs);
  return [
    join(await libraryDirectory(postgres), `${extensionName}.so`),
    ...names.map((name) => join(directory, name)),
  ];
}

/** The extension in each PostgreSQL of the system. Copies of PostgreSQL are in the engines directory. */
async function installedExtensions(): Promise<readonly Removable[]> {
  const found = await findEachPostgres('originals');
  const ofSystem = found.filter(({ directory }) => !directory.startsWith(join(enginesDirectory(), '/')));
  const builds = await Promise.all(ofSystem.map(installedExtension));
  return ofSystem
    .filter((_, index) => builds[index]?.endsWith(packagedMark) === false)
    .map((postgres) => ({
      text: `the extension ${extensionName} in ${postgres.directory}`,
      remove: async () => {
        for (const file of await filesIn(postgres)) await removeTree(file);
      },
    }));
}
