import { type ClusterId, type ShardId } from '../../base/core/ids.ts';
import type { PastMove } from '../catalog/moves/move-plan.ts';
import type { StepContext } from './plan.ts';

/** The data of another cluster, as a restored cluster or a promoted standby has them. */
export interface InheritedData {
  /** `formerId` is the id that the jobs of the other cluster have known. */
  readonly shards: readonly { readonly id: ShardId; readonly formerId: number }[];
  /** The moves that had not ended. Only the metadata tell which shard has their tables. */
  readonly moves: readonly PastMove[];
  /** The ended moves whose old tables were still to be dropped. */
  readonly drops: readonly number[];
}

/**
 * What the jobs of one type leave in a cluster that gets their data, but not the jobs themselves. Restore and promotion call
 * the same functions. Each can be repeated, and does nothing if there was no such job.
 */
export interface Leftovers<Services> {
  /** Called before applications can use the cluster. */
  onShards?(scope: Pick<StepContext<Services>, 'services' | 'signal'>, data: InheritedData): Promise<void>;
  /** Called when the compute nodes accept DDL. */
  inDatabases?(context: StepContext<Services>, cluster: ClusterId): Promise<void>;
  /**
   * Ends work that outlasts its job, because the cluster becomes a standby.
   * @returns whether there was some
   */
  stopWriting?(context: StepContext<Services>, cluster: ClusterId): Promise<boolean>;
}

/** Those of all job types, in the order of their list. Job types can share theirs. */
export function allLeftovers<Services>(
  missions: readonly { readonly leftovers?: Leftovers<Services> }[],
): Required<Leftovers<Services>> {
  const all = new Set(missions.flatMap(({ leftovers }) => leftovers ?? []));
  return {
    async onShards(scope, data) {
      for (const leftovers of all) await leftovers.onShards?.(scope, data);
    },
    async inDatabases(context, cluster) {
      for (const leftovers of all) await leftovers.inDatabases?.(context, cluster);
    },
    async stopWriting(context, cluster) {
      let hasStopped = false;
      for (const leftovers of all)
        if ((await leftovers.stopWriting?.(context, cluster)) === true) hasStopped = true;
      return hasStopped;
    },
  };
}
