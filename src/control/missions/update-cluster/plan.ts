import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { pointOfNoReturn, serial, type Group, type PlanNode, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { submitJob } from '../child-job.ts';
import type { Context } from '../clusters/orders.ts';
import { metadataServerStep } from './metadata-server.ts';
import type { NewComputeNode } from './new-compute-node.ts';
import { proxyRestartStep, storageRestartStep } from './old-libraries.ts';
import type { UpdateClusterParas } from './parameters.ts';
import type { ComputeUpdate, UpdateClusterPrepared } from './prepared.ts';
import { replaceSteps, trialStep } from './replace-steps.ts';
import { computeRestartStep, proxyStep } from './restart-steps.ts';
import { primarySteps, replicaSteps } from './shard-steps.ts';
import { waitForCutover } from './waits.ts';

const root = 'update_cluster';

/**
 * One node at a time, so that a version that does not work takes down only one.
 *
 * 1. Try a new major version of PostgreSQL, and update the replicas of all shards.
 * 2. Wait for the cutover. The first switchover is the point of no return.
 * 3. For each shard: switch over, and update the former primary at once, because it is older than its source.
 * 4. Restart the servers that only get new libraries.
 * 5. Update the proxies and the compute nodes.
 */
export function updateClusterPlan(
  paras: UpdateClusterParas,
  prepared: UpdateClusterPrepared,
): Group<Services> {
  const { clusterId, clusterName, shards, metadataServer, proxies, comps } = prepared;
  const [tried] = comps.flatMap((comp) => replacementOf(prepared, comp) ?? []);
  const { storageRestarts = [], proxyRestarts = [] } = prepared;
  const restarts = [
    ...storageRestarts.map((node) => storageRestartStep(clusterId, node)),
    ...proxyRestarts.map(proxyRestartStep),
  ];
  const hasWork =
    shards.length + restarts.length + proxies.length + comps.length > 0 || metadataServer !== undefined;
  if (!hasWork) return serial(root, `update ${clusterName}`, []);
  return serial(root, `update ${clusterName}`, [
    ...(tried !== undefined && shards.length > 0 ? [trialStep(tried)] : []),
    ...group(
      'replicas',
      'update the replicas',
      shards.filter(({ replicas }) => replicas.length > 0).map(replicaSteps),
    ),
    cutoverStep(paras, prepared),
    ...(shards.length === 0 ? [pointOfNoReturn] : []),
    ...group(
      'primaries',
      'update the primaries',
      shards.map((shard, index) => primarySteps(shard, index === 0 ? [pointOfNoReturn] : [])),
    ),
    ...(metadataServer === undefined ? [] : [metadataServerStep(metadataServer)]),
    ...(prepared.backupStorage === undefined ? [] : [backupStep(clusterId, prepared.backupStorage)]),
    ...group('libraries', 'restart the servers with old libraries', restarts),
    ...group('proxies', 'update the proxies', proxies.map(proxyStep)),
    ...group(
      'comps',
      'update the compute nodes',
      comps.map((comp) => {
        const made = replacementOf(prepared, comp);
        return made === undefined ? computeRestartStep(clusterId, comp) : replaceSteps(made, `${root}/comps`);
      }),
    ),
  ]);
}

const group = (
  key: string,
  title: string,
  steps: readonly PlanNode<Services>[],
): readonly Group<Services>[] => (steps.length === 0 ? [] : [serial(key, title, steps)]);

function replacementOf(
  { clusterId, clusterName, settings }: UpdateClusterPrepared,
  old: ComputeUpdate,
): NewComputeNode | undefined {
  const { successor } = old;
  return successor === null || settings === undefined
    ? undefined
    : { clusterId, clusterName, settings, old, successor };
}

/** A backup during the wait copies an updated replica, so the old version needs a new one after an undo. */
function cutoverStep(
  { cutover = 'automatic' }: UpdateClusterParas,
  prepared: UpdateClusterPrepared,
): Step<Services> {
  const { clusterId, shards, backupStorage } = prepared;
  const wait = waitForCutover(shards, cutover);
  return {
    ...wait,
    async undo(context, output) {
      await wait.undo?.(context, output);
      if (backupStorage !== undefined && cutover !== 'automatic')
        await requestBackup(context, clusterId, backupStorage);
    },
  };
}

/** The backup needs a lock of this job, so it starts after it. */
function backupStep(cluster: number, storage: string): Step<Services> {
  return {
    kind: 'step',
    key: 'backup',
    title: 'request a backup with the new version',
    deadlineMs: 60_000,
    run: (context) => requestBackup(context, cluster, storage).then(() => null),
  };
}

async function requestBackup(context: Context, cluster: number, storage: string): Promise<void> {
  try {
    const job = await submitJob(context, 'manual_backup_cluster', { cluster_id: String(cluster), storage });
    await context.note(`job ${String(job)} makes a backup after this job`);
  } catch (error) {
    const isRefused =
      error instanceof KlusterError && ['backup_under_way', 'no_backup_storage'].includes(error.kind);
    if (!isRefused) throw error;
    await context.note(`no further backup is requested: ${error.message}`);
  }
}
