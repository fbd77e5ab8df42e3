import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { compareVersions } from '../../core/versions/version-order.ts';

/**
 * One version of an engine with its libraries, in the engines directory: `mysql-9.7.4`, then `mysql-9.7.4-build2` with
 * newer libraries. Setup never replaces the files of a build, because a running server loads libraries and plugins later too.
 */
export interface Build {
  readonly engine: string;
  /** Of PostgreSQL only the major version. */
  readonly version: string;
  /** 1 for a name without a number. */
  readonly number: number;
  readonly path: string;
  /** A name without a number is given last, by a rename. The others are filled in their place, and get `packagesFile` last. */
  readonly isComplete: boolean;
}

/** Names the packages from which a build was made. */
export const packagesFile = 'packages.json';

export const buildName = /^(mysql|postgres|etcd|pgbouncer)-(\d+(?:\.\d+)*)(?:-build(\d+))?$/;

/** Also incomplete builds, and links to other installations. The newest version comes first, and its newest build. */
export async function everyBuildIn(engines: string): Promise<readonly Build[]> {
  const names = await readdir(engines).catch(() => []);
  const builds = names.flatMap((name): Build[] => {
    const [, engine, version, number] = buildName.exec(name) ?? [];
    if (engine === undefined || version === undefined) return [];
    const path = join(engines, name);
    const isComplete = number === undefined || existsSync(join(path, packagesFile));
    return [{ engine, version, number: Number(number ?? 1), path, isComplete }];
  });
  return builds.toSorted((a, b) => compareVersions(b.version, a.version) || b.number - a.number);
}

/** The complete builds of one engine, in the same order. */
export async function buildsIn(engines: string, engine: string): Promise<readonly Build[]> {
  return (await everyBuildIn(engines)).filter((build) => build.engine === engine && build.isComplete);
}

export const isCondaEnvironment = (directory: string): boolean => existsSync(join(directory, 'conda-meta'));
