import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../base/core/url-host.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Home } from '../manager/home.ts';
import { readLiveProcess } from '../manager/process-file.ts';

/** Several installations can share a machine, and each takes the ports that are free. So a port does not identify one. */

/**
 * `kluster manager` needs no configuration, and another user can see only that one exists.
 * @throws KlusterError no_installation
 */
export function requireInstallation(home: Home): void {
  if ([home.configFile, home.keyFile, home.managerPidFile].some((file) => existsSync(file))) return;
  const why = existsSync(home.directory) ? 'holds no installation with a manager' : 'does not exist';
  throw new KlusterError('no_installation', `${home.directory} ${why}`);
}

/** @throws KlusterError manager_unreachable unless it is the manager of this home that listens at its URL */
export async function requireOwnManager(home: Home, url: string): Promise<void> {
  // A copy of the configuration may describe a manager elsewhere.
  if (!isOnThisMachine(url)) return;
  const running = await readLiveProcess(home.managerPidFile);
  const port = Number(url.slice(url.lastIndexOf(':') + 1));
  if (running === undefined) throw unreachable(home, url, 'does not run');
  const isEarlierVersion = running.port === undefined && running.version === undefined;
  if (running.port === port || isEarlierVersion) return;
  throw unreachable(home, url, running.port === undefined ? 'is still starting' : 'does not listen there');
}

function isOnThisMachine(url: string): boolean {
  const host = new URL(url).hostname.replaceAll(/[[\]]/g, '');
  return (
    isLoopback(host) ||
    Object.values(networkInterfaces())
      .flat()
      .some((one) => one?.address === host)
  );
}

const unreachable = (home: Home, url: string, why: string): KlusterError =>
  new KlusterError(
    'manager_unreachable',
    `The manager at ${url} does not answer: the manager of ${home.directory} ${why}`,
  );
