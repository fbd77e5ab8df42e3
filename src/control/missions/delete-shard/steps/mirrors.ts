import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import type { RetryPolicy, Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import {
  beginMirroring,
  endMirroring,
  fillMirrors,
  recordMirroring,
} from '../../clusters/mirrored-tables.ts';
import { setMirrorsOnly } from '../../clusters/mirror-steps.ts';
import type { DeleteShardPrepared } from '../prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

/** Many attempts, because after an undo it takes a moment until the health loop has opened the shard. */
const retry: RetryPolicy = { attempts: 10, firstDelayMs: 300, maximumDelayMs: 10_000, isPassing: () => true };

/**
 * From now on compute nodes neither create tables on the shard nor read from it. They still write mirrored
 * tables there.
 */
export function keepMirrorsOnly(prepared: DeleteShardPrepared): Step<Services> {
  const cluster = clusterId(prepared.clusterId);
  const shard = shardId(prepared.shardId);
  return {
    kind: 'step',
    key: 'retire',
    title: `prevent new tables on ${prepared.shardName}`,
    deadlineMs: 60_000,
    async run(context) {
      await recordMirroring(context, cluster, shard);
      await setMirrorsOnly(context, cluster, [shard], true);
      return null;
    },
    async undo(context) {
      // Compute nodes would read the stale copies of the shard.
      const refill = context.undoOf('delete_shard/mirrors/unmirror');
      if (refill === 'undo_failed')
        throw new KlusterError(
          'mirrors_incomplete',
          `${prepared.shardName} stays out of use, because it has not got the mirrored tables again`,
        );
      if (refill === 'undone' || prepared.wasMirrorsOnly !== true)
        await setMirrorsOnly(context, cluster, [shard], false);
    },
  };
}

/** Must run before the shard is closed: otherwise writes to mirrored tables would fail on all shards. */
export function dropMirrors(prepared: DeleteShardPrepared): Step<Services> {
  const cluster = clusterId(prepared.clusterId);
  const shard = shardId(prepared.shardId);
  return {
    kind: 'step',
    key: 'unmirror',
    title: `stop writing mirrored tables to ${prepared.shardName}`,
    deadlineMs: stalledMs,
    retry,
    async run(context) {
      await endMirroring(context, cluster, shard);
      return null;
    },
    async undo(context) {
      await beginMirroring(context, cluster, [shard]);
      await fillMirrors(context, cluster, [shard]);
    },
  };
}
