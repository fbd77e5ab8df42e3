import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import { colonAddress, shouldRun } from '../../../base/core/model.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { isAway } from '../../../control/jobs/services.ts';
import { drainedAmong } from '../../../control/missions/machine/catalog.ts';
import { unfinishedRequests } from '../../../control/catalog/jobs.ts';
import { promisedNodes } from '../../../control/missions/placing/promised-nodes.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { lackOfQuorum } from '../../../control/missions/restarts/quorum.ts';
import { managersNow } from '../../../control/queries/managers-now.ts';
import { metadataNow } from '../../../control/queries/metadata-now.ts';
import { allOf, serversOn, clusterName, shardName, type Fleet, type Server } from '../queries/fleet.ts';

const shardsAtOnce = 16;

export interface Obstacles {
  /** What would stop without the machine, in words. */
  readonly outages: readonly string[];
  /** Whether a manager on another machine could lead. */
  readonly hasOtherLeader: boolean;
  /** The ids of the shards among the outages. */
  readonly shards: ReadonlySet<number>;
}

/** Asks the servers and managers that would stay. Those of drained machines do not count, because they may go down at any time. */
export async function drainObstacles(context: Context, fleet: Fleet, address: string): Promise<Obstacles> {
  const { services, signal } = context;
  const isThere = ({ hostaddr }: { readonly hostaddr: string }): boolean => hostaddr === address;
  const drained = drainedAmong(fleet.machines);
  const stays = (one: { readonly hostaddr: string }): boolean => !isThere(one) && !drained.has(one.hostaddr);

  const shards = new Map<number, string>();
  const affected = fleet.shards.filter(({ nodes }) => nodes.some((node) => isThere(node) && shouldRun(node)));
  await eachAtOnce(affected, shardsAtOnce, async (one) => {
    const now = await readShard(services, one.shard.id, signal);
    const staying = now.nodes.filter(stays);
    const lack = await lackOfQuorum(now, staying, signal);
    if (lack !== null) shards.set(one.shard.id, `${shardName(one)} would stop: ${lack}`);
  });

  const serves = (server: Server): boolean =>
    stays(server) && server.status === 'active' && !isAway(services.liveness, server);
  const unserved = fleet.trees.flatMap(({ cluster, comps, proxies }) =>
    [['compute node', comps] as const, ...Map.groupBy(proxies, ({ kind }) => kind)]
      .filter(([, all]) => all.some((one) => isThere(one) && shouldRun(one)) && !all.some(serves))
      .map(([kind]) => `${clusterName(cluster)} would have no ${kind}`),
  );

  const managers = await managersNow(services);
  const ready = managers.filter((one) => stays(one) && one.status === 'online').length;
  const hasMajority = !managers.some(isThere) || ready > managers.length / 2;
  const { nodes: metadata } = await metadataNow(services, signal);
  return {
    outages: [
      ...(hasMajority
        ? []
        : [
            `the managers would stop: ${String(ready)} of ${String(managers.length)} would be left, which is no majority`,
          ]),
      ...(metadata.length === 1 ? metadata.filter(isThere) : []).map(
        (server) => `the only metadata server ${colonAddress(server)} would stop`,
      ),
      ...affected.flatMap(({ shard }) => shards.get(shard.id) ?? []),
      ...unserved,
    ],
    hasOtherLeader: hasMajority,
    shards: new Set(shards.keys()),
  };
}

/**
 * Jobs that would put a server into service on the drained machine, or for whose copy the drain would wait with its compute nodes
 * stopped.
 */
export async function unfinishedWork(
  { services: { catalog }, signal }: Context,
  fleet: Fleet,
  address: string,
): Promise<readonly string[]> {
  const { promised, copies } = await catalog.database.read(
    async (sql) => ({
      promised: await promisedNodes(catalog, sql),
      copies: [
        ...(await unfinishedRequests(sql, 'add_nodes')),
        ...(await unfinishedRequests(sql, 'rebuild_node')),
      ],
    }),
    signal,
  );
  const servers = serversOn(fleet, address);
  const concerns = ({ cluster_id: cluster, shard_id: shard }: JsonObject): boolean =>
    servers.storage.some(
      (node) => Number(cluster) === node.clusterId && Number(shard ?? node.shardId) === node.shardId,
    );
  return [
    ...(promised.some(({ hostaddr }) => hostaddr === address)
      ? [`a running job creates nodes on ${address}`]
      : []),
    ...allOf(servers)
      .filter(({ status }) => status === 'creating')
      .map((one) => `${colonAddress(one)} is being made`),
    ...copies
      .filter(({ paras }) => concerns(paras))
      .map(({ id }) => `job ${String(id)} copies a node of one of its shards`),
  ];
}
