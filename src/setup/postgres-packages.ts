import { newestPostgres, oldestPostgres } from '../engines/installation/postgres-installation.ts';

/** The newest major version among the package names that the extension supports. */
export function newestOffered(packages: readonly string[]): number | undefined {
  return packages
    .map((name) => Number(/^postgresql-(\d+)$/.exec(name)?.[1]))
    .filter((major) => major >= oldestPostgres && major <= newestPostgres)
    .toSorted((a, b) => b - a)[0];
}
