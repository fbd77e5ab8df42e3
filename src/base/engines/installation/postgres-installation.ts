import { readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { buildsIn, isCondaEnvironment, type Build } from './builds.ts';
import { findVersion, type EngineInstallation } from './engine-installation.ts';
import {
  isDirectory,
  isProgram,
  knownVersion,
  printedVersion,
  programPath,
  programsIn,
} from '../../system/programs.ts';

/** PostgreSQL; `directory` is the parent of `bin`. */
export interface PostgresInstallation extends EngineInstallation {
  readonly engine: 'postgres';
}

/** The major versions that the extension supports (`compute/src/base/compat.h`). */
export const oldestPostgres = 15;
export const newestPostgres = 18;

/**
 * Directory below the engines directory: a copy of the host's PostgreSQL, made by setup with the same layout.
 */
export const privatePostgres = 'postgres';

/** Directory below the engines directory for Debian's PostgreSQL packages, one for each major version. */
export const unpackedPostgres = (major: number): string => `postgres-${String(major)}`;
/** Directory of a major version in these packages. */
export const packagedPostgres = (major: number): string => `usr/lib/postgresql/${String(major)}`;

/** The parent of `bin` in a build of setup. */
export const postgresOfBuild = ({ path, version }: Pick<Build, 'path' | 'version'>): string =>
  isCondaEnvironment(path) ? path : join(path, packagedPostgres(Number(version)));

/** For example 17 for version 17.12. Data directories are compatible only within a major version. */
export function majorOf({ version }: PostgresInstallation): number {
  return Number.parseInt(version, 10);
}

/**
 * The usual directories of PostgreSQL, newest version first. For the same major version, the builds of setup
 * come first, then its copy, then the host's packages (Debian and RPM); source builds come last.
 */
export async function postgresCandidates(engines: string): Promise<readonly string[]> {
  const copied = await majorsIn(join(engines, privatePostgres, 'usr/lib/postgresql'), /^(\d+)$/);
  return [
    ...newestFirst([...(await ownMajors(engines)), ...copied, ...(await packagedMajors())]),
    ...sourceBuilds,
  ];
}

/** The same without copies made by setup. */
export async function originalPostgresCandidates(engines: string): Promise<readonly string[]> {
  return [...newestFirst([...(await ownMajors(engines)), ...(await packagedMajors())]), ...sourceBuilds];
}

const sourceBuilds = ['/usr/local/pgsql', '/usr/local'];

async function ownMajors(engines: string): Promise<readonly Major[]> {
  const builds = await buildsIn(engines, 'postgres');
  return builds.map((build) => ({ major: Number(build.version), directory: postgresOfBuild(build) }));
}

async function packagedMajors(): Promise<readonly Major[]> {
  return [
    ...(await majorsIn('/usr/lib/postgresql', /^(\d+)$/)),
    ...(await majorsIn('/usr', /^pgsql-(\d+)$/)),
  ];
}

interface Major {
  readonly major: number;
  readonly directory: string;
}

async function majorsIn(parent: string, pattern: RegExp): Promise<Major[]> {
  const names = (await isDirectory(parent)) ? await readdir(parent) : [];
  return names.flatMap((name) => {
    const major = pattern.exec(name)?.[1];
    return major === undefined ? [] : [{ major: Number(major), directory: join(parent, name) }];
  });
}

function newestFirst(majors: readonly Major[]): readonly string[] {
  return majors.toSorted((a, b) => b.major - a.major).map(({ directory }) => directory);
}

/** Whether it was built with OpenSSL. Other servers do not start when TLS is on. */
export async function speaksTls(installation: PostgresInstallation): Promise<boolean> {
  try {
    const { file, args } = installation.command('pg_config', ['--configure', '--libs']);
    return /openssl|-lssl\b/.test(await printedVersion(file, args));
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'engine_missing') return false;
    throw error;
  }
}

/**
 * The PostgreSQL in a directory or in its `bin` directory.
 * @throws KlusterError engine_missing
 */
export async function postgresIn(given: string): Promise<PostgresInstallation> {
  const real = await realpath(given).catch((error: unknown) => {
    throw new KlusterError('engine_missing', `no PostgreSQL in ${given}: ${errorText(error)}`, {
      cause: error,
    });
  });
  const directory = (await isProgram(join(real, 'postgres'))) ? dirname(real) : real;
  const programs = await programsIn([join(directory, 'bin')]);
  const postgres = programs.get('postgres');
  if (postgres === undefined)
    throw new KlusterError('engine_missing', `no program postgres in ${directory}/bin`);
  const printed = await knownVersion(postgres, ['--version']);
  const version = findVersion(printed, '(PostgreSQL) ');
  const major = Number.parseInt(version ?? '', 10);
  if (version === undefined || !(major >= oldestPostgres && major <= newestPostgres)) {
    const found = `PostgreSQL in ${directory} says "${printed}"`;
    const needed = `a version from ${String(oldestPostgres)} to ${String(newestPostgres)} is needed`;
    throw new KlusterError('engine_missing', `${found}, but ${needed}`);
  }
  return {
    engine: 'postgres',
    version,
    directory,
    command: (program, args) => ({ file: programPath(programs, program, directory), args }),
  };
}
