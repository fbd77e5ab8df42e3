import { instanceId, shardId } from '../../../base/core/ids.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type NodeStatus } from '../../../base/core/model.ts';
import { checkComputeNode } from '../../ha/act/check-compute-node.ts';
import { serial, type Group, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { handOverSteps } from '../manual-switch/plan.ts';
import { restartRetry } from '../nodes/instances.ts';
import { awaitAdmission, drainAndRestart, drainAndStop } from '../restarts/drain-compute-node.ts';
import { resumePoolers } from '../restarts/poolers.ts';
import { awaitReplication } from '../nodes/await-replication.ts';
import {
  controlledAt,
  type ControlInstanceParas,
  type ControlInstancePrepared,
  type ControlledNode,
} from './parameters.ts';

type Context = StepContext<Services>;

/** In ms; a shutdown writes a large buffer pool to disk, and a start may have to recover it. */
const engineDeadlineMs = 400_000;

export function controlInstancePlan(
  { control }: ControlInstanceParas,
  target: ControlInstancePrepared,
): Group<Services> {
  const title = `${control} ${target.instanceId} at ${colonAddress(target)}`;
  const handOver = target.handOver === null ? [] : handOverSteps(target.handOver);
  switch (control) {
    case 'start':
      return serial('control_instance', title, [start(target), serve(target)]);
    case 'stop':
      return serial('control_instance', title, [...handOver, stop(target)]);
    case 'restart':
      return serial('control_instance', title, [...handOver, restart(target), serve(target)]);
  }
}

/** Sets the status that tells the health loops how to treat the node. */
async function setStatus(
  { services, signal }: Context,
  target: ControlInstancePrepared,
  status: NodeStatus,
): Promise<ControlledNode> {
  const { catalog } = services;
  const found = await controlledAt(services, target, signal);
  if (found.kind === 'proxy') {
    // Nothing else has to be checked before it is active again: its agent knows whether it works.
    const known = status === 'manual_stop' ? status : 'active';
    await catalog.database.write((sql) => catalog.proxies.setStatus(sql, found.node, known), signal);
  } else if (found.kind === 'storage') {
    const { shard } = await catalog.shardRecords.get(found.node.shardId, signal);
    await catalog.shardRecords.ledgerOf(shard).setStatus(found.node, status, signal);
  } else {
    const { id } = found.node;
    await catalog.database.write((sql) => catalog.computeNodes.setStatus(sql, id, status), signal);
  }
  return found;
}

/**
 * A compute node becomes active after a check; a storage node after the health loop has repaired its
 * replication.
 */
const startedStatus = ({ shardId: shard }: ControlInstancePrepared): NodeStatus =>
  shard === null ? 'inactive' : 'active';

async function startNow(context: Context, target: ControlInstancePrepared, isUndo = false): Promise<void> {
  await context.services.agents.of(target).start(instanceId(target.instanceId), { signal: context.signal });
  const found = await controlledAt(context.services, target, context.signal);
  const isUntouched = isUndo && found.node.status === 'active';
  const { kind, node } = isUntouched ? found : await setStatus(context, target, startedStatus(target));
  if (kind === 'compute') await resumePoolers(context, node.clusterId, node.id);
}

/** Does the work, for a compute node after its applications have left. */
async function drained(
  context: Context,
  target: ControlInstancePrepared,
  drain: typeof drainAndStop,
  work: () => Promise<void>,
): Promise<void> {
  const { kind, node } = await controlledAt(context.services, target, context.signal);
  await (kind === 'compute' ? drain(context, { ...node, nodeId: node.id }, work) : work());
}

async function stopNow(context: Context, target: ControlInstancePrepared): Promise<void> {
  const { node } = await setStatus(context, target, 'manual_stop');
  if ('memberState' in node && node.memberState === 'source' && target.handOver !== null) {
    await setStatus(context, target, node.status);
    throw new KlusterError(
      'switchover_refused',
      `${colonAddress(target)} was not stopped, because it has become the primary again`,
    );
  }
  await end(context, target);
}

async function end(context: Context, target: ControlInstancePrepared): Promise<void> {
  const mode = target.killed ? 'immediate' : 'fast';
  await context.services.agents
    .of(target)
    .stop(instanceId(target.instanceId), mode, { signal: context.signal });
}

/** Suspends the health loop, which would treat the stop of a node as a fault. */
async function alone(
  { services }: Context,
  { shardId: shard }: ControlInstancePrepared,
  work: () => Promise<void>,
): Promise<null> {
  await (shard === null ? work() : services.shards.alone(shardId(shard), work));
  return null;
}

function start(target: ControlInstancePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'start',
    title: `start ${target.instanceId}`,
    deadlineMs: engineDeadlineMs,
    retry: restartRetry,
    run: (context) => alone(context, target, () => startNow(context, target)),
  };
}

function stop(target: ControlInstancePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'stop',
    title: `stop ${target.instanceId}`,
    deadlineMs: engineDeadlineMs,
    retry: restartRetry,
    run: (context) =>
      alone(context, target, () => drained(context, target, drainAndStop, () => stopNow(context, target))),
    async undo(context) {
      await alone(context, target, () => startNow(context, target, true));
    },
  };
}

function restart(target: ControlInstancePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'restart',
    title: `restart ${target.instanceId}`,
    deadlineMs: engineDeadlineMs,
    retry: restartRetry,
    run: (context) =>
      alone(context, target, () =>
        drained(context, target, drainAndRestart, async () => {
          if (target.killed) await end(context, target);
          else await restartOnce(context, target);
          await startNow(context, target);
        }),
      ),
  };
}

async function restartOnce(context: Context, target: ControlInstancePrepared): Promise<void> {
  const key = `job${String(context.jobId)}`;
  await context.services.agents
    .of(target)
    .restart(instanceId(target.instanceId), key, { signal: context.signal });
}

function serve(target: ControlInstancePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'serve',
    title: `wait until ${target.instanceId} works again`,
    deadlineMs: 120_000,
    retry: restartRetry,
    async run(context) {
      const { catalog } = context.services;
      const { kind, node } = await controlledAt(context.services, target, context.signal);
      if (kind === 'storage') await awaitReplication(context, node);
      if (kind === 'compute') {
        await checkComputeNode(catalog, node.id, context.signal);
        await awaitAdmission(context, { ...node, nodeId: node.id });
      }
      return null;
    },
  };
}
