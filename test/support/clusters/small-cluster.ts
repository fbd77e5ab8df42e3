import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import type { Agent } from '../../../src/agent/agent.ts';
import { Catalog } from '../../../src/control/catalog/catalog.ts';
import { AgentClients } from '../../../src/base/client/agent-clients.ts';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import type { Account, InstanceView } from '../../../src/base/core/agent-protocol.ts';
import { instanceId, type ClusterId, type MachineId } from '../../../src/base/core/ids.ts';
import type { MachineType } from '../../../src/base/core/model.ts';
import type { MysqlInstanceSpec } from '../../../src/base/engines/mysql/spec.ts';
import type { PostgresInstanceSpec } from '../../../src/base/engines/postgres/spec.ts';
import { allLeftovers } from '../../../src/control/jobs/leftovers.ts';
import type { Services } from '../../../src/control/jobs/services.ts';
import { clusterScope, type Credential } from '../../../src/control/catalog/trust/credentials.ts';
import { startAgent } from '../../../src/main/agent.ts';
import { missions } from '../../../src/main/job-types.ts';
import { startMetadataServer } from '../metadata-server.ts';
import { scratchDirectory } from '../scratch.ts';

const secret = 'the secret of a test installation';
export const management: Credential = { user: 'kluster_management', password: 'Management-1-test' };
const monitor: Credential = { user: 'kluster_monitor', password: 'Monitor-1-test' };

const instanceIds = { storage: instanceId('shop-storage'), compute: instanceId('shop-compute') };

/** A cluster of one storage node and one compute node. They are real processes, registered without jobs. */
export interface SmallCluster {
  readonly services: Services;
  readonly hostaddr: string;
  readonly metadata: { readonly hostaddr: string; readonly port: number };
  readonly clusterId: ClusterId;
  readonly clusterName: string;
  readonly storage: InstanceView;
  readonly compute: InstanceView;
  /** Ends the agent; the engines continue until `stop`. */
  silenceAgent(): Promise<void>;
  stop(): Promise<void>;
}

export interface SmallClusterPlace {
  readonly hostaddr: string;
  readonly agentPort: number;
  readonly storagePort: number;
  readonly computePort: number;
}

interface Registration {
  readonly services: Services;
  readonly place: SmallClusterPlace;
  readonly instances: { readonly storage: InstanceView; readonly compute: InstanceView };
}

async function registerMachines(services: Services, place: SmallClusterPlace, directory: string) {
  const { catalog } = services;
  const insert = (machineType: MachineType, first: number): Promise<MachineId> =>
    catalog.database.write((sql) =>
      catalog.machines.insert(sql, {
        hostaddr: place.hostaddr,
        machineType,
        agentPort: place.agentPort,
        rackId: '0',
        portRange: { first, last: first + 50 },
        datadir: [directory],
        logdir: [directory],
        walLogDir: [directory],
        compDatadir: [directory],
        totalMemoryMb: 4096,
        totalCpuCores: 2,
      }),
    );
  return {
    storage: await insert('storage', place.storagePort),
    computer: await insert('computer', place.computePort),
  };
}

async function registerCluster(
  { services, place, instances }: Registration,
  machines: { readonly storage: MachineId; readonly computer: MachineId },
): Promise<{ readonly clusterId: ClusterId; readonly clusterName: string }> {
  const { catalog } = services;
  const clusterName = 'cluster_1659333382_000001';
  const clusterId = await catalog.clusters.insert({ name: clusterName, nickName: 'shop', haMode: 'no_rep' });
  await catalog.credentials.putMissing(clusterScope(clusterId), {
    management,
    monitor,
    compute_superuser: management,
  });
  await catalog.database.write(async (sql) => {
    const shardId = await catalog.shards.insert(sql, { clusterId, name: 'shard_1', fullsyncLevel: 0 });
    await catalog.storageNodes.insert(sql, {
      clusterId,
      shardId,
      machineId: machines.storage,
      instanceId: instances.storage.instanceId,
      hostaddr: place.hostaddr,
      port: place.storagePort,
      memberState: 'source',
      status: 'active',
      memoryMb: 256,
      monitor,
    });
    await catalog.computeNodes.insert(sql, {
      clusterId,
      machineId: machines.computer,
      instanceId: instances.compute.instanceId,
      hostaddr: place.hostaddr,
      port: place.computePort,
      status: 'active',
      memoryMb: 256,
      application: { user: 'abc', password: 'abc' },
    });
  });
  return { clusterId, clusterName };
}

async function makeInstances(services: Services, place: SmallClusterPlace, directory: string) {
  const { hostaddr } = place;
  const agent = services.agents.of({ hostaddr, agentPort: place.agentPort });
  const account = (purpose: Account['purpose'], credential: Credential): Account => ({
    purpose,
    ...credential,
  });
  const sealed = (accounts: readonly Account[]): string =>
    agent.seal('agent-accounts', JSON.stringify(accounts));
  const common = { hostaddr, datadir: directory, profile: 'small', labels: {} } as const;
  const storageSpec: MysqlInstanceSpec = {
    ...common,
    engine: 'mysql',
    port: place.storagePort,
    groupReplicationPort: place.storagePort + 2,
    // Allows a test to create a group with one member.
    groupName: 'aaaaaaaa-0000-4000-8000-000000000001',
    logdir: directory,
    walLogDir: directory,
    serverId: 1,
    sealedAccounts: sealed([account('management', management), account('monitor', monitor)]),
  };
  const storage = agent.create(instanceIds.storage, storageSpec);
  const computeSpec: PostgresInstanceSpec = {
    ...common,
    engine: 'postgres',
    port: place.computePort,
    sealedAccounts: sealed([account('management', management)]),
  };
  const compute = agent.create(instanceIds.compute, computeSpec);
  return { storage: await storage, compute: await compute };
}

type Cleanup = () => Promise<unknown>;

async function cleanUp(cleanups: readonly Cleanup[]): Promise<void> {
  for (const cleanup of cleanups.toReversed()) await cleanup();
}

const notHere = (): Promise<never> => Promise.reject(new Error('no backups are made here'));
const noOperations = {
  beginOperation: notHere,
  operation: notHere,
  removeOperation: notHere,
  seal: () => '',
  unseal: () => '',
};

async function build(place: SmallClusterPlace, cleanups: Cleanup[]): Promise<SmallCluster> {
  const { hostaddr } = place;
  const [stateDirectory, directory] = [await scratchDirectory(), await scratchDirectory()];
  const secretFile = join(stateDirectory, 'secret');
  await writeFile(secretFile, secret, { mode: 0o600 });
  const server = await startMetadataServer();
  cleanups.push(() => server.stop());
  const database = await server.database();
  const startThisAgent = (): Promise<Agent> =>
    startAgent({ hostaddr, port: place.agentPort, stateDirectory, secretFile });
  let agent: Agent | undefined = await startThisAgent();
  const silenceAgent = async (): Promise<void> => {
    await agent?.close();
    agent = undefined;
  };
  cleanups.push(silenceAgent);
  const services: Services = {
    catalog: new Catalog(database, 'the key of a test catalog'),
    agents: new AgentClients({ secret, epoch: () => Number(database.epoch) }),
    logger: pino({ level: 'silent' }),
    installationSecret: secret,
    machineSecret: { present: secret, id: '', choose: notHere, adopt: notHere },
    readableTokens: [],
    liveness: {
      isOnline: () => agent !== undefined,
      isSilent: () => agent === undefined,
      instance: () => null,
    },
    shards: { alone: (_, work) => work(), lastDiagnosis: () => null },
    metadata: {
      hostaddr: '127.0.0.1',
      operations: noOperations,
      instanceId: instanceId('metadata'),
      accounts: { management: monitor, monitor },
      workshop: () => Promise.resolve(instanceId('metadata')),
      instanceRecord: () => Promise.resolve(null),
      letGo: () => Promise.resolve(),
      server: () => Promise.reject(new KlusterError('metadata', 'no manager runs this server')),
      changeVersion: notHere,
      renewCertificate: () => Promise.resolve(),
    },
    certificates: {
      prepare: () => Promise.resolve(),
      problems: [],
      authority: { id: '', trusted: '', replace: notHere, restore: notHere, endFormer: notHere },
      renewAll: notHere,
    },
    targetsFile: join(directory, 'targets.json'),
    apiScheme: 'http',
    answerPeer: notHere,
    leftovers: allLeftovers(missions),
    jobs: {
      submit: notHere,
      preview: notHere,
      get: notHere,
      waitForChild: notHere,
      waitFor: notHere,
      cancel: notHere,
    },
    managers: {
      self: { hostaddr, port: 1 },
      members: () => Promise.resolve([{ hostaddr, port: 1, channelPort: 0, consensusPort: 0 }]),
      apis: notHere,
      candidate: notHere,
      isReady: notHere,
      add: notHere,
      remove: notHere,
      handOver: notHere,
      relieve: notHere,
      endInvitations: notHere,
      authority: { identities: notHere, finish: notHere, prepare: notHere, keep: notHere, adopt: notHere },
    },
  };
  const metadata = { hostaddr: server.hostaddr, port: server.port };
  const { catalog } = services;
  await database.write(async (sql) => {
    await catalog.metadataNodes.put(sql, metadata, monitor);
    await catalog.metadataNodes.setPrimary(sql, metadata);
  });
  const machines = await registerMachines(services, place, directory);
  cleanups.push(async () => {
    agent ??= await startThisAgent();
    const client = services.agents.of({ hostaddr, agentPort: place.agentPort });
    await Promise.all(Object.values(instanceIds).map((id) => client.remove(id)));
  });
  const instances = await makeInstances(services, place, directory);
  const cluster = await registerCluster({ services, place, instances }, machines);
  return {
    services,
    hostaddr,
    metadata,
    ...cluster,
    ...instances,
    silenceAgent,
    stop: () => cleanUp(cleanups),
  };
}

/** The caller must stop it. */
export async function startSmallCluster(place: SmallClusterPlace): Promise<SmallCluster> {
  const cleanups: Cleanup[] = [];
  try {
    return await build(place, cleanups);
  } catch (error) {
    await cleanUp(cleanups);
    throw error;
  }
}
