import { pino } from 'pino';
import { expect, it, onTestFinished } from 'vitest';
import { InstallationAuthority } from '../../../src/control/catalog/trust/installation-authority.ts';
import { KnownServers } from '../../../src/control/catalog/trust/known-servers.ts';
import { MachineSecret } from '../../../src/control/catalog/trust/machine-secret.ts';
import { MetadataCluster } from '../../../src/control/catalog/nodes/metadata-cluster.ts';
import type { OutsideRecord } from '../../../src/control/catalog/outside-record.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { homeAt } from '../../../src/control/manager/home.ts';
import { MetadataAccess } from '../../../src/control/manager/metadata/metadata-access.ts';
import { Peers } from '../../../src/control/manager/peers.ts';
import { scratchDirectory } from '../../support/scratch.ts';

const secret = 'the secret of an installation';

it('follows the shared records once a second, however often it is asked to', async () => {
  let reads = 0;
  const outside: OutsideRecord = {
    read: () => {
      reads += 1;
      return Promise.reject(new KlusterError('managers_unavailable', 'nobody answers'));
    },
    replace: () => Promise.resolve(false),
  };
  const home = homeAt(await scratchDirectory());
  const config = { bind: '127.0.0.1', port: 1, agentPort: 2, hostaddr: '127.0.0.1', tokens: [] };
  const logger = pino({ level: 'silent' });
  const store = () => Promise.resolve();
  const authority = await InstallationAuthority.open({
    secret,
    catalogKey: secret,
    outside,
    known: undefined,
    store,
  });
  const access = new MetadataAccess({
    agentFeatures: [],
    home,
    config,
    secret,
    authority,
    machineSecret: new MachineSecret({ first: secret, known: secret, catalogKey: secret, outside, store }),
    known: new KnownServers({ authority, until: new Map(), store }),
    logger,
    cluster: new MetadataCluster(outside, secret),
    peers: await Peers.open({ home, config, logger }),
  });
  onTestFinished(() => access.close());
  access.openSoon();
  access.openSoon();
  await expect.poll(() => reads).toBe(1);
  await expect.poll(() => reads, { timeout: 10_000 }).toBe(2);
});
