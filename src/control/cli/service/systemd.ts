import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { unlessMissing } from '../../../base/core/errors/has-code.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { replaceFile } from '../../../base/system/replace-file.ts';
import type { Home } from '../../manager/home.ts';
import { readTextFile } from '../../../base/system/json-file.ts';
import { homeOfUnit, serverRoles, unitName, unitText, type ServerRole, type Service } from './units.ts';

const run = promisify(execFile);
/** systemd itself kills a service that takes 90 s to stop. */
const deadlineMs = 120_000;

/** Units of administrators are there; those of packages are elsewhere. */
const unitFile = (role: ServerRole): string => join('/etc/systemd/system', unitName(role));

/** Does systemd manage the services of this machine? See sd_booted(3). */
export const hasSystemd = (): boolean => existsSync('/run/systemd/system');

/** @throws KlusterError service_failed with what systemctl says */
export async function systemctl(...words: readonly string[]): Promise<void> {
  try {
    await run('systemctl', [...words], { timeout: deadlineMs });
  } catch (error) {
    const said = error instanceof Error && 'stderr' in error ? String(error.stderr).trim() : '';
    throw new KlusterError('service_failed', `systemctl ${words.join(' ')}: ${said || errorText(error)}`, {
      cause: error,
    });
  }
}

export const readUnit = (role: ServerRole): Promise<string | undefined> => readTextFile(unitFile(role));

/** systemd uses it after `daemon-reload`. */
export async function writeUnit(role: ServerRole, text: string): Promise<void> {
  await replaceFile(unitFile(role), text);
  // All users of the machine need to know which home is served.
  await chmod(unitFile(role), 0o644);
}

/** The home that the installed service serves; undefined if there is no service. */
export async function homeOfService(role: ServerRole): Promise<string | undefined> {
  const text = await readUnit(role);
  return text === undefined ? undefined : homeOfUnit(text);
}

/** Does systemd start this server? Then nobody else may start it, because systemd would start a second one. */
export async function isService(home: Home, role: ServerRole): Promise<boolean> {
  if (!hasSystemd()) return false;
  const served = await homeOfService(role);
  return served !== undefined && served === (await realPath(home.directory));
}

/** Services remain when somebody has deleted their home. */
async function realPath(directory: string): Promise<string> {
  return (await unlessMissing(realpath(directory))) ?? directory;
}

/** Lets systemd start the services with the machine. Does not start them now. */
export async function installUnits(services: readonly Service[]): Promise<void> {
  for (const service of services) await writeUnit(service.role, unitText(service));
  await systemctl('daemon-reload');
  await systemctl('enable', ...services.map(({ role }) => unitName(role)));
}

/** Does not stop the services. Resolves to whether there were any for this home. */
export async function removeUnits(home: Home): Promise<boolean> {
  let found = false;
  for (const role of serverRoles) {
    if (!(await isService(home, role))) continue;
    found = true;
    await systemctl('disable', unitName(role));
    await rm(unitFile(role));
  }
  if (found) await systemctl('daemon-reload');
  return found;
}
