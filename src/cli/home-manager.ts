import { existsSync } from 'node:fs';
import { KlusterError } from '../core/errors/kluster-error.ts';
import { defaultHomeDirectory, type Home } from '../manager/home.ts';
import { readLiveProcess } from '../manager/process-file.ts';

/** Several installations can share a machine, and each takes the ports that are free. So a port does not identify one. */

/** Other users of the machine cannot read the home of root, but may call its manager at the default port. */
export const isDefaultHome = ({ directory }: Home): boolean =>
  [defaultHomeDirectory({}), defaultHomeDirectory({}, 0)].includes(directory);

/**
 * For a home without a readable configuration. Only `kluster manager` serves such a home.
 * @throws KlusterError no_installation
 */
export function requireInstallation(home: Home): void {
  if (existsSync(home.keyFile)) return;
  throw new KlusterError('no_installation', `${home.directory} ${whatIsMissing(home)}`);
}

function whatIsMissing(home: Home): string {
  if (!existsSync(home.directory)) return 'does not exist';
  return existsSync(home.configFile) ? 'belongs to another user' : 'holds no installation with a manager';
}

/** @throws KlusterError manager_unreachable unless it is the manager of this home that listens at its URL */
export async function requireOwnManager(home: Home, url: string): Promise<void> {
  const running = await readLiveProcess(home.managerPidFile);
  const port = Number(url.slice(url.lastIndexOf(':') + 1));
  if (running === undefined) throw unreachable(home, url, 'does not run');
  const isEarlierVersion = running.port === undefined && running.version === undefined;
  if (running.port !== port && !isEarlierVersion) throw unreachable(home, url, 'does not listen there');
}

const unreachable = (home: Home, url: string, why: string): KlusterError =>
  new KlusterError(
    'manager_unreachable',
    `The manager at ${url} does not answer: the manager of ${home.directory} ${why}`,
  );
