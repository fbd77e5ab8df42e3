import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree } from '../system/file-tree.ts';
import {
  enginesDirectory,
  findEachPostgres,
  type PostgresInstallation,
} from '../engines/installation/installation.ts';
import {
  extensionDirectory,
  extensionName,
  installedExtension,
  libraryDirectory,
  packagedMark,
} from '../engines/installation/postgres-extension.ts';
import type { Removable } from './removable.ts';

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
export async function installedExtensions(): Promise<readonly Removable[]> {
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
