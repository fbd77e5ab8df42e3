import { rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { EngineInstallation } from '../../base/engines/installation/engine-installation.ts';
import { findPgbouncer, ownLibraries, ownLoader } from '../../base/engines/pgbouncer/installation.ts';
import { isDirectory } from '../../base/system/programs.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, flush, pointTo, unpack, whileFilling } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import { ifInstalled } from '../../base/engines/installation/installation.ts';

/** Debian 12 has a version that is too old. */
const suite = 'sid';
/** Dependencies that only the scripts of the packages need. */
const notNeeded = ['debconf', 'postgresql-common'];
const neededBytes = 100 * 1024 * 1024;

export const presentPgbouncer = (): Promise<EngineInstallation | undefined> => ifInstalled(findPgbouncer());

/**
 * Unpacks PgBouncer and its libraries below `engines`, unless a usable one exists. Debian's package is not installed,
 * because it would start a service.
 */
export async function installPgbouncer(engines: string): Promise<EngineInstallation> {
  const present = await presentPgbouncer();
  if (present !== undefined) return present;
  return whileFilling({ engine: 'PgBouncer', engines, neededBytes }, async (temporary) => {
    progress(`downloading PgBouncer from Debian ${suite} (about 9 MB)`);
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite], notNeeded);
    await apt.download(['pgbouncer']);
    const prefix = await unpack(await apt.files(), temporary);
    await linkLibraries(prefix);
    const { version } = await findPgbouncer({ directory: join(prefix, 'usr') });
    await flush(prefix);
    const target = join(engines, `pgbouncer-${version}`);
    // Renamed last, so an incomplete one is never used.
    if (!(await isDirectory(target))) await rename(prefix, target);
    await pointTo(target, join(engines, 'pgbouncer'), temporary);
    return findPgbouncer();
  });
}

async function linkLibraries(prefix: string): Promise<void> {
  const found = await findLoader(prefix);
  if (found === undefined) {
    throw new SetupError(
      `the packages of PgBouncer in Debian ${suite} bring no dynamic loader`,
      'Install PgBouncer yourself, and report this.',
    );
  }
  const usr = join(prefix, 'usr');
  await symlink(join('..', found.loader), join(usr, ownLoader));
  await symlink(join('..', found.libraries), join(usr, ownLibraries));
}
