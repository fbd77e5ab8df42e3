import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { compareVersions } from '../../core/versions/version-order.ts';
import {
  mysqlCandidates,
  mysqlIn,
  mysqlVersionsIn,
  unconfinedMysqlIn,
  type MysqlInstallation,
} from './mysql-installation.ts';
import {
  originalPostgresCandidates,
  majorOf,
  postgresCandidates,
  postgresIn,
  type PostgresInstallation,
} from './postgres-installation.ts';

export type { EngineInstallation } from './engine-installation.ts';
export { engineUser, type EngineUser } from '../../system/engine-user.ts';
export type { MysqlInstallation } from './mysql-installation.ts';
export type { PostgresInstallation } from './postgres-installation.ts';

export interface FindOptions {
  /**
   * Search only here: the directory of a MySQL tarball or `/usr`, or a PostgreSQL `bin` directory or its
   * parent. For MySQL also a directory with several versions, named `mysql-VERSION`. Default: the usual places.
   */
  readonly directory?: string;
}

const sharedEngines = '/opt/kluster/engines';

/**
 * Engines that setup installs outside the host's system are in this directory; `KLUSTER_ENGINES` changes it. An ordinary user
 * gets an own one if the machine has no shared one, and keeps it.
 */
export function enginesDirectory(): string {
  const named = process.env['KLUSTER_ENGINES'] ?? '';
  // Programs get paths below it, and run in other directories.
  if (named !== '') return resolve(named);
  if (process.getuid?.() === 0) return sharedEngines;
  const own = join(homedir(), '.local/share/kluster/engines');
  const isFilled = existsSync(own) && readdirSync(own).some((name) => !name.startsWith('.'));
  return isFilled || !existsSync(sharedEngines) ? own : sharedEngines;
}

/** The first usable installation. The error gives the reason for each candidate. */
export async function firstUsable<Installation>(
  wanted: string,
  candidates: readonly string[],
  open: (directory: string) => Promise<Installation>,
): Promise<Installation> {
  const reasons: string[] = [];
  for (const directory of candidates) {
    try {
      return await open(directory);
    } catch (error) {
      if (!(error instanceof KlusterError)) throw error;
      reasons.push(errorText(error));
    }
  }
  throw new KlusterError('engine_missing', `This machine has no usable ${wanted}: ${reasons.join('; ')}`);
}

async function mysqlPlaces({ directory }: FindOptions): Promise<readonly string[]> {
  if (directory === undefined) return mysqlCandidates(enginesDirectory());
  return [directory, ...(await mysqlVersionsIn(directory))];
}

async function eachMysql(options: FindOptions, open: typeof mysqlIn): Promise<readonly MysqlInstallation[]> {
  const found = new Map<string, MysqlInstallation>();
  const places = await mysqlPlaces(options);
  for (const installation of await Promise.all(places.map((place) => ifInstalled(open(place))))) {
    if (installation !== undefined && !found.has(installation.version))
      found.set(installation.version, installation);
  }
  return [...found.values()].toSorted((a, b) => compareVersions(b.version, a.version));
}

/** Every version of MySQL 8.4 or newer, the newest first. Of equal ones, that of setup comes before the host's own. */
export const findEachMysql = (options: FindOptions = {}): Promise<readonly MysqlInstallation[]> =>
  eachMysql(options, mysqlIn);

/** The same without one that AppArmor seems to confine. That is only a guess, so it must not decide about existing data. */
export const findEachUnconfinedMysql = (options: FindOptions = {}): Promise<readonly MysqlInstallation[]> =>
  eachMysql(options, options.directory === undefined ? unconfinedMysqlIn : mysqlIn);

/**
 * The newest MySQL; a confined one only if there is no other. Not for existing data, which belongs to one version.
 * @throws KlusterError engine_missing with each searched directory and the reason why it is not usable.
 */
export async function findMysql(options: FindOptions = {}): Promise<MysqlInstallation> {
  const [newest] = await findEachUnconfinedMysql(options);
  return newest ?? firstUsable('MySQL', await mysqlPlaces(options), mysqlIn);
}

/**
 * Finds PostgreSQL 15 to 18: in the given directory, otherwise setup's own copy, otherwise the newest in the
 * usual places.
 * @throws KlusterError engine_missing with each searched directory and the reason why it is not usable.
 */
export async function findPostgres(options: FindOptions = {}): Promise<PostgresInstallation> {
  const candidates =
    options.directory === undefined ? await postgresCandidates(enginesDirectory()) : [options.directory];
  return firstUsable('PostgreSQL', candidates, postgresIn);
}

/**
 * Finds a PostgreSQL of one major version, because a data directory can only be used by the major version
 * that created it.
 * @throws KlusterError engine_missing with each searched directory and the reason why it is not usable.
 */
export async function findPostgresOfMajor(
  major: number,
  options: FindOptions = {},
): Promise<PostgresInstallation> {
  const given = options.directory === undefined ? [] : [options.directory];
  const candidates = [...given, ...(await postgresCandidates(enginesDirectory()))];
  return firstUsable(`PostgreSQL ${String(major)}`, candidates, async (directory) => {
    const found = await postgresIn(directory);
    if (majorOf(found) === major) return found;
    throw new KlusterError('engine_missing', `${found.directory} has version ${found.version}`);
  });
}

/**
 * Like `findPostgres`, but ignores the copies made by setup, because this installation is the source of such
 * a copy.
 * @throws KlusterError engine_missing
 */
export async function findOriginalPostgres(): Promise<PostgresInstallation> {
  return firstUsable('PostgreSQL', await originalPostgresCandidates(enginesDirectory()), postgresIn);
}

/**
 * For each major version the installation that agents use, the newest first. `originals`: ignores the copies
 * made by setup.
 */
export async function findEachPostgres(
  which: 'originals' | 'used',
): Promise<readonly PostgresInstallation[]> {
  const engines = enginesDirectory();
  const candidates =
    which === 'used' ? await postgresCandidates(engines) : await originalPostgresCandidates(engines);
  const found = new Map<number, PostgresInstallation>();
  for (const installation of await Promise.all(candidates.map((place) => ifInstalled(postgresIn(place))))) {
    if (installation !== undefined && !found.has(majorOf(installation)))
      found.set(majorOf(installation), installation);
  }
  return [...found.values()].toSorted((a, b) => majorOf(b) - majorOf(a));
}

/** The installation that a search finds; undefined if there is no usable one. */
export function ifInstalled<Installation>(search: Promise<Installation>): Promise<Installation | undefined> {
  return search.catch((error: unknown) => {
    if (error instanceof KlusterError && error.kind === 'engine_missing') return undefined;
    throw error;
  });
}
