import { copyFile, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { packageRoot } from '../../src/base/system/package-root.ts';
import {
  findOriginalPostgres,
  type PostgresInstallation,
} from '../../src/base/engines/installation/installation.ts';
import { libraryDirectory } from '../../src/base/engines/installation/postgres-extension.ts';
import { majorOf } from '../../src/base/engines/installation/postgres-installation.ts';
import { stageExtension } from '../../src/control/setup/compute-extension.ts';
import { runOrFail } from '../../src/control/setup/run-program.ts';
import { writeSbom } from '../sbom/sbom.ts';
import { writeDeb } from './deb-file.ts';
import { architectureOfThisMachine, whileStaging } from './staging.ts';

const description = `Compute nodes of Kluster need this extension. With this package, \`kluster up\` needs no compiler.`;

/** A server that restarts without the library would not start again. */
const prermOf = (library: string): string => `#!/bin/sh
set -e
if [ "$1" = remove ] && grep -qs '${library}' /proc/[0-9]*/maps; then
  echo 'Compute nodes of Kluster use this extension. Run \`kluster down\` first, or delete them.' >&2
  exit 1
fi
`;

/** For example postgresql-15-kluster. */
export const extensionPackage = (postgres: PostgresInstallation): string =>
  `postgresql-${String(majorOf(postgres))}-kluster`;

/** The oldest C library that works for certain: the one for which the extension is compiled. */
async function libraryVersion(): Promise<string> {
  const query = ['dpkg-query', '--show', '--showformat=${Version}', 'libc6'] as const;
  const printed = await runOrFail(query, 'Packages are built on Debian.');
  return printed.replace(/-.*/, '');
}

/**
 * The extension, built for the newest PostgreSQL of this machine, such as `postgresql-15-kluster`. PostgreSQL is no
 * dependency: its package would start a server that Kluster does not need. `kluster up` installs it without.
 * @returns the file of the package
 */
export async function buildExtensionPackage(version: string, output: string): Promise<string> {
  return whileStaging(async (root) => {
    const postgres = await findOriginalPostgres();
    const name = extensionPackage(postgres);
    await stageExtension(postgres, root);
    const documents = join(root, 'usr/share/doc', name);
    await mkdir(documents, { recursive: true });
    await copyFile(join(packageRoot(), 'LICENSE'), join(documents, 'copyright'));
    // The extension includes no code of others: it loads the libraries of the system.
    await writeSbom(documents, { name, version }, []);
    const server = `postgresql-${String(majorOf(postgres))}`;
    const control = {
      name,
      version,
      architecture: await architectureOfThisMachine(),
      depends: `libc6 (>= ${await libraryVersion()}), libmariadb3`,
      // Inline functions of the headers can call functions that an earlier minor version lacks.
      fields: { Enhances: server, Breaks: `${server} (<< ${postgres.version})` },
      summary: `extension of PostgreSQL ${String(majorOf(postgres))} for Kluster`,
      description,
      prerm: prermOf(join(await libraryDirectory(postgres), 'kluster.so')),
    };
    return writeDeb(root, control, output);
  });
}
