import { join } from 'node:path';
import { findEtcd, oldestEtcd } from '../../base/engines/installation/etcd-installation.ts';
import { PrivateApt } from './private-apt.ts';
import { unpack } from './private-prefix.ts';
import { progress } from './report.ts';
import type { SingleProgram } from './single-program.ts';

/** The stable releases of Debian have an older version or none. */
const suite = 'sid';
const serverPackage = 'etcd-server';

/** Debian's etcd only needs the host's C library. */
export const etcd: SingleProgram = {
  name: 'etcd',
  title: 'etcd',
  oldestVersion: oldestEtcd,
  find: findEtcd,
  // Another minor version converts the data, and needs all members to change in a certain order.
  seriesOf: (version) => version.split('.').slice(0, 2).join('.'),
  async fromDebian({ temporary }) {
    const apt = await PrivateApt.open(join(temporary, 'apt'), [suite]);
    const offer = await apt.offer([serverPackage]);
    return {
      offer: { ...offer, packages: { [serverPackage]: offer.packages[serverPackage] ?? offer.version } },
      async unpack() {
        progress(`downloading etcd from Debian ${suite} (about 12 MB)`);
        await apt.downloadAlone([serverPackage]);
        return unpack(await apt.files(), temporary);
      },
    };
  },
};
