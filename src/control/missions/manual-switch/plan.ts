import { KlusterError, toKlusterError } from '../../../base/core/errors/kluster-error.ts';
import { shardId } from '../../../base/core/ids.ts';
import type { Json } from '../../../base/core/json.ts';
import { colonAddress, type Shard, type StorageNode } from '../../../base/core/model.ts';
import { catchUp } from '../../ha/act/catch-up.ts';
import { readShardContext, type ShardContext } from '../../ha/act/shard-context.ts';
import type { ShardStep } from '../../catalog/shard-ledger.ts';
import { leaveAsPrimary } from '../../ha/act/leave-as-primary.ts';
import { switchGroup } from '../../ha/act/switch-group.ts';
import { switchOver } from '../../ha/act/switch-over.ts';
import { pointOfNoReturn, serial, type Group, type Step, type StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { awaitRepairs } from '../nodes/await-repairs.ts';
import type { ManualSwitchPrepared } from './parameters.ts';

/** The values of `job_step` with the path of each step; `check` is the preparation. */
export const switchSteps = [
  { name: 'check', path: '' },
  { name: 'catch_up', path: 'manual_switch/catch_up' },
  { name: 'switch', path: 'manual_switch/switch' },
  { name: 'settle', path: 'manual_switch/settle' },
] as const;

const catchUpMs = 120_000;
const switchMs = 60_000;
const settleMs = 80_000;
/** A retry would find the same fault; an operator must decide. */
const once = { attempts: 1, firstDelayMs: 0, maximumDelayMs: 0 };

/** Until `switch` has recorded the new primary, an error leaves the old primary in place. */
export function manualSwitchPlan(prepared: ManualSwitchPrepared): Group<Services> {
  const title = `make ${colonAddress(prepared.target)} the primary of ${prepared.shardName}`;
  return serial('manual_switch', title, [
    catchUpStep(prepared),
    switchStep(prepared),
    pointOfNoReturn,
    settleStep(prepared),
  ]);
}

interface Situation {
  readonly context: ShardContext;
  readonly old: StorageNode;
  readonly target: StorageNode;
  readonly primary: StorageNode | undefined;
}

/** @throws KlusterError switchover_refused when one of the two nodes no longer exists */
async function situation(
  { services, signal }: StepContext<Services>,
  prepared: ManualSwitchPrepared,
): Promise<Situation> {
  const context = await readShardContext(services.catalog, shardId(prepared.shardId), signal);
  const find = (id: number): StorageNode => {
    const node = context.nodes.find((candidate) => candidate.id === id);
    if (node !== undefined) return node;
    throw new KlusterError('switchover_refused', `a node of ${prepared.shardName} was removed meanwhile`);
  };
  return {
    context,
    old: find(prepared.old.id),
    target: find(prepared.target.id),
    primary: context.nodes.find(({ memberState }) => memberState === 'source'),
  };
}

/** The steps of a switchover, for jobs that stop the old primary afterwards. */
export function handOverSteps(prepared: ManualSwitchPrepared): readonly Step<Services>[] {
  return [catchUpStep(prepared), switchStep(prepared), settleStep(prepared)];
}

function catchUpStep(prepared: ManualSwitchPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'catch_up',
    title: `let ${colonAddress(prepared.target)} execute what it has received`,
    deadlineMs: catchUpMs,
    retry: once,
    async run(context) {
      const { context: shard, old, target, primary } = await situation(context, prepared);
      if (primary?.id !== old.id) return null;
      await namingDisconnected(context, (told) =>
        catchUp(shard.access, { old, target, told }, context.signal),
      );
      return null;
    },
  };
}

/** Reports disconnected clients in the job and in the log, also when the work fails. */
async function namingDisconnected<T>(
  step: StepContext<Services>,
  work: (told: (text: string) => void) => Promise<T>,
): Promise<T> {
  const said: string[] = [];
  try {
    return await work((text) => {
      step.services.logger.warn({ job: step.jobId }, text);
      said.push(text);
    });
  } finally {
    for (const text of said) await step.note(text);
  }
}

function switchStep(prepared: ManualSwitchPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'switch',
    title: `move the primary from ${colonAddress(prepared.old)} to ${colonAddress(prepared.target)}`,
    deadlineMs: switchMs,
    retry: once,
    run: (context) =>
      context.services.shards.alone(shardId(prepared.shardId), () => switchNow(context, prepared)),
  };
}

async function switchNow(step: StepContext<Services>, prepared: ManualSwitchPrepared): Promise<Json> {
  // Read after the health loop is suspended, because a failover may have happened before.
  const { context, old, target, primary } = await situation(step, prepared);
  if (primary?.id === target.id) return { pause_ms: null };
  if (primary?.id !== old.id) {
    throw new KlusterError(
      'switchover_refused',
      `the primary is now ${primary === undefined ? 'unknown' : colonAddress(primary)} instead of ${colonAddress(old)}`,
      { code: 70_033 },
    );
  }
  requireWhole(context.shard);
  const record = (name: string, text: string, errorCode?: number): Promise<void> => {
    const row: ShardStep = {
      switchType: 'manual',
      // One job may switch several shards.
      task: `job-${String(step.jobId)}-shard-${String(prepared.shardId)}`,
      step: name,
      text,
      old,
      successor: target,
      ...(errorCode === undefined ? {} : { errorCode }),
    };
    return context.ledger.addStep(row, step.signal);
  };
  await record('begin', `requested: ${colonAddress(target)} becomes the primary; it has caught up`);
  const inGroup = prepared.isLeaving === true ? leaveAsPrimary : switchGroup;
  const switching = context.cluster.haMode === 'mgr' ? inGroup : switchOver;
  try {
    const { pauseMs, phases, unfinished } = await namingDisconnected(step, (told) =>
      switching({ context, old, target, at: step.faultPoint, told }, step.signal),
    );
    await record(
      'promote',
      `${colonAddress(target)} is the primary; writes paused for ${String(pauseMs)} ms: ${phases}`,
    );
    for (const what of unfinished) await step.note(`the health checks continue with: ${what}`);
    return { pause_ms: pauseMs };
  } catch (error) {
    step.signal.throwIfAborted();
    const { message, code } = toKlusterError(error);
    await record('Fail', message, code);
    throw error;
  }
}

/**
 * Refuses a degraded shard. The new primary would wait for the full number of acknowledgements, and too few
 * nodes may have the latest commits.
 */
function requireWhole({ name, acknowledgements, fullsyncLevel }: Shard): void {
  if (acknowledgements >= fullsyncLevel) return;
  throw new KlusterError(
    'switchover_refused',
    `${name} is degraded: its commits wait for ${String(acknowledgements)} instead of ${String(fullsyncLevel)} acknowledgements`,
    { code: 70_007 },
  );
}

function settleStep(prepared: ManualSwitchPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'settle',
    title: `wait until all nodes follow ${colonAddress(prepared.target)}`,
    deadlineMs: settleMs,
    async run(step) {
      const shard = { id: shardId(prepared.shardId), name: prepared.shardName };
      // After a failover in between there is nothing to wait for.
      const isPrimary = ({ nodes }: ShardContext): boolean =>
        nodes.some(({ id, memberState }) => id === prepared.target.id && memberState === 'source');
      await awaitRepairs(step, shard, (context) => !isPrimary(context));
      return null;
    },
  };
}
