import { isAtLeast } from '../../core/versions/version-order.ts';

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
