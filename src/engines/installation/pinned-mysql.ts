import { KlusterError } from '../../core/errors/kluster-error.ts';
import { installCommand, versionToRun } from '../../core/versions/mysql-versions.ts';
import type { MysqlInstallation } from './mysql-installation.ts';

/** The installation that runs an instance with this pin; undefined if none may. */
export function installationToRun(
  pinned: string,
  installed: readonly MysqlInstallation[],
): MysqlInstallation | undefined {
  const version = versionToRun(
    pinned,
    installed.map((one) => one.version),
  );
  return installed.find((one) => one.version === version);
}

/** `title`: of the product. */
export function notInstalled(
  title: string,
  version: string,
  installed: readonly MysqlInstallation[],
): KlusterError {
  const others = installed.length === 0 ? '' : `, only ${installed.map((one) => one.version).join(' and ')}`;
  return new KlusterError(
    'engine_missing',
    `This machine has no ${title} ${version}${others}: run \`${installCommand(version)}\` on it`,
  );
}

/** @throws KlusterError engine_missing */
export function requireVersion(
  title: string,
  version: string,
  installed: readonly MysqlInstallation[],
): void {
  if (!installed.some((one) => one.version === version)) throw notInstalled(title, version, installed);
}
