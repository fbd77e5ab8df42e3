import { KlusterError } from '../../core/errors/kluster-error.ts';
import { installCommand, restoreRefusal, versionToRun } from '../../core/versions/mysql-versions.ts';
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

/**
 * For a temporary server on a copy of data: the preferred version if it can open them, otherwise the newest one that can.
 * @param installed the newest first
 * @throws KlusterError engine_missing
 */
export function installationForCopy(
  data: string,
  installed: readonly MysqlInstallation[],
  preferred: string | undefined,
): MysqlInstallation {
  const fitting = installed.filter(({ version }) => restoreRefusal(data, version) === null);
  const found = (preferred === undefined ? undefined : installationToRun(preferred, fitting)) ?? fitting[0];
  if (found === undefined) throw notInstalled('MySQL', data, installed);
  return found;
}
