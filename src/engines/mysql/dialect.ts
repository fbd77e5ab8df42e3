import { isAtLeast } from '../installation/engine-installation.ts';

/** Differences between the supported MySQL versions (8.4 and newer). */
export interface MysqlDialect {
  /** Settings that only this version has, as lines of the option file. */
  readonly options: Readonly<Record<string, string>>;
  /** The dynamic privileges in `wanted` that this version supports. */
  privileges(wanted: readonly string[]): readonly string[];
}

/** Dynamic privileges, with the first version that has them. */
const privilegeSince: Readonly<Record<string, string>> = {
  CREATE_SPATIAL_REFERENCE_SYSTEM: '9.2',
};

export function mysqlDialect(version: string): MysqlDialect {
  const has = (since: string): boolean => isAtLeast(version, since);
  return {
    options: {},
    privileges: (wanted) => wanted.filter((privilege) => has(privilegeSince[privilege] ?? '8.4')),
  };
}

/**
 * Whether a server can open the data of another version. It cannot if the other release is newer; newer patches of the
 * same release do not matter.
 */
export const canOpenDataOf = (server: string, other: string): boolean =>
  isAtLeast(server, other.split('.').slice(0, 2).join('.'));
