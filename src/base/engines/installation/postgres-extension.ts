import { access, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '../../core/errors/has-code.ts';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { findEachPostgres, findPostgres, type EngineInstallation, type FindOptions } from './installation.ts';
import type { PostgresInstallation } from './postgres-installation.ts';
import { knownVersion, printedVersion } from '../../system/programs.ts';

/**
 * The extension that turns a PostgreSQL server into a compute node, and the library that the server preloads.
 */
export const extensionName = 'kluster';

/** A file beside the control file of the extension. Setup writes the digest of the sources into it. */
const buildFile = 'kluster.build';

/**
 * Ends the digest of an extension that a package of the system has installed. Such an extension fits all minor versions
 * of PostgreSQL, and only its package removes it.
 */
export const packagedMark = ' package';

/** The directory of the extensions of an installation, also of a moved one. */
export async function extensionDirectory(installation: EngineInstallation): Promise<string> {
  const { file, args } = installation.command('pg_config', ['--sharedir']);
  return join(await knownVersion(file, args), 'extension');
}

/** The directory of the libraries that servers of an installation load. */
export async function libraryDirectory(installation: PostgresInstallation): Promise<string> {
  const { file, args } = installation.command('pg_config', ['--pkglibdir']);
  return printedVersion(file, args);
}

/** PostgreSQL's own statistics of statements. RPM systems have it in a separate package. */
export const statementsLibrary = 'pg_stat_statements';

/** A server does not start if a library that it should load is missing. */
export async function hasStatementsLibrary(installation: PostgresInstallation): Promise<boolean> {
  try {
    await access(join(await libraryDirectory(installation), `${statementsLibrary}.so`));
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOENT') || (error instanceof KlusterError && error.kind === 'engine_missing'))
      return false;
    throw error;
  }
}

/** Path of the file in which setup records the installed extension. */
export async function extensionBuildFile(installation: EngineInstallation): Promise<string> {
  return join(await extensionDirectory(installation), buildFile);
}

/**
 * Digest of the sources of the installed extension; undefined if neither setup nor a package of the system has installed
 * it.
 */
export async function installedExtension(installation: EngineInstallation): Promise<string | undefined> {
  try {
    return (await readFile(await extensionBuildFile(installation), 'utf8')).trim();
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    // Setup needs pg_config, which RPM systems have in a separate package. Without it, setup has installed
    // nothing.
    if (error instanceof KlusterError && error.kind === 'engine_missing') return undefined;
    throw error;
  }
}

/**
 * The PostgreSQL for new compute nodes: the newest one with the extension. If none has it, the newest one, so
 * that the error names the missing extension.
 * @throws KlusterError engine_missing
 */
export async function findComputePostgres(options: FindOptions): Promise<PostgresInstallation> {
  if (options.directory !== undefined) return findPostgres(options);
  for (const installation of await findEachPostgres('used')) {
    if ((await installedExtension(installation)) !== undefined) return installation;
  }
  return findPostgres();
}

/**
 * The digest of `installedExtension`.
 * @throws KlusterError engine_missing when the extension is not installed, because a compute node needs it.
 */
export async function requireExtension(installation: PostgresInstallation): Promise<string> {
  const build = await installedExtension(installation);
  if (build !== undefined) return build;
  throw new KlusterError(
    'engine_missing',
    `PostgreSQL in ${installation.directory} has no extension ${extensionName}: run \`kluster setup\` on its machine`,
  );
}
