import { Parse } from 'typebox/value';
import { runOperation, type OperationHost } from '../../../../base/client/agent-operation.ts';
import { defaultRetention, type Retention } from '../../../../base/core/backups/retention.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { shardId, type InstanceId } from '../../../../base/core/ids.ts';
import type { Json } from '../../../../base/core/json.ts';
import { colonAddress } from '../../../../base/core/model.ts';
import { metadataStorers } from '../../../../control/jobs/metadata-storers.ts';
import type { RetryPolicy, Step, StepContext } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import { readShard } from '../../../../control/missions/nodes/shard-now.ts';
import { folderOf, metadataFolder } from '../../../../base/core/backups/folders.ts';
import { sealedPlace, type PlaceOrder } from './place.ts';
import { seriesOf, storedImage, type BackedUpCluster, type BackupPrepared } from './prepared.ts';
import { requireImages } from './require-images.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { sharedSince } from './shared-image.ts';

/** In seconds; maximum lag of a replica that is copied. The binary logs contain the rest. */
const maximumDelay = 60;
/** In seconds. The pages of two replicas differ, so a backup from another replica would store nearly everything again. */
const negligibleDelay = 15;

/**
 * For temporary faults such as a stopped node, a failover or a storage that is unreachable for minutes. A
 * retry may use another node.
 */
export const storeRetry: RetryPolicy = {
  attempts: 6,
  firstDelayMs: 2000,
  maximumDelayMs: 120_000,
  isPassing: (error) =>
    !(error instanceof KlusterError) ||
    !['no_room_for_copy', 'vault_refused', 'backups_not_found'].includes(error.kind),
};

type Context = StepContext<Services>;

const keyOf = ({ jobId }: Context, name: string): string => `backup-${String(jobId)}-${name}`;

/** Copies a shard from the replica with the smallest lag, or from the primary if no replica can be copied. */
export function storeShard(
  prepared: BackedUpCluster,
  shard: BackupPrepared['shards'][number],
  { canWait }: Pick<Storing, 'canWait'>,
): Step<Services> {
  const series = seriesOf(prepared);
  const isGone = async ({ services, signal }: Context): Promise<boolean> =>
    shard.isProvisional === true &&
    (await services.catalog.shardRecords.find(shardId(shard.id), signal)) === undefined;
  return {
    kind: 'step',
    key: `shard_${String(shard.id)}`,
    title: `store ${shard.name}`,
    weight: 10,
    deadlineMs: stalledMs,
    retry: storeRetry,
    async run(context) {
      const { services, signal } = context;
      if (await isGone(context)) return null;
      const now = await readShard(services, shardId(shard.id), signal);
      const wish = { except: [], allowPrimary: true, maximumDelay, negligibleDelay, avoidsDonors: true };
      const source = await chooseSource(now, wish, signal);
      const folder = folderOf(services, series, shard.name);
      return store(context, {
        host: services.agents.of(source),
        instanceId: source.instanceId,
        name: `shard${String(shard.id)}`,
        from: colonAddress(source),
        place: { storage: prepared.storage, folder, keyOf: series.keyOf },
        retention: prepared.retention ?? defaultRetention,
        needed: await neededImages(context, series.clusterName),
        canWait,
      });
    },
    async undo(context) {
      const { services, signal } = context;
      if (await isGone(context)) return;
      const { nodes } = await readShard(services, shardId(shard.id), signal);
      const key = keyOf(context, `shard${String(shard.id)}`);
      for (const node of nodes) await services.agents.of(node).removeOperation(key, { signal });
    },
  };
}

/**
 * Stores the metadata of the cluster: definitions, sequences, and commit decisions of transactions over
 * several shards.
 */
export function storeMetadata(
  prepared: BackupPrepared,
  { canWait }: Pick<Storing, 'canWait'>,
): Step<Services> {
  const series = seriesOf(prepared);
  return {
    kind: 'step',
    key: 'metadata',
    title: 'store the metadata server',
    weight: 2,
    deadlineMs: stalledMs,
    retry: storeRetry,
    async run(context) {
      const { catalog } = context.services;
      const [{ host, instanceId }] = await metadataStorers(context.services, context.signal);
      // All clusters share the metadata images, so this backup must keep the images that the backups of other
      // clusters need.
      const needed = await catalog.database.read(
        (sql) => catalog.backups.metadataImages(sql),
        context.signal,
      );
      const place = {
        storage: prepared.storage,
        folder: metadataFolder(context.services, series),
        keyOf: series.keyOf,
      };
      // A backup that somebody asks for depends on no earlier logs.
      const mayShare = context.isOwnJob && series.series === '' && prepared.shards.length > 0;
      const stored = await store(context, {
        host,
        instanceId,
        name: 'metadata',
        from: 'the metadata server',
        place,
        unlessSince: mayShare ? await sharedSince(context, host, place) : null,
        retention: prepared.retention ?? defaultRetention,
        needed,
        canWait,
      });
      // No step records a backup of the metadata alone.
      if (prepared.shards.length === 0) {
        const image = { name: 'metadata', folder: place.folder, image: Parse(storedImage, stored).id };
        await requireImages(context, prepared.storage, [image]);
      }
      return stored;
    },
    async undo(context) {
      const { services, signal } = context;
      for (const { host } of await metadataStorers(services, signal))
        await host.removeOperation(keyOf(context, 'metadata'), { signal });
    },
  };
}

/**
 * The images of the newest backup that passed a test restore. They are kept until a newer backup passes one,
 * because no other backup is known to be good. While backups of the cluster are restored, all images are kept.
 */
async function neededImages({ services, signal }: Context, clusterName: string): Promise<readonly string[]> {
  const { database, backups } = services.catalog;
  const { own, restored } = await database.read(
    async (sql) => ({
      own: await backups.named(sql, clusterName),
      restored: await backups.beingRestored(sql),
    }),
    signal,
  );
  const tried = own.find(({ trial }) => trial?.error === '');
  const needed = own.filter((backup) => backup === tried || restored.has(backup.clusterId));
  return needed.flatMap(({ images }) => images.map(({ image }) => image));
}

interface Storing {
  readonly host: OperationHost;
  readonly instanceId: InstanceId;
  /** Distinguishes the operations of one job. */
  readonly name: string;
  /** Name of the source, for people. */
  readonly from: string;
  readonly place: PlaceOrder;
  readonly retention: Retention;
  /** Images that must be kept regardless of their age. */
  readonly needed: readonly string[];
  /** See `StoreOrder`. */
  readonly canWait: boolean;
  /** See the operation `store-image`. */
  readonly unlessSince?: string | null;
}

async function store(context: Context, storing: Storing): Promise<Json> {
  const { signal } = context;
  const { host, instanceId, place, retention, canWait, unlessSince = null } = storing;
  const key = keyOf(context, storing.name);
  const request = {
    instanceId,
    place: await sealedPlace(context, host, place),
    retention: { ...retention },
    needed: [...storing.needed],
    ...(unlessSince !== null && { unlessSince }),
    canWait,
  };
  return runOperation(host, { key, kind: 'store-image', request, onProgress: context.work }, signal);
}
