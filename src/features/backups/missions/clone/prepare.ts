import { shardImages } from '../../../../base/core/backups/description.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { isTemporaryCluster } from '../../../../base/core/backups/temporary-cluster.ts';
import { KlusterError, throwIfAny, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, shardId, type JobId } from '../../../../base/core/ids.ts';
import { parseParameters } from '../../../../base/core/parameters/parse.ts';
import { whyNotRestorable, type Backup } from '../../../../control/catalog/backups/backups.ts';
import type { Admission } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { createCluster } from '../../../../control/missions/create-cluster/mission.ts';
import type { CreateClusterParas } from '../../../../control/missions/create-cluster/parameters.ts';
import { nodesToPlace } from '../../../../control/missions/create-cluster/prepare.ts';
import { shardDataMb } from '../../../../control/missions/nodes/disk-use.ts';
import { nodeSizing } from '../../../../control/missions/placing/sizing.ts';
import { placeNodes } from '../../../../control/missions/placing/place-nodes.ts';
import { creationOf } from '../../../../control/missions/shapes/creation.ts';
import { admissionScope, type Scope } from '../../../../control/missions/shapes/read-variables.ts';
import { manualBackupCluster } from '../backup/manual-backup-cluster.ts';
import { requirePlace } from '../backup/place.ts';
import { backupFor, restoreViolation } from '../restore/choose-backup.ts';
import { comingNames, isSameName } from './coming-names.ts';
import type { CloneOrder, ClonePrepared } from './parameters.ts';
import { cloneShape, readSource, type Source } from './source.ts';

export async function admitClone(services: Services, order: CloneOrder): Promise<Admission> {
  await requireFreeName(services, order, null);
  if (order.storage !== undefined) await requirePlace(services, order.storage);
  const { prepared } = await decide(admissionScope(services), order);
  if (prepared.backupTo !== null)
    await manualBackupCluster.admit(services, { cluster_id: order.cluster_id, storage: prepared.backupTo });
  const creation = await createCluster.admit(services, creationParas(prepared));
  if (!creation.admitted) throw violationsError(creation.violations);
  return { admitted: true, locks: order.nick_name === undefined ? [] : [`name:${order.nick_name}`] };
}

export async function prepareClone(context: Context, order: CloneOrder): Promise<ClonePrepared> {
  await requireFreeName(context.services, order, context.jobId);
  const { prepared, notes, dataMb } = await decide(context, order);
  for (const note of notes) await context.note(note);
  const paras = creationParas(prepared);
  const nodes = nodesToPlace(paras);
  const { storage } = nodes;
  // A shard may have grown since its backup, or have none.
  const present = prepared.time === null ? prepared.shards : [];
  const sizes = await Promise.all(present.map((id) => shardDataMb(context, shardId(id))));
  const { diskMb } = nodeSizing({ ...paras, dataMb: Math.max(dataMb, ...sizes) }).storage;
  if (storage === undefined || diskMb <= storage.demand.diskMb) {
    await placeNodes(context, nodes);
    return prepared;
  }
  // Empty nodes may fit where the data do not, so create_cluster gets only the machines that have the room.
  const { shards } = await placeNodes(context, {
    ...nodes,
    storage: { ...storage, demand: { ...storage.demand, diskMb } },
  });
  const roomy = [...new Set(shards.flat().map(({ hostaddr }) => hostaddr))];
  return { ...prepared, creation: { ...prepared.creation, storage_iplists: roomy } };
}

function creationParas({ creation }: ClonePrepared): CreateClusterParas {
  const parsed = parseParameters(createCluster.paras, creation);
  if (parsed.ok) return parsed.value;
  throw violationsError(parsed.violations);
}

/** @param job only earlier jobs count; null: all */
async function requireFreeName(
  { catalog }: Services,
  { nick_name: name }: CloneOrder,
  job: JobId | null,
): Promise<void> {
  if (name === undefined) return;
  if (isTemporaryCluster(name))
    throwIfAny([restoreViolation('nick_name', name, 'must not be the name of a temporary cluster')]);
  await catalog.database.read(async (sql) => {
    if ((await catalog.clusters.findCalled(sql, name)).length > 0)
      throw new KlusterError('nick_name_exists', `another cluster has the nick name ${name} already`);
    const other = (await comingNames(sql)).find(
      (one) => isSameName(one.name, name) && (job === null || one.job < job),
    );
    if (other !== undefined)
      throw new KlusterError(
        'nick_name_exists',
        `job ${String(other.job)} is making a cluster with the nick name ${name}`,
      );
  });
}

interface Decided {
  readonly prepared: ClonePrepared;
  readonly notes: readonly string[];
  /** Of the largest shard; 0 if no backup tells. */
  readonly dataMb: number;
}

async function decide(scope: Scope, order: CloneOrder): Promise<Decided> {
  const source = await readSource(scope, order);
  const { restore_time: time } = order;
  const { backup, ...start } =
    time === undefined ? await ofPresent(scope, source, order) : await ofPast(scope, source, time);
  const { wanted, notes } = cloneShape(source, start.shards, order);
  const { paras, changes } = creationOf(wanted);
  const encryption = {
    title: 'encrypt the backups of the clone',
    jobType: 'update_backup_encrypt',
    paras: { enable_backup_encrypt: true },
    subject: 'encrypt',
  };
  const isFirst = source.backups.length === 0;
  return {
    prepared: {
      source: { id: source.id, name: source.name },
      ...start,
      creation: paras,
      changes: [...changes, ...(source.isEncrypted ? [encryption] : [])],
    },
    notes: [
      ...notes,
      ...(isFirst ? [`${source.name} gets its first backup, and from then on one every day`] : []),
    ],
    dataMb: Math.ceil(
      Math.max(0, ...shardImages(backup ?? { images: [] }).map(({ bytes }) => bytes)) / 2 ** 20,
    ),
  };
}

type Start = Pick<ClonePrepared, 'time' | 'backupTo' | 'shards' | 'doubtful'> & {
  readonly backup: Backup | undefined;
};

async function ofPresent({ services, signal }: Scope, source: Source, order: CloneOrder): Promise<Start> {
  const [backup] = source.backups;
  const shards = source.present?.shards.map(({ id }) => id) ?? [];
  const start = { time: null, shards, doubtful: 0, backup };
  const lacksShard = shards.some((id) => backup?.images.some((image) => image.shardId === id) !== true);
  if (backup !== undefined && whyNotRestorable({ trial: backup.trial, lacksShard }) === '')
    return { ...start, backupTo: null };
  const storage = await requirePlace(services, order.storage ?? backup?.storage, signal).catch(
    (error: unknown) => {
      if (!(error instanceof KlusterError) || error.kind !== 'no_backup_storage') throw error;
      throw new KlusterError(
        error.kind,
        `a clone is made from a backup, which ${source.name} needs first, but ${error.message}`,
      );
    },
  );
  return { ...start, backupTo: storage.name };
}

async function ofPast({ services, signal }: Scope, source: Source, time: string): Promise<Start> {
  if (source.backups.length === 0)
    throwIfAny([
      restoreViolation(
        'restore_time',
        time,
        `must be left out: ${source.name} has no backup, so only its present can be copied`,
      ),
    ]);
  const { until, backup } = await backupFor(services, { src_cluster_id: source.id, restore_time: time });
  const { database, shards: records } = services.catalog;
  const receiving = await database.read(
    (sql) => records.listReceiving(sql, clusterId(source.id), new Date(until / 1000)),
    signal,
  );
  const shards = shardImages(backup).map((image) => image.shardId);
  // A backup keeps the image of a deleted shard, and gets that of a new one before it is used.
  const certain = (source.present?.shards ?? []).filter(
    ({ id }) => shards.includes(id) && receiving.every((one) => one.id !== id),
  );
  const doubtful = shards.length - Math.max(1, certain.length);
  return { time: restoreTimeText(until), backupTo: null, shards, doubtful, backup };
}
