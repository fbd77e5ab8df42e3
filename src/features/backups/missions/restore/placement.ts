import Type from 'typebox';
import type { BackupImage } from '../../../../base/core/backups/description.ts';
import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { restoreViolation } from './choose-backup.ts';
import { stepPaths, type RestoredShard, type RestorePrepared } from './prepared.ts';

/**
 * Only the metadata of the restored time tell which shards the cluster had then, and they are read after the job is
 * planned. So the plan has steps for each shard that may get data, and some of these steps may have nothing to do.
 */

/** Part of the output of the step `cut`: the ids of the shards of that time. Absent in jobs of earlier versions. */
export const UsedShards = Type.Object({ used: Type.Optional(Type.Array(Type.Integer())) });

export interface Placement {
  /** The target shards that get data, each with its image. */
  readonly shards: readonly RestoredShard[];
  /** The other shards of the target. */
  readonly spare: readonly number[];
}

/** The images of all shards that the cluster may have had at the restored time. */
export const candidatesOf = ({ images, shards }: RestorePrepared): readonly BackupImage[] =>
  images ?? shards.map(({ image }) => image);

/** @throws KlusterError invalid_parameters */
export function requireShardCount(
  { source, target }: Pick<RestorePrepared, 'source' | 'target'>,
  { needed, found }: { readonly needed: number; readonly found: number },
): void {
  if (found >= needed) return;
  const rule = `must have at least ${String(needed)} shards, as ${source.name} had`;
  throw violationsError([restoreViolation('dst_cluster_id', target.id, rule)]);
}

/**
 * Assigns the shards in the order of their numbers. Additional shards of the target stay empty.
 * @throws KlusterError invalid_parameters
 */
export function place(prepared: RestorePrepared, used: readonly number[] | undefined): Placement {
  if (used === undefined) return prepared;
  const images = candidatesOf(prepared).filter(({ shardId }) => used.includes(shardId));
  requireShardCount(prepared, { needed: images.length, found: prepared.shards.length });
  const shards = prepared.shards.flatMap((shard, index) => {
    const image = images[index];
    return image === undefined ? [] : [{ ...shard, image }];
  });
  const spare = [...prepared.shards.slice(shards.length).map(({ id }) => id), ...prepared.spare];
  if (spare.length === 0 || prepared.comps.length > 0) return { shards, spare };
  const rule = `must have a compute node, or no more than ${String(shards.length)} shards`;
  throw violationsError([restoreViolation('dst_cluster_id', prepared.target.id, rule)]);
}

export const placementOf = (context: Pick<Context, 'outputOf'>, prepared: RestorePrepared): Placement =>
  place(prepared, context.outputOf(stepPaths.cut, UsedShards).used);

/** The same step, but it does nothing if the condition is false. */
export function onlyIf(isNeeded: (context: Context) => boolean, step: Step<Services>): Step<Services> {
  return {
    ...step,
    run: (context) => (isNeeded(context) ? step.run(context) : Promise.resolve(null)),
    ...(step.undo !== undefined && {
      async undo(context, output) {
        if (isNeeded(context)) await step.undo?.(context, output);
      },
    }),
  };
}
