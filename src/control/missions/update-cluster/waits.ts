import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../base/core/ids.ts';
import { sleep } from '../../../base/core/timing.ts';
import { isPassingFault } from '../../../base/engines/faults.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { cutoverTime, isDue } from '../clusters/cutover.ts';
import type { Context } from '../clusters/orders.ts';
import { failoverRetry } from '../nodes/instances.ts';
import { faultBeforeUpdate } from './prepare-storage.ts';
import type { ShardUpdate } from './prepared.ts';
import { hasKind, resumeRestart, updateReplicas } from './storage-node.ts';
import { surveyShard } from './survey.ts';
import { allowRepairs } from '../shared-locks.ts';

/**
 * Steps that only wait. Repairs may run meanwhile; the health checks recognize these steps by the `wait` with which their
 * keys begin (`jobsAgainstRebuild`).
 */

/** In ms; long, because giving up may mean to copy every updated replica again. */
const patienceMs = 300_000;
const pollMs = 500;
/** In ms; the longest time of a timer is 24 days. */
const longestWaitMs = 21 * 24 * 3_600_000;
/** In ms, between two looks at the roles of all shards. */
const rolesMs = 5000;

/** Waits until the shard can spare a node. After a failover, its former primary may need a rebuild first. */
export function waitForShard(key: string, { shardId: id, name, to }: ShardUpdate): Step<Services> {
  return {
    kind: 'step',
    key: `wait_${key}`,
    title: `check that all nodes of ${name} work`,
    deadlineMs: longestWaitMs,
    retry: failoverRetry,
    async run(context) {
      const { signal } = context;
      await resumeRestart(context, shardId(id), to);
      for (let since = performance.now(); ; await sleep(pollMs, signal)) {
        const fault = await faultBeforeUpdate(await surveyShard(context, shardId(id)), to, signal);
        const [repair] = allowRepairs(context, fault !== null);
        if (repair !== undefined) since = performance.now();
        else if (fault === null) return null;
        else if (performance.now() - since > patienceMs)
          throw new KlusterError('update_stopped', `${fault}, so no other node of this shard may stop`);
      }
    },
  };
}

/** Waits until the primaries may be switched. */
export function waitForCutover(shards: readonly ShardUpdate[], requested: string): Step<Services> {
  const end = ({ services, signal, jobId }: Context): Promise<void> => {
    const { database, cutovers } = services.catalog;
    return database.write((sql) => cutovers.setStatus(sql, jobId, 'done', 'the wait is over'), signal);
  };
  return {
    kind: 'step',
    key: 'wait_cutover',
    title: 'wait for the time of the cutover',
    deadlineMs: longestWaitMs,
    retry: failoverRetry,
    async run(context) {
      await awaitCutover(context, shards, requested);
      await end(context);
      return null;
    },
    undo: end,
  };
}

async function awaitCutover(
  context: Context,
  shards: readonly ShardUpdate[],
  requested: string,
): Promise<void> {
  const { services, signal, jobId } = context;
  const { database, cutovers } = services.catalog;
  let noted: string | null = null;
  for (let looked = performance.now(); ; await sleep(pollMs, signal)) {
    const rule = (await database.read((sql) => cutovers.find(sql, jobId), signal))?.info.cutover ?? requested;
    const mayGoOn = isDue(rule, new Date());
    const [repair] = allowRepairs(context, !mayGoOn);
    if (mayGoOn && repair === undefined) return;
    if (!mayGoOn && noted !== rule)
      await context.note(`the update goes on ${cutoverTime(rule)}; a cancel undoes it`);
    noted = rule;
    if (repair !== undefined || performance.now() - looked < rolesMs) continue;
    for (const shard of shards) await followFailover(context, shard);
    looked = performance.now();
  }
}

/** A failover has done the switchover. The former primary must not stay older than its source for days. */
async function followFailover(context: Context, { shardId: id, to }: ShardUpdate): Promise<void> {
  const { signal } = context;
  try {
    await resumeRestart(context, shardId(id), to);
    const shard = await surveyShard(context, shardId(id));
    const outdated = shard.nodes.filter(({ version }) => version !== to);
    if (outdated.length === 0 || outdated.some(({ node }) => node.id === shard.now.primary.id)) return;
    // A node with transactions of its own gets the new version by its rebuild.
    if (context.services.shards.lastDiagnosis(shardId(id))?.state === 'replica_errant') return;
    if ((await faultBeforeUpdate(shard, to, signal)) !== null || allowRepairs(context, false).length > 0)
      return;
    await updateReplicas(context, shardId(id), to);
  } catch (error) {
    // A machine that is down for an hour must not undo the update.
    if (signal.aborted || !(isPassingFault(error) || hasKind(error, 'restart_refused'))) throw error;
  }
}
