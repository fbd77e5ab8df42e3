import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { findEtcd, type EtcdInstallation } from '../../base/engines/installation/etcd-installation.ts';
import { isDirectory, printedVersion } from '../../base/system/programs.ts';
import { findVersion } from '../../base/engines/installation/engine-installation.ts';
import { PrivateApt } from './private-apt.ts';
import { flush, pointTo, unpack, whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { ifInstalled } from '../../base/engines/installation/installation.ts';

/** The stable releases of Debian have an older version or none. */
const suite = 'sid';
const neededBytes = 100 * 1024 * 1024;

export const presentEtcd = (): Promise<EtcdInstallation | undefined> => ifInstalled(findEtcd());

/** Unpacks etcd below `engines`, unless a usable one exists. It only needs the host's C library. */
export async function installEtcd(engines: string): Promise<EtcdInstallation> {
  const present = await presentEtcd();
  if (present !== undefined) return present;
  return whileFilling({ engine: 'etcd', engines, neededBytes }, async (temporary) => {
    progress(`downloading etcd from Debian ${suite} (about 12 MB)`);
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite]);
    await apt.downloadAlone(['etcd-server']);
    const prefix = await unpack(await apt.files(), temporary);
    const printed = await printedVersion(join(prefix, 'usr/bin/etcd'), ['--version']);
    const version = findVersion(printed, 'etcd Version: ');
    if (version === undefined) {
      throw new SetupError(`the etcd of Debian ${suite} says "${printed}"`, 'Report this.');
    }
    await flush(prefix);
    const target = join(engines, `etcd-${version}`);
    // Renamed last, so an incomplete one is never used.
    if (!(await isDirectory(target))) await rename(prefix, target);
    await pointTo(target, join(engines, 'etcd'), temporary);
    return findEtcd();
  });
}
