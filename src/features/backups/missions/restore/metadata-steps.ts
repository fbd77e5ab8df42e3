import type { Static } from 'typebox';
import Value from 'typebox/value';
import { adoptDefinitions } from '../../catalog/adopt-definitions.ts';
import { imageAfter } from '../../core/backup-for-time.ts';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import type { BackupImage } from '../../../../base/core/backups/description.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { clusterId, shardId } from '../../../../base/core/ids.ts';
import { endBranch } from '../../../../base/engines/mysql/replication/xa.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { sealedPlace } from '../backup/place.ts';
import { restartRetry } from '../../../../control/missions/nodes/instances.ts';
import { restoreRetry } from './data-steps.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { Awaited } from './archive-step.ts';
import { requireEmptyTarget } from './empty-target.ts';
import { requireVersions } from './fitting-versions.ts';
import { Cut, pastOfCluster } from './past-of-cluster.ts';
import { candidatesOf, place, placementOf } from './placement.ts';
import { keyOf, restoredImage, stepPaths, type RestorePrepared } from './prepared.ts';
import { primaryTimeNote, readPrimaryTime } from './primary-time.ts';
import { requireRoomForImages } from './room.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

const adoptDeadlineMs = 600_000;

const operationKey = ({ jobId }: Context, purpose: string): string => `restore-${String(jobId)}-${purpose}`;

/** `RestoredLogs` for the operation `read-past`. */
async function logsOf(
  context: Context,
  prepared: RestorePrepared,
  { shardId: shard, folder, image }: BackupImage,
): Promise<JsonObject> {
  const { storage, source, until } = prepared;
  const { catalog, metadata } = context.services;
  const { operations: host } = metadata;
  const { behind = [], complete = [] } = context.outputOf(stepPaths.archive, Awaited) ?? {};
  const executed = behind.find((one) => one.folder === folder)?.executed;
  const stored = {
    place: await sealedPlace(context, host, { storage, folder, keyOf: keyOf(prepared) }),
    image,
  };
  // Only this step may refuse the time. Later ones can follow the point of no return.
  if (context.path !== stepPaths.cut) return stored;
  const logs = { ...stored, ...(executed !== undefined && { executed }) };
  if (complete.includes(folder)) return logs;
  // Read now, because a backup may have ended while the job has waited.
  const backups = await catalog.database.read((sql) => catalog.backups.list(sql, source.id), context.signal);
  const found = imageAfter(backups, shard, until);
  if (found === undefined) return logs;
  const { backup: next, image: later } = found;
  const order = {
    storage: next.storage,
    folder: later.folder,
    keyOf: keyOf({ ...prepared, isEncrypted: next.isEncrypted }),
  };
  return { ...logs, next: { place: await sealedPlace(context, host, order), image: later.image } };
}

/** Reads the metadata of the restored time. The first call restores them; later calls reuse its result. */
async function pastOf(
  context: Context,
  prepared: RestorePrepared,
  branches: readonly string[] = [],
): Promise<Static<typeof pastOfCluster>> {
  const { source, until, metadata, importedId = source.id } = prepared;
  const { services, signal } = context;
  const { operations: host } = services.metadata;
  const instanceId = await services.metadata.workshop();
  const isFirst = branches.length === 0;
  const { complete = [] } = context.outputOf(stepPaths.archive, Awaited) ?? {};
  const places = await Promise.all(
    (isFirst ? candidatesOf(prepared) : []).map(async (image) => ({
      shard: image.shardId,
      ...(await logsOf(context, prepared, image)),
      isComplete: complete.includes(image.folder),
    })),
  );
  const request = {
    instanceId,
    ...(await logsOf(context, prepared, metadata)),
    until,
    cluster: { id: importedId, name: source.name },
    branches: [...branches],
    shards: places,
  };
  const key = operationKey(context, isFirst ? 'metadata' : 'branches');
  const result = await runOperation(
    host,
    { key, kind: 'read-past', request, onProgress: context.work },
    signal,
  );
  return Value.Parse(pastOfCluster, result);
}

/** Checks before any change whether the time can be restored, and finds the end of each shard's logs. */
export function cutStep(prepared: RestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'cut',
    title: 'read the metadata of that moment',
    weight: 2,
    deadlineMs: stalledMs,
    retry: restoreRetry,
    async run(context) {
      const {
        cut,
        versions = [],
        logVersions = [],
        used,
        moves = [],
        drops = [],
        wasStandby = false,
        doubts = [],
      } = await pastOf(context, prepared);
      const placement = place(prepared, used);
      await requireVersions(context, placement, { images: versions, logs: logVersions });
      await requireRoomForImages(context, prepared.target.id, placement);
      for (const doubt of doubts) await context.note(doubt);
      for (const { shard, at } of cut.ends) {
        const name = placement.shards.find(({ image }) => image.shardId === shard)?.image.name ?? '';
        await context.note(
          `${name} is restored until ${restoreTimeText(at)} only: a transaction of that time was not stored by all of its shards`,
        );
      }
      // Minutes may have passed since the first check, and the next step destroys the data.
      await requireEmptyTarget(context, prepared.target);
      return { ...cut, ...(used !== undefined && { used }), moves, drops, wasStandby };
    },
    async undo(context) {
      const { operations } = context.services.metadata;
      for (const purpose of ['metadata', 'branches'])
        await operations.removeOperation(operationKey(context, purpose));
    },
  };
}

/**
 * Ends transactions over several shards that were open at the restored time: all branches of a transaction
 * are committed, or none.
 */
export function endInDoubtStep(prepared: RestorePrepared): Step<Services> {
  const preparedAt = (context: Context, id: number): readonly string[] =>
    context.outputOf(stepPaths.data(id), restoredImage).prepared;
  return {
    kind: 'step',
    key: 'settle',
    title: 'end prepared transactions',
    weight: 2,
    deadlineMs: stalledMs,
    retry: restartRetry,
    async run(context) {
      const { services, signal } = context;
      const { commits, aborts } = context.outputOf(stepPaths.cut, Cut);
      const recent = new Set([...commits, ...aborts]);
      const { shards } = placementOf(context, prepared);
      const all = new Set(shards.flatMap(({ id }) => preparedAt(context, id)));
      // Older transactions, left by a compute node or a shard that was down for long.
      const older = [...all].filter((name) => !recent.has(name));
      const decided = older.length === 0 ? [] : (await pastOf(context, prepared, older)).commits;
      const committed = new Set([...commits, ...decided]);
      for (const { id } of shards) {
        const now = await readShard(services, shardId(id), signal);
        await now.access.mysql(now.primary, signal, async (session) => {
          for (const name of preparedAt(context, id))
            await endBranch(session, name, committed.has(name) ? 'commit' : 'abort');
        });
      }
      const primaryTime = await readPrimaryTime(context, prepared);
      if (primaryTime !== undefined)
        await context.note(primaryTimeNote(restoreTimeText(prepared.until), primaryTime));
      return {
        committed: [...all].filter((name) => committed.has(name)).length,
        ...(primaryTime !== undefined && { primaryTime }),
      };
    },
  };
}

/** Point of no return: from here on compute nodes apply the definitions that they find. */
export function defineStep(prepared: RestorePrepared): Step<Services> {
  const { target } = prepared;
  return {
    kind: 'step',
    key: 'define',
    title: `copy the DDL log of ${prepared.source.name} to ${target.name}`,
    deadlineMs: adoptDeadlineMs,
    async run(context) {
      const { catalog } = context.services;
      const { definitions } = await pastOf(context, prepared);
      const { shards } = placementOf(context, prepared);
      const numbers = new Map(shards.map(({ id, image }) => [image.shardId, shardId(id)]));
      const cluster = { id: clusterId(target.id), name: target.name, shards: numbers };
      return { entry: await adoptDefinitions(catalog, cluster, definitions, context.signal) };
    },
  };
}
