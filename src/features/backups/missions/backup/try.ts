import Type, { type Static } from 'typebox';
import { Parse } from 'typebox/value';
import type { Backup } from '../../../../control/catalog/backups/backups.ts';
import { runOperation, type OperationHost } from '../../../../base/client/agent-operation.ts';
import { BackupImage } from '../../../../base/core/backups/description.ts';
import { TriedImage } from '../../core/operations.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId, type InstanceId } from '../../../../base/core/ids.ts';
import type { StorageNode } from '../../../../base/core/model.ts';
import { identifier } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import {
  serial,
  type RetryPolicy,
  type Step,
  parallel,
  type PlanNode,
} from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { sealedPlace } from './place.ts';
import { parasError } from '../../../../base/core/parameters/violation.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

const prepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  storage: Type.String(),
  isEncrypted: Type.Boolean(),
  takenAt: Type.String(),
  /** In µs since 1970; the binary logs after the images are also applied up to this time. */
  until: Type.Integer(),
  images: Type.Array(BackupImage),
  /** For each image, the machine that tests it. Absent in jobs of earlier versions, which test one after the other. */
  machines: Type.Optional(Type.Array(Type.String())),
});
type Prepared = Static<typeof prepared>;

/** `error`: why the image cannot be restored; empty if it can. */
const verdict = Type.Object({ ...TriedImage.properties, error: Type.String() });

/** Errors that say nothing about the quality of the backup. */
const unrelated: ReadonlySet<string> = new Set([
  'agent_unreachable',
  'agent_refused',
  'engine_missing',
  'instance_not_found',
  'job_cancelled',
  'metadata',
  'no_backup_storage',
  'no_room_for_trial',
  'operation_not_found',
  'stale_epoch',
  // E.g. a changed password.
  'vault_refused',
  'vault_unreachable',
]);
const isPassing = (error: unknown): boolean => !(error instanceof KlusterError) || unrelated.has(error.kind);
const tryRetry: RetryPolicy = {
  attempts: 4,
  firstDelayMs: 5000,
  maximumDelayMs: 60_000,
  isPassing: isPassing,
};

/** Checks a backup by a test restore. */
export const tryBackup = defineMission<Services>()({
  jobType: 'verify_backup',
  aliases: [],
  touches: 'named clusters',
  priority: 'background',
  summary:
    'Test the newest backup of a cluster: restore it with all logs after it, check every table, and delete the copy',
  paras: Type.Object({
    cluster_id: identifier({
      description: 'The cluster. It may be deleted already, or imported.',
      codes: { missing: 70_503, invalid: 70_503 },
      example: '1',
    }),
  }),
  prepared,
  example: { cluster_id: '1' },
  doneText: 'verify backup successfully',

  async admit(services, { cluster_id: id }) {
    const machines = await machinesOf(services, await newestBackup(services, id));
    // One test restore at a time on a machine, because each needs as much disk space and time as a real one. Those of the
    // metadata take turns in the manager.
    return {
      admitted: true,
      locks: machines.filter((one) => one !== manager).map((one) => `backup test:${one}`),
    };
  },

  async prepare({ services }, { cluster_id: id }) {
    const backup = await newestBackup(services, id);
    return {
      clusterId: backup.clusterId,
      clusterName: backup.clusterName,
      storage: backup.storage,
      isEncrypted: backup.isEncrypted,
      takenAt: backup.takenAt.toISOString(),
      // All stored logs, because every earlier time needs only a part of them.
      until: Date.now() * 1000,
      images: [...backup.images],
      machines: await machinesOf(services, backup),
    };
  },

  plan: (_, decided) =>
    serial(
      'verify_backup',
      `test the restore of ${decided.clusterName} as it was at ${restoreTimeText(decided.until)}`,
      [...trySteps(decided), judgeStep(decided)],
    ),

  attachment(job) {
    const tried = job.steps.flatMap(({ path }) => outputOf(job, path, verdict) ?? []);
    const seconds = tried.reduce((sum, one) => sum + one.seconds, 0);
    const tables = tried.reduce((sum, one) => sum + one.tables, 0);
    const compared = tried.reduce((sum, one) => sum + (one.compared ?? 0), 0);
    return { tables: String(tables), compared: String(compared), seconds: seconds.toFixed(1) };
  },
});

async function newestBackup({ catalog }: Services, id: number): Promise<Backup> {
  const [newest] = await catalog.database.read((sql) => catalog.backups.list(sql, id));
  if (newest !== undefined) return newest;
  const rule = 'must be a cluster that has a backup';
  throw parasError('cluster_id', id, rule, 70_503);
}

const stepKey = ({ shardId }: BackupImage): string =>
  shardId === 0 ? 'metadata' : `shard_${String(shardId)}`;

const manager = 'the manager';

async function machinesOf({ catalog }: Services, backup: Backup): Promise<string[]> {
  const nodes = await catalog.database.read((sql) => catalog.storageNodes.list(sql, {}));
  return backup.images.map((image) =>
    image.shardId === 0
      ? manager
      : (trialNode(nodes, backup.clusterId, image.shardId)?.hostaddr ?? 'any machine'),
  );
}

const machineOf = ({ images, machines }: Prepared, image: BackupImage): string =>
  machines?.[images.indexOf(image)] ?? '';
const groupKey = ({ machines = [] }: Prepared, machine: string): string =>
  `machine_${String(machines.indexOf(machine) + 1)}`;

function pathOf(decided: Prepared, image: BackupImage): string {
  const group = decided.machines === undefined ? '' : `test/${groupKey(decided, machineOf(decided, image))}/`;
  return `verify_backup/${group}${stepKey(image)}`;
}

function trySteps(decided: Prepared): readonly PlanNode<Services>[] {
  const stepsOf = (images: readonly BackupImage[]) => images.map((image) => tryStep(decided, image));
  if (decided.machines === undefined) return stepsOf(decided.images);
  const groups = [...Map.groupBy(decided.images, (image) => machineOf(decided, image))];
  return [
    parallel(
      'test',
      'restore the images',
      groups.map(([machine, images]) =>
        serial(groupKey(decided, machine), `test on ${machine}`, stepsOf(images)),
      ),
    ),
  ];
}

/** In µs; as long as the shortest pause between two scheduled tests of a cluster. */
const sharedTrialUs = 6 * 3_600_000_000;

/** An operation that has succeeded is not run again. So scheduled tests of the same image of the metadata share one. */
const isShared = ({ isOwnJob }: Context, image: BackupImage): boolean => isOwnJob && image.shardId === 0;

function sharedNote({ until }: Prepared, { takenAt }: BackupImage): string {
  const least = Math.max(until - (until % sharedTrialUs), Date.parse(takenAt) * 1000);
  return `clusters share the test of the metadata: its logs after ${restoreTimeText(least)} may be left to the next test`;
}

function operationKey(context: Context, { until }: Prepared, image: BackupImage): string {
  return isShared(context, image)
    ? `verify-${image.image}-${String(Math.floor(until / sharedTrialUs))}`
    : `verify-${String(context.jobId)}-${stepKey(image)}`;
}

/** Succeeds whether the backup is good or damaged; fails only if the test restore could not be done. */
function tryStep(decided: Prepared, image: BackupImage): Step<Services> {
  return {
    kind: 'step',
    key: stepKey(image),
    title: `restore ${image.name} on trial`,
    weight: 10,
    deadlineMs: stalledMs,
    retry: tryRetry,
    async run(context) {
      const { signal } = context;
      const { host, ...node } = await machineFor(context, decided, image);
      const { storage, isEncrypted, until } = decided;
      const keyOf = isEncrypted ? clusterId(decided.clusterId) : null;
      const place = await sealedPlace(context, host, { storage, folder: image.folder, keyOf });
      const key = operationKey(context, decided, image);
      const request = { ...node, place, image: image.image, until };
      if (isShared(context, image) && context.attempt === 1) await context.note(sharedNote(decided, image));
      try {
        const result = await runOperation(host, { key, kind: 'try-image', request }, signal);
        return { ...Parse(TriedImage, result), error: '' };
      } catch (error) {
        signal.throwIfAborted();
        if (isPassing(error)) throw error;
        return { tables: 0, seconds: 0, error: errorText(error) };
      }
    },
    async undo(context) {
      // Other jobs may wait for it.
      if (isShared(context, image)) return;
      const { metadata, catalog, agents } = context.services;
      const key = operationKey(context, decided, image);
      if (image.shardId === 0) return metadata.operations.removeOperation(key);
      const nodes = await catalog.readStorageNodes({}, context.signal);
      for (const node of new Map(nodes.map((one) => [one.hostaddr, one])).values())
        await agents.of(node).removeOperation(key, { signal: context.signal });
    },
  };
}

interface TrialMachine {
  readonly host: OperationHost;
  readonly instanceId: InstanceId;
  /** Whether it has a node of the restored shard. */
  readonly isOfShard: boolean;
}

async function machineFor(
  { services, signal }: Context,
  { clusterId: cluster }: Prepared,
  { shardId: shard }: BackupImage,
): Promise<TrialMachine> {
  const { catalog, agents, metadata } = services;
  if (shard === 0)
    return { host: metadata.operations, instanceId: await metadata.workshop(), isOfShard: false };
  const nodes = await catalog.readStorageNodes({}, signal);
  const node = trialNode(nodes, cluster, shard);
  if (node !== undefined)
    return {
      host: agents.of(node),
      instanceId: node.instanceId,
      isOfShard: node.clusterId === cluster && node.shardId === shard,
    };
  throw new KlusterError('instance_not_found', 'no storage node is available for the test restore');
}

/** Prefers a replica of the same shard, otherwise any storage node: its machine can reach the backup storage. */
function trialNode(nodes: readonly StorageNode[], cluster: number, shard: number): StorageNode | undefined {
  const serving = nodes.filter(({ status }) => status === 'active');
  // Shards of imported backups have ids of another installation.
  const own = serving.filter((node) => node.clusterId === cluster && node.shardId === shard);
  const possible = own.length > 0 ? own : serving;
  const replicas = possible.filter(({ memberState }) => memberState === 'replica');
  const best = replicas.length > 0 ? replicas : possible;
  // Shards with the same machines take different ones.
  return best[shard % best.length];
}

/** Records the result. Later backups share no data with a damaged one: see `nextSeries`. */
function judgeStep(decided: Prepared): Step<Services> {
  const { clusterId: id, clusterName, takenAt, until, images } = decided;
  return {
    kind: 'step',
    key: 'judge',
    title: 'record the result of the test',
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const { database, backups } = services.catalog;
      const tried = images.map((image) => ({
        name: image.name,
        ...context.outputOf(pathOf(decided, image), verdict),
      }));
      const failed = tried.filter(({ error }) => error !== '');
      const reasons = failed.map((one) => `${one.name}: ${one.error}`).join('; ');
      const error = reasons === '' ? '' : `${restoreTimeText(until)} cannot be restored: ${reasons}`;
      const seconds = tried.reduce((sum, one) => sum + one.seconds, 0);
      await database.write(async (sql) => {
        const known = await backups.list(sql, id);
        const backup = known.find((one) => one.takenAt.toISOString() === takenAt);
        if (backup !== undefined) await backups.setTrial(sql, backup, { error, seconds });
      }, signal);
      if (error === '') return null;
      throw new KlusterError('backup_damaged', `the backup of ${clusterName} of ${takenAt}: ${error}`);
    },
  };
}
