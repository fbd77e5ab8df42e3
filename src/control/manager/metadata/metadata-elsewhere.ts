import type { KnownServers } from '../../catalog/trust/known-servers.ts';
import type { MachineSecret } from '../../catalog/trust/machine-secret.ts';
import { metadataManagement } from '../../catalog/trust/metadata-passwords.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { instanceId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import type { Peers } from '../peers.ts';
import type { Home } from '../home.ts';
import type { HostCall } from '../host-call.ts';
import { managersSeal, metadataInstance, monitorAccount, type MetadataServer } from './metadata-server.ts';
import { readMetadataCredentials } from '../secrets.ts';

const quickMs = 10_000;
/** In ms; includes the time to create a server and to stop it again. */
const workshopMs = 180_000;
/** In ms; for a restart with a new version, and another one with the former version. */
const restartMs = 600_000;

/** Access to a metadata server that another manager runs. */
export async function metadataElsewhere({
  home,
  secret,
  machineSecret,
  peers,
  known: { tlsOf },
}: {
  readonly home: Home;
  readonly secret: string;
  readonly machineSecret: MachineSecret;
  readonly known: KnownServers;
  readonly peers: Peers;
}): Promise<MetadataServer> {
  const credentials = await readMetadataCredentials(home);
  const [at] = credentials?.nodes ?? [];
  if (credentials === undefined || at === undefined)
    throw new KlusterError('configuration', `${home.metadataCredentialsFile} names no metadata server`);
  const management = metadataManagement({ ...credentials, tlsOf }, machineSecret);
  const monitor = monitorAccount(machineSecret);
  const ask = async <T>(call: HostCall, deadlineMs = quickMs): Promise<T> => {
    const answer = await peers.askMetadataHost(at.hostaddr, call, deadlineMs);
    return answer as T;
  };
  return {
    at,
    hasReplicas: false,
    isElsewhere: true,
    management,
    monitor,
    backups: {
      hostaddr: at.hostaddr,
      instanceId: metadataInstance,
      accounts: { management, monitor },
      operations: {
        ...managersSeal(secret),
        beginOperation: (key, { kind, request }) => ask({ does: 'begin', key, kind, request }),
        operation: (key) => ask({ does: 'look', key }),
        removeOperation: async (key) => {
          await ask({ does: 'remove', key });
        },
      },
      workshop: async () => instanceId(await ask<string>({ does: 'workshop' }, workshopMs)),
      instanceRecord: () => ask<JsonObject | null>({ does: 'record' }),
      server: () => ask({ does: 'describe' }),
      changeVersion: async (version) => {
        await ask<null>({ does: 'change version', version }, restartMs);
      },
      renewCertificate: async () => {
        await ask<null>({ does: 'renew certificate' });
      },
      letGo: async () => {
        await ask({ does: 'let go' });
      },
    },
    pid: () => null,
    close: () => Promise.resolve(),
  };
}
