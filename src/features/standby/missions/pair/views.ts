import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { colonAddress, isInUse, type HostPort } from '../../../../base/core/model.ts';
import type { ClusterView, Side, SideView } from '../../../../base/core/pairs/side.ts';
import type { Scope } from './sides.ts';
import { definitionStates } from '../../../../control/catalog/logs/definition-states.ts';

const addressOf = ({ hostaddr, port }: HostPort): HostPort => ({ hostaddr, port });

/** @throws KlusterError cluster_not_found */
export async function clusterView({ services, signal }: Scope, id: ClusterId): Promise<ClusterView> {
  const { catalog, managers, certificates, liveness } = services;
  const apis = await managers.apis();
  return catalog.database.read(async (sql) => {
    const cluster = await catalog.clusters.find(sql, id);
    if (cluster === undefined)
      throw new KlusterError('cluster_not_found', `there is no cluster ${String(id)}`);
    const nodes = (await catalog.storageNodes.list(sql, { clusterId: id })).filter(isInUse);
    const comps = await catalog.computeNodes.list(sql, { clusterId: id });
    const minors = (await definitionStates(sql, id)).map(({ version }) => Number(version.split('.')[1]));
    return {
      cluster: id,
      clusterName: cluster.name,
      nickName: cluster.nickName,
      haMode: cluster.haMode,
      metaDb: (await catalog.metadataNodes.list(sql)).map(colonAddress).join(','),
      managers: [...apis],
      authority: certificates.authority.trusted,
      postgres: [...new Set(comps.flatMap((comp) => liveness.instance(comp)?.engineVersion ?? []))],
      ...(minors.length > 0 && { extensionMinor: Math.min(...minors) }),
      shards: (await catalog.shards.list(sql, id)).map((shard) => {
        const own = nodes.filter(({ shardId }) => shardId === shard.id);
        const primary = own.find(({ memberState }) => memberState === 'source');
        const instance = primary && liveness.instance(primary);
        return {
          id: shard.id,
          name: shard.name,
          primary: primary === undefined ? null : addressOf(primary),
          nodes: own.map(addressOf),
          version: instance?.engineVersion ?? null,
          ...(instance?.architecture !== undefined && { architecture: instance.architecture }),
        };
      }),
    };
  }, signal);
}

export async function sideView(scope: Scope, side: Side): Promise<SideView> {
  const { role, term, state, isStopped, delaySeconds, lagLimitSeconds, following, shards } = side;
  return {
    ...(await clusterView(scope, side.cluster)),
    role,
    term,
    state,
    isStopped,
    delaySeconds,
    lagLimitSeconds,
    following,
    shardPairs: [...shards],
  };
}
