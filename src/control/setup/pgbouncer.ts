import { symlink } from 'node:fs/promises';
import { join } from 'node:path';
import {
  findPgbouncer,
  oldestPgbouncer,
  ownLibraries,
  ownLoader,
} from '../../base/engines/pgbouncer/installation.ts';
import { PrivateApt } from './private-apt.ts';
import { findLoader, unpack } from './private-prefix.ts';
import { SetupError, progress } from './report.ts';
import type { SingleProgram } from './single-program.ts';

/** Debian 12 has a version that is too old. */
const suite = 'sid';
/** Dependencies that only the scripts of the packages need. */
const notNeeded = ['debconf', 'postgresql-common'];

/** Debian's package is unpacked with its libraries, and not installed, because it would start a service. */
export const pgbouncer: SingleProgram = {
  name: 'pgbouncer',
  title: 'PgBouncer',
  oldestVersion: oldestPgbouncer,
  find: findPgbouncer,
  async fromDebian({ temporary }) {
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite], notNeeded);
    return {
      offer: await apt.offer(['pgbouncer']),
      async unpack() {
        progress(`downloading PgBouncer from Debian ${suite} (about 9 MB)`);
        await apt.download(['pgbouncer']);
        const prefix = await unpack(await apt.files(), temporary);
        await linkLibraries(prefix);
        return prefix;
      },
    };
  },
};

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
