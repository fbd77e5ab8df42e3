import { join } from 'node:path';
import type { Logger } from 'pino';
import { embedAgent, type LocalServers } from '../../../agent/embedded.ts';
import type { AgentFeature } from '../../../agent/feature.ts';
import type { OperationHost } from '../../../base/client/agent-operation.ts';
import type { Credential } from '../../catalog/trust/credentials.ts';
import type { InstallationAuthority } from '../../catalog/trust/installation-authority.ts';
import type { MachineSecret } from '../../catalog/trust/machine-secret.ts';
import { metadataManagement, metadataPassword } from '../../catalog/trust/metadata-passwords.ts';
import { metadataPrimary, type MetadataCluster } from '../../catalog/nodes/metadata-cluster.ts';
import type { InstanceView } from '../../../base/core/agent-protocol.ts';
import { changedAddress } from '../../../base/core/changed-address.ts';
import type { MysqlInstanceSpec } from '../../../base/engines/mysql/spec.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { instanceId, type InstanceId } from '../../../base/core/ids.ts';
import { sameAddress, type HostPort } from '../../../base/core/model.ts';
import { SerialQueue } from '../../../base/core/serial-queue.ts';
import { generatePassword, localAccountPassword, seal, unseal } from '../../../base/core/trust/seal.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import { makeWritable } from '../../../base/engines/mysql/replication/read-only.ts';
import type { MetadataHost } from '../../jobs/services.ts';
import type { KnownServers } from '../../catalog/trust/known-servers.ts';
import { leastMetadataConnections } from '../../../base/core/limits.ts';
import type { Home } from '../home.ts';
import { keepOwnCertificate } from './own-certificate.ts';
import {
  defaultPorts,
  engineDirectories,
  readHomeConfig,
  writeHomeConfig,
  type HomeConfig,
} from '../home-config.ts';
import { readMetadataCredentials, writeMetadataCredentials, type MetadataCredentials } from '../secrets.ts';
import { withStartRetries } from '../start-retries.ts';
import { changeVersion } from './change-version.ts';

/**
 * The only mysqld with the metadata of a standalone installation. The manager creates and supervises it
 * without an agent. Before the server gets replicas, the agent of its machine takes over the supervision.
 */
export interface MetadataServer {
  /** Its address when this manager started. */
  readonly at: HostPort;
  /** Whether it has replicas; agents supervise all of them then. */
  readonly hasReplicas: boolean;
  /** Whether another manager supervises it. */
  readonly isElsewhere: boolean;
  readonly management: Credential;
  /** The restricted account for consoles. */
  readonly monitor: Credential;
  readonly backups: MetadataHost;
  /** Current process id of the server; null while it is down. */
  pid(): number | null;
  /** Ends the supervision; the server keeps running. */
  close(): Promise<void>;
}

export interface MetadataServerOptions {
  /** The record of the metadata cluster, once the server has replicas. */
  readonly cluster: MetadataCluster;
  readonly home: Home;
  readonly config: HomeConfig;
  readonly secret: string;
  readonly authority: InstallationAuthority;
  readonly machineSecret: MachineSecret;
  /** Which servers must prove their identity. */
  readonly known: KnownServers;
  readonly logger: Logger;
  readonly agentFeatures: readonly AgentFeature[];
}

export const metadataInstance = instanceId('metadata');
export const workshopInstance = instanceId('metadata-past');
const managementUser = 'kluster_management';
const monitorUser = 'kluster_monitor';
const serverId = 1;
/** Number of ports tried after the configured one. */
const portAttempts = 100;

/**
 * Starts the server, after creating it at the first start, and makes it writable now and after each restart.
 * Does none of this when the server has replicas.
 */
export async function openMetadataServer(options: MetadataServerOptions): Promise<MetadataServer> {
  const { home, config, secret, logger, cluster, machineSecret } = options;
  const record = await cluster.read(new AbortController().signal);
  const agent = await embedAgent({
    stateDirectory: home.metadataDirectory,
    templateDirectory: join(home.agentDirectory, 'templates'),
    secret,
    localPassword: localAccountPassword(secret),
    logger,
    engineDirectories: engineDirectories(config),
  });
  const instances = agent.servers;
  const certificate = await keepOwnCertificate(agent, { ...options, hostaddr: config.hostaddr });
  const close = async (): Promise<void> => {
    await certificate.stop();
    await agent.close();
  };
  try {
    // The manager may have died right after the agent had taken over the server.
    if (record !== undefined) await instances.letGo(metadataInstance);
    const { at, management } =
      record === undefined
        ? await openedAlone(instances, options)
        : {
            at: metadataPrimary(record),
            management: metadataManagement(cluster.accounts(record).management, machineSecret),
          };
    const operations = await agent.openOperations(options.agentFeatures);
    const changes = new SerialQueue();
    const storeAccounts = (): Promise<void> =>
      changes.take(() => storePresentAccounts(instances, options, management));
    return {
      at,
      hasReplicas: record !== undefined,
      isElsewhere: false,
      management,
      monitor: monitorAccount(machineSecret),
      backups: {
        hostaddr: config.hostaddr,
        instanceId: metadataInstance,
        operations: {
          ...managersSeal(secret),
          ...operations,
          beginOperation: (key, request) =>
            storeAccounts().then(() => operations.beginOperation(key, request)),
        },
        accounts: { management, monitor: monitorAccount(machineSecret) },
        workshop: () => workshop(instances, { options, management }),
        instanceRecord: () => storeAccounts().then(() => instances.recordOf(metadataInstance)),
        letGo: () => instances.letGo(metadataInstance),
        server: async () => ({
          view: instances.find(metadataInstance).view(),
          engines: await agent.engines(),
          machine: await agent.machine(),
        }),
        changeVersion: async (version) =>
          changeVersion(instances.find(metadataInstance), version, await agent.engines()),
        renewCertificate: (signal) => certificate.renew(signal),
      },
      pid: () => instances.list()[0]?.pid ?? null,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** A backup logs in with the accounts of the instance's record, and `rotate_secrets` changes their passwords. */
async function storePresentAccounts(
  instances: LocalServers,
  { secret, machineSecret }: MetadataServerOptions,
  management: Credential,
): Promise<void> {
  if (instances.recordOf(metadataInstance) === null) return;
  const present = accountsText(management, machineSecret);
  const { sealedAccounts } = instances.find(metadataInstance).record.spec;
  if (unseal(secret, 'agent-accounts', sealedAccounts) !== present)
    await instances.setAccounts(metadataInstance, seal(secret, 'agent-accounts', present));
}

const accountsText = (management: Credential, machineSecret: MachineSecret): string =>
  JSON.stringify([
    { purpose: 'management', ...management },
    { purpose: 'monitor', ...monitorAccount(machineSecret) },
  ]);

/** Makes the server writable now and after each restart. */
async function openedAlone(
  instances: LocalServers,
  options: MetadataServerOptions,
): Promise<Pick<MetadataServer, 'at' | 'management'>> {
  const { logger, known, machineSecret } = options;
  const credentials = await started(instances, options);
  const [at] = credentials.nodes;
  if (at === undefined) throw new KlusterError('configuration', 'secrets/metadata.json names no server');
  const management = metadataManagement({ ...credentials, tlsOf: known.tlsOf }, machineSecret);
  const open = (): Promise<void> =>
    withStartRetries(logger, (signal) => withMysql({ ...at, ...management }, signal, makeWritable));
  await open();
  instances.subscribe((event) => {
    if (event.type !== 'instance' || event.instance.state !== 'running') return;
    // Once an agent supervises the server, it may be a replica.
    if (event.instance.instanceId !== metadataInstance) return;
    open().catch((error: unknown) => {
      logger.error({ err: error }, 'the metadata server runs again, but is still read-only');
    });
  });
  return { at, management };
}

/**
 * The instance for restores of old metadata: the manager's own server, or a stopped one after agents have
 * taken over the server.
 */
async function workshop(
  instances: LocalServers,
  { options, management }: { readonly options: MetadataServerOptions; readonly management: Credential },
): Promise<InstanceId> {
  if (instances.recordOf(metadataInstance) !== null) return metadataInstance;
  if (instances.recordOf(workshopInstance) === null)
    await onFreePort(
      instances,
      workshopInstance,
      options.config.metadataPort ?? defaultPorts.metadata,
      (port) => specification(options, port, management),
    );
  await instances.find(workshopInstance).stop('fast');
  return workshopInstance;
}

/** Creates the server on the first free port, and returns this port. */
async function onFreePort(
  instances: LocalServers,
  id: InstanceId,
  first: number,
  specify: (port: number) => MysqlInstanceSpec | Promise<MysqlInstanceSpec>,
): Promise<number> {
  for (let port = first; ; port += 1) {
    try {
      await instances.create(id, await specify(port));
      return port;
    } catch (error) {
      const busy = error instanceof KlusterError && error.kind === 'port_busy';
      if (!busy || port >= first + portAttempts) throw error;
      await instances.remove(id);
    }
  }
}

/** What a manager sends to its own or another manager's metadata server; only managers can decrypt it. */
export const managersSeal = (secret: string): Pick<OperationHost, 'seal' | 'unseal'> => ({
  seal: (purpose, text) => seal(secret, purpose, text),
  unseal: (purpose, sealed) => unseal(secret, purpose, sealed),
});

export const monitorAccount = (machineSecret: { readonly present: string }): Credential => ({
  user: monitorUser,
  get password() {
    return metadataPassword(machineSecret.present, 'monitor');
  },
});

async function started(
  instances: LocalServers,
  options: MetadataServerOptions,
): Promise<MetadataCredentials> {
  const { home, config } = options;
  const known = await readMetadataCredentials(home);
  const created = instances.list().some((view) => view.instanceId === metadataInstance);
  if (known !== undefined && created) return startedAgain(instances, known, options);
  // A new server would make an installation without clusters.
  if (known !== undefined && known.nodes.length > 1) {
    throw new KlusterError(
      'configuration',
      `${home.metadataCredentialsFile} names several metadata servers, but the record of their primary is missing in ${home.metadataDirectory}: restore it from a copy of the home`,
    );
  }
  const user = managementUser;
  const password = known?.password ?? generatePassword();
  const first = known?.nodes[0]?.port ?? config.metadataPort ?? defaultPorts.metadata;
  const at = (port: number): MetadataCredentials => ({
    nodes: [{ hostaddr: config.hostaddr, port }],
    user,
    password,
  });
  const chosen = await onFreePort(instances, metadataInstance, first, async (port) => {
    // Written before the server is created: after a crash in between, the password would be lost.
    await writeMetadataCredentials(home, at(port));
    return specification(options, port, { user, password });
  });
  return at(chosen);
}

/**
 * Starts the server at its last port. If another program uses this port now, it takes the port that `kluster
 * up` has chosen, or the next free one.
 * @throws KlusterError configuration when the address of this machine was changed
 */
async function startedAgain(
  instances: LocalServers,
  known: MetadataCredentials,
  { home, config, logger }: MetadataServerOptions,
): Promise<MetadataCredentials> {
  const before = instances.find(metadataInstance).view();
  if (before.hostaddr !== config.hostaddr) throw changedAddress(config.hostaddr, before.hostaddr);
  const first = before.port;
  const further = Array.from({ length: portAttempts }, (_, index) => first + 1 + index);
  // The manager opens its own port later, so this port still looks free.
  const candidates = [config.metadataPort ?? first, ...further].filter(
    (port) => port !== first && port !== config.port && port !== config.agentPort,
  );
  let view = await unlessTaken(() => instances.find(metadataInstance).start());
  for (const port of candidates) view ??= await unlessTaken(() => instances.startAt(metadataInstance, port));
  if (view === null) {
    throw new KlusterError('port_busy', `no port from ${String(first)} on is free for the metadata server`);
  }
  const { hostaddr, port } = view;
  const stored = await readHomeConfig(home);
  if (stored !== undefined && stored.metadataPort !== port)
    await writeHomeConfig(home, { ...stored, metadataPort: port });
  // The instance's own record is right: a manager may have died after it had moved the server and before it
  // wrote this file.
  if (known.nodes.some((node) => sameAddress(node, { hostaddr, port }))) return known;
  logger.warn(
    { hostaddr, port },
    'another program uses the port of the metadata server; the server has a new port',
  );
  const moved = { ...known, nodes: [{ hostaddr, port }] };
  await writeMetadataCredentials(home, moved);
  return moved;
}

async function unlessTaken(start: () => Promise<InstanceView>): Promise<InstanceView | null> {
  try {
    return await start();
  } catch (error) {
    if (error instanceof KlusterError && error.kind === 'port_busy') return null;
    throw error;
  }
}

function specification(
  { home, config, secret, machineSecret }: MetadataServerOptions,
  port: number,
  management: Credential,
): MysqlInstanceSpec {
  const directory = join(home.metadataDirectory, 'data');
  return {
    engine: 'mysql',
    hostaddr: config.hostaddr,
    port,
    groupReplicationPort: port,
    datadir: directory,
    logdir: directory,
    walLogDir: directory,
    serverId,
    profile: 'small',
    maxConnections: leastMetadataConnections,
    labels: { role: 'metadata' },
    sealedAccounts: seal(secret, 'agent-accounts', accountsText(management, machineSecret)),
  };
}
