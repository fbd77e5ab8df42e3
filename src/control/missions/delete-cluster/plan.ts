import Type from 'typebox';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { instancePlace, removalStep } from '../nodes/removal.ts';

/** Everything to remove, read once before the first change. */
export const deleteClusterPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  shards: Type.Array(
    Type.Object({ shardId: Type.Integer(), name: Type.String(), nodes: Type.Array(instancePlace) }),
  ),
  comps: Type.Array(instancePlace),
  /** Missing in jobs of earlier versions. */
  proxies: Type.Optional(Type.Array(instancePlace)),
});

export type DeleteClusterPrepared = Type.Static<typeof deleteClusterPrepared>;

/**
 * 1. Hide the cluster in consoles. This is the point of no return.
 * 2. Remove all compute nodes, proxies and storage nodes in parallel.
 * 3. Delete the cluster from the catalog.
 *
 * The job does not wait for unreachable machines: their instances are recorded and removed when the machine
 * is back.
 */
export function deleteClusterPlan(prepared: DeleteClusterPrepared): Group<Services> {
  const { clusterName } = prepared;
  return serial('delete_cluster', `delete cluster ${clusterName}`, [
    pointOfNoReturn,
    parallel('instances', 'remove the nodes', [
      parallel(
        'computers',
        'remove compute nodes and proxies',
        [...prepared.comps, ...(prepared.proxies ?? [])].map((place) =>
          removalStep(place, `cluster ${clusterName}`),
        ),
      ),
      ...prepared.shards.map((shard) =>
        parallel(
          shard.name,
          `remove the nodes of ${shard.name}`,
          shard.nodes.map((place) => removalStep(place, `cluster ${clusterName}`)),
        ),
      ),
    ]),
    forget(prepared),
  ]);
}

function forget({ clusterName }: DeleteClusterPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'forget',
    title: `remove ${clusterName} from the catalog`,
    deadlineMs: 60_000,
    async run({ services, signal }) {
      await services.catalog.clusters.removeByName(clusterName, signal);
      return null;
    },
  };
}
