import { metadataPurpose } from '../../../../control/catalog/compute-access.ts';
import { commitLogTable, definitionLogTable } from '../../../../control/catalog/logs/cluster-logs.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { AgentPlace } from '../../../../base/core/model.ts';
import { clusterScope, type Credential } from '../../../../control/catalog/trust/credentials.ts';
import { requestSignature } from '../../../../base/core/trust/seal.ts';
import type { FollowerSecrets, FollowRequest } from '../../core/follow/protocol.ts';
import { pairLogin } from '../../../../base/core/pairs/pair-account.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { peerAccessOf, type Scope } from '../pair/sides.ts';

/** What the follower of a standby needs now. When it changes, another operation takes over. */
export interface WantedFollower {
  readonly request: Pick<FollowRequest, 'cluster' | 'shards' | 'metadata'>;
  readonly secrets: FollowerSecrets;
  readonly digest: string;
  /** Where it may run. Those with a primary come first, because it writes there. */
  readonly machines: readonly AgentPlace[];
}

function loginOf(accounts: ReadonlyMap<string, Credential>, purpose: string): FollowerSecrets['shards'] {
  const account = accounts.get(purpose);
  if (account === undefined)
    throw new KlusterError('metadata', `the standby has no ${purpose} account in the catalog`);
  return { user: account.user, password: account.password };
}

/** Null while all shards are being copied. */
export async function wantedFollower(scope: Scope, side: Side): Promise<WantedFollower | null> {
  const { catalog, installationSecret } = scope.services;
  const pairs = side.shards.filter(({ state }) => state === 'following');
  if (pairs.length === 0) return null;
  const { cluster, nodes, accounts, metadata } = await catalog.database.read(
    async (sql) => ({
      cluster: await catalog.clusters.find(sql, side.cluster),
      nodes: await catalog.storageNodes.list(sql, { clusterId: side.cluster }),
      accounts: await catalog.credentials.list(sql, clusterScope(side.cluster)),
      metadata: await catalog.metadataNodes.primary(sql),
    }),
    scope.signal,
  );
  if (cluster === undefined || metadata === undefined)
    throw new KlusterError('metadata', 'the catalog lacks the standby, or the primary of the metadata');
  const primaries = nodes.filter(({ memberState }) => memberState === 'source');
  const shards = pairs.map(({ own, peer, start }) => {
    const primary = primaries.find(({ shardId }) => shardId === own);
    if (primary === undefined) throw new KlusterError('engine_sql', `shard ${String(own)} has no primary`);
    return { source: peer, target: own, hostaddr: primary.hostaddr, port: primary.port, start };
  });
  const peer = await peerAccessOf(scope, side);
  const secrets = {
    shards: loginOf(accounts, 'management'),
    metadata: loginOf(accounts, metadataPurpose),
    source: pairLogin(peer.secret),
    peer,
  };
  const request = {
    cluster: side.cluster,
    shards,
    metadata: {
      hostaddr: metadata.hostaddr,
      port: metadata.port,
      database: catalog.database.name,
      commitLog: commitLogTable(cluster.name),
      definitionLog: definitionLogTable(cluster.name),
    },
  };
  const machines = new Map(
    [...primaries, ...nodes].map(({ hostaddr, agentPort }) => [hostaddr, { hostaddr, agentPort }]),
  );
  const digest = requestSignature(installationSecret, JSON.stringify([request, secrets])).slice(0, 16);
  return { request, secrets, digest, machines: [...machines.values()] };
}
