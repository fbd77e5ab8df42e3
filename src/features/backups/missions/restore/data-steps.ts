import { runOperation } from '../../../../base/client/agent-operation.ts';
import type { BackupImage } from '../../../../base/core/backups/description.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../../base/core/ids.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { isLastingFault } from '../../../../base/engines/faults.ts';
import { serial, type Group, type RetryPolicy, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { sealedPlace } from '../backup/place.ts';
import { cloneDeadlineMs } from '../../../../control/missions/nodes/clone-node.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { Cut } from './past-of-cluster.ts';
import { onlyIf, placementOf } from './placement.ts';
import { keyOf, stepPaths, type RestoredShard, type RestorePrepared } from './prepared.ts';
import { copyToReplicas, resetShard, restartReplication, takeOut } from './reset-shard.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

const emptyDeadlineMs = 600_000;

/** Each attempt fetches all data again, so errors of the request or of the stored data end the job at once. */
export const restoreRetry: RetryPolicy = {
  attempts: 5,
  firstDelayMs: 2000,
  maximumDelayMs: 60_000,
  isPassing: (error) =>
    !isLastingFault(error) && !(error instanceof KlusterError && error.kind === 'invalid_parameters'),
};

/**
 * Suspends the health loop for the shards until they are active again. This is undone last, when the shards
 * are empty again.
 */
export function takeOutStep(prepared: RestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'take_out',
    title: 'take the shards out of service',
    deadlineMs: emptyDeadlineMs,
    retry: restartRetry,
    async run(context) {
      for (const { id } of placementOf(context, prepared).shards) await takeOut(context, shardId(id));
      return null;
    },
    async undo(context) {
      const { shards } = placementOf(context, prepared);
      await Promise.all(shards.map(({ id }) => resetShard(context, shardId(id))));
    },
  };
}

const operationKey = ({ jobId }: Context, shard: RestoredShard): string =>
  `restore-${String(jobId)}-shard${String(shard.id)}`;

/** Undefined if the shard gets no data. */
const imageFor = (
  context: Context,
  prepared: RestorePrepared,
  { id }: RestoredShard,
): BackupImage | undefined => placementOf(context, prepared).shards.find((shard) => shard.id === id)?.image;

/** Restores the image and the binary logs after it on the primary. */
export function fetchStep(prepared: RestorePrepared, shard: RestoredShard): Step<Services> {
  const { storage, until } = prepared;
  return {
    kind: 'step',
    key: `shard_${String(shard.id)}`,
    title: `fetch the data for ${shard.name}`,
    weight: 10,
    deadlineMs: stalledMs,
    retry: restoreRetry,
    async run(context) {
      const { services, signal } = context;
      const image = imageFor(context, prepared, shard);
      if (image === undefined) return null;
      const { primary } = await readShard(services, shardId(shard.id), signal);
      const order = { storage, folder: image.folder, keyOf: keyOf(prepared) };
      const host = services.agents.of(primary);
      const place = await sealedPlace(context, host, order);
      const end = context
        .outputOf(stepPaths.cut, Cut)
        .ends.find(({ shard: ended }) => ended === image.shardId);
      const before = end === undefined ? {} : { before: end.before };
      const request = { instanceId: primary.instanceId, place, image: image.image, until, ...before };
      const operation = {
        key: operationKey(context, shard),
        kind: 'restore-image',
        request,
        onProgress: context.work,
      };
      return runOperation(host, operation, signal);
    },
    async undo(context) {
      const { services, signal } = context;
      const { primary } = await readShard(services, shardId(shard.id), signal);
      await services.agents.of(primary).removeOperation(operationKey(context, shard), { signal });
    },
  };
}

/** Copies the data to the other nodes and makes the shard active as a shard of its own cluster. */
export function serveSteps(prepared: RestorePrepared, shard: RestoredShard): Group<Services> {
  const getsData = (context: Context): boolean => imageFor(context, prepared, shard) !== undefined;
  return serial(`shard_${String(shard.id)}`, `put ${shard.name} into service`, [
    onlyIf(getsData, copyStep(shard)),
    onlyIf(getsData, serveStep(shard)),
  ]);
}

function copyStep(shard: RestoredShard): Step<Services> {
  return {
    kind: 'step',
    key: 'copy',
    title: `copy the data to the other nodes of ${shard.name}`,
    weight: 5,
    deadlineMs: cloneDeadlineMs,
    retry: restartRetry,
    async run(context) {
      const replicas = await copyToReplicas(context, shardId(shard.id));
      return { copied: replicas.map(colonAddress) };
    },
  };
}

function serveStep(shard: RestoredShard): Step<Services> {
  return {
    kind: 'step',
    key: 'serve',
    title: `start replication of ${shard.name}`,
    deadlineMs: emptyDeadlineMs,
    retry: restartRetry,
    async run(context) {
      await restartReplication(context, shardId(shard.id));
      return null;
    },
  };
}
