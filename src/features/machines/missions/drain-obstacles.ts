import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import { colonAddress, isInUse } from '../../../base/core/model.ts';
import type { Context } from '../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../control/missions/nodes/shard-now.ts';
import { lackOfQuorum } from '../../../control/missions/restarts/quorum.ts';
import { managersNow } from '../../../control/queries/managers-now.ts';
import { metadataNow } from '../../../control/queries/metadata-now.ts';
import { clusterName, shardName, type Fleet } from '../queries/fleet.ts';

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
  const drained = fleet.machines.filter(({ absence }) => absence?.reason === 'drained');
  const stays = (one: { readonly hostaddr: string }): boolean =>
    !isThere(one) && !drained.some(({ hostaddr }) => hostaddr === one.hostaddr);

  const shards = new Map<number, string>();
  const affected = fleet.shards.filter(({ nodes }) => nodes.some((node) => isThere(node) && isInUse(node)));
  await eachAtOnce(affected, shardsAtOnce, async (one) => {
    const now = await readShard(services, one.shard.id, signal);
    const staying = now.nodes.filter((node) => !isThere(node));
    const lack = await lackOfQuorum(now, staying, signal);
    if (lack !== null) shards.set(one.shard.id, `${shardName(one)} would stop: ${lack}`);
  });

  const unserved = fleet.trees.filter(
    ({ comps }) =>
      comps.some((comp) => isThere(comp) && isInUse(comp)) &&
      !comps.some(
        (comp) => stays(comp) && comp.status === 'active' && !services.liveness.isSilent(comp.hostaddr),
      ),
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
      ...unserved.map(({ cluster }) => `${clusterName(cluster)} would have no compute node`),
    ],
    hasOtherLeader: hasMajority,
    shards: new Set(shards.keys()),
  };
}
