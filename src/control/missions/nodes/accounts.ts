import type { Account, AccountPurpose } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId, type ClusterId } from '../../../base/core/ids.ts';
import { generatePassword } from '../../../base/core/trust/seal.ts';
import { clusterScope, type Credential } from '../../catalog/trust/credentials.ts';
import type { NodeAccess } from '../../catalog/node-access.ts';
import type { Services } from '../../jobs/services.ts';

/** Accounts that are created on every storage node of a cluster. */
const storagePurposes = [
  'management',
  'replication',
  'compute',
  'monitor',
] as const satisfies AccountPurpose[];

/** The superuser of the compute nodes and the role for applications. */
const computePurposes = ['compute_superuser', 'application'] as const;

type ClusterPurpose = (typeof storagePurposes)[number] | (typeof computePurposes)[number];
export type ClusterAccounts = Readonly<Record<ClusterPurpose, Credential>>;

/** New accounts for a cluster, each with its own password. `application` comes from the request. */
export function newClusterAccounts(application: {
  readonly user: string;
  readonly password: string | undefined;
}): ClusterAccounts {
  const account = (user: string, password = generatePassword()): Credential => ({ user, password });
  return {
    management: account('kluster_management'),
    replication: account('kluster_replication'),
    compute: account('kluster_compute'),
    monitor: account('kluster_monitor'),
    compute_superuser: account('kluster_management'),
    application: account(application.user, application.password),
  };
}

/** With it proxies ask the servers of their shard for their roles. */
export const newProxyAccount = (): Credential => ({ user: 'kluster_proxy', password: generatePassword() });

/** The accounts of a cluster, as stored by its registration. */
export async function readClusterAccounts(
  services: Services,
  cluster: ClusterId,
  signal: AbortSignal,
): Promise<ClusterAccounts> {
  const stored = await services.catalog.credentials.read(clusterScope(cluster), signal);
  const account = (purpose: ClusterPurpose): Credential => {
    const found = stored.get(purpose);
    if (found !== undefined) return found;
    throw new KlusterError('metadata', `cluster ${String(cluster)} has no ${purpose} account in the catalog`);
  };
  return {
    management: account('management'),
    replication: account('replication'),
    compute: account('compute'),
    monitor: account('monitor'),
    compute_superuser: account('compute_superuser'),
    application: account('application'),
  };
}

/** The accounts in the format that agents need to create them on a storage node. */
export async function storageAccounts(
  services: Services,
  cluster: ClusterId,
  signal: AbortSignal,
): Promise<readonly Account[]> {
  if (cluster === metadataClusterId) {
    const access = await metadataAccess(services, signal);
    return metadataPurposes.map((purpose) => ({ purpose, ...access.account(purpose) }));
  }
  const accounts = await readClusterAccounts(services, cluster, signal);
  return storagePurposes.map((purpose) => ({ purpose, ...accounts[purpose] }));
}

/** Accounts of compute nodes are not listed: they are part of the metadata server's data and come with it. */
const metadataPurposes = ['management', 'replication', 'monitor'] as const satisfies AccountPurpose[];

async function metadataAccess({ catalog }: Services, signal: AbortSignal): Promise<NodeAccess> {
  return (await catalog.shardRecords.get(metadataShardId, signal)).access;
}
