import type { Account } from '../../../base/core/agent-protocol.ts';
import type { MysqlInstanceSpec } from '../../../base/engines/mysql/spec.ts';
import type { PostgresInstanceSpec } from '../../../base/engines/postgres/spec.ts';
import type { JobId } from '../../../base/core/ids.ts';
import { machineKey } from '../../../base/core/trust/machine-keys.ts';
import { seal } from '../../../base/core/trust/seal.ts';
import type { Services } from '../../jobs/services.ts';
import type { NodeSizing } from '../placing/sizing.ts';
import type { Credential } from '../../catalog/trust/credentials.ts';

/** Port for group replication, relative to the storage node's port (the API's port scheme). */
export const groupPortOffset = 2;

export interface StorageSpecInput {
  readonly place: {
    readonly hostaddr: string;
    readonly datadir: string;
    readonly logdir: string;
    readonly walLogDir: string;
    readonly version?: string;
  };
  readonly sizing: NodeSizing;
  readonly serverId: number;
  /** Absent unless ha_mode is mgr. */
  readonly groupName: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly accounts: readonly Account[];
}

/**
 * The server_id must be unique within a shard. It is computed from the job and the node's number in its
 * shard, so two jobs never use the same id (32 bits; shards have at most 256 nodes).
 */
export function serverIdOf(job: JobId, nodeInShard: number): number {
  return ((job * 256 + nodeInShard) % 0xff_ff_ff_fe) + 1;
}

/** Only the agent of this machine can read them. */
export const sealedAccounts = (
  { machineSecret }: Services,
  { hostaddr }: { readonly hostaddr: string },
  accounts: readonly Account[],
): string => seal(machineKey(machineSecret.present, hostaddr), 'agent-accounts', JSON.stringify(accounts));

export function storageSpec(services: Services, input: StorageSpecInput, port: number): MysqlInstanceSpec {
  const { place, sizing } = input;
  const { bufferPoolMb, redoMb, maxConnections, cpuLimit } = sizing.storage;
  return {
    engine: 'mysql',
    hostaddr: place.hostaddr,
    port,
    groupReplicationPort: port + groupPortOffset,
    datadir: place.datadir,
    logdir: place.logdir,
    walLogDir: place.walLogDir,
    ...(place.version === undefined ? {} : { version: place.version }),
    serverId: input.serverId,
    profile: sizing.profile,
    ...(bufferPoolMb === undefined ? {} : { bufferPoolMb }),
    ...(redoMb === undefined ? {} : { redoMb }),
    ...(maxConnections === undefined ? {} : { maxConnections }),
    ...(input.groupName === undefined ? {} : { groupName: input.groupName }),
    labels: input.labels,
    ...(cpuLimit === undefined ? {} : { cpuLimit }),
    sealedAccounts: sealedAccounts(services, place, input.accounts),
  };
}

export interface ComputeSpecInput {
  readonly place: { readonly hostaddr: string; readonly datadir: string };
  readonly sizing: NodeSizing;
  readonly labels: Readonly<Record<string, string>>;
  readonly superuser: Credential;
}

export function computeSpec(services: Services, input: ComputeSpecInput, port: number): PostgresInstanceSpec {
  const { place, sizing, superuser } = input;
  const { sharedBuffersMb, maxConnections, cpuLimit } = sizing.compute;
  return {
    engine: 'postgres',
    hostaddr: place.hostaddr,
    port,
    datadir: place.datadir,
    profile: sizing.profile,
    ...(maxConnections === undefined ? {} : { maxConnections }),
    ...(sharedBuffersMb === undefined ? {} : { sharedBuffersMb }),
    labels: input.labels,
    ...(cpuLimit === undefined ? {} : { cpuLimit }),
    sealedAccounts: sealedAccounts(services, place, [{ purpose: 'management', ...superuser }]),
  };
}
