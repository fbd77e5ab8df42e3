import { linkedSignal, unlessStalled } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { pause, sleep } from '../../../base/core/timing.ts';
import {
  cloneFrom,
  isDonorBusy,
  readCloneProgress,
  readCloneStatus,
  restoreAfterClone,
  stopClone,
  type CloneStatus,
} from '../../../base/engines/mysql/replication/clone.ts';
import { liftCloneLimit } from '../../../base/engines/mysql/local-clone.ts';
import { endTracking } from '../../../base/engines/mysql/copies/page-tracking.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { endHungCommits } from './waiting-commits.ts';
import { type NodePlace, type ShardNow } from './shard-now.ts';
import {
  readComparedValues,
  setComparedValues,
} from '../../../base/engines/mysql/replication/clone-conditions.ts';
import { longestStatementMs } from '../../../base/engines/long-statement.ts';
import { reportProgress, trackProgress } from '../../../base/core/progress.ts';

type Context = StepContext<Services>;

/** In ms without progress, for steps that clone. They show none while their donor is copied for another node. */
export const cloneDeadlineMs = 48 * 3_600_000;

/** In ms; a transfer without progress for this time counts as broken. */
const stallMs = 120_000;
const progressIntervalMs = 1000;
/** In ms without progress; for the restart at the end of a clone, including recovery. */
const restartMs = 600_000;
const pollMs = 100;
const busyDonorMs = 500;

export interface CloneInto {
  readonly target: NodePlace;
  readonly source: HostPort;
  /** In MiB/s; 0: no limit. */
  readonly limitMbPerSecond: number;
}

/**
 * Copies the data of `source` to a node that was just created from the template. Returns when the node works
 * again. Can be repeated: an abandoned clone is stopped and started again; a complete one is not repeated.
 * While another node gets the data of `source`, this one waits: for hours, if the data are large.
 * @throws KlusterError storage_install_failed with the server's reason
 */
export async function cloneNode(context: Context, now: ShardNow, into: CloneInto): Promise<void> {
  const { target } = into;
  const before = await settledStatus(context, now, target);
  if (before?.state === 'Completed') return;
  await endHungCommits(context, now, into.source);
  for (let attempt = 1; ; attempt += 1) {
    const failure = await attemptClone(context, now, into);
    if (failure === null) return;
    if (!isDonorBusy(failure)) {
      const pair = `${colonAddress(into.source)} into ${colonAddress(target)}`;
      throw new KlusterError('storage_install_failed', `the clone of ${pair} failed: ${failure}`);
    }
    if (attempt === 1)
      await context.note(`waiting until ${colonAddress(into.source)} has ended another copy`);
    // If the other copy belongs to a backup, it must not be slow now: the shard may lack a replica.
    await now.access.mysql(into.source, context.signal, liftCloneLimit);
    await sleep(busyDonorMs, context.signal);
  }
}

/** @returns why the clone has failed; null if the node has the data */
async function attemptClone(context: Context, now: ShardNow, into: CloneInto): Promise<string | null> {
  const { target } = into;
  const ended = await now.access.mysql(into.source, context.signal, async (donor) => {
    await endTracking(donor);
    const values = await readComparedValues(donor);
    await now.access.mysql(target, context.signal, (session) => setComparedValues(session, values));
    return runClone(context, now, into);
  });
  const status = await outcome(context, now, target);
  if (status?.state === 'Completed') return null;
  await now.access.mysql(target, context.signal, restoreAfterClone);
  return status === null || status.error === '' ? ended : status.error;
}

/**
 * Makes sure that the node's server runs before a copy. A server that no longer starts, because an earlier
 * copy was interrupted, is created again from the template.
 */
export async function startForClone(context: Context, target: NodePlace): Promise<void> {
  const { services, signal, jobId, attempt } = context;
  const agent = services.agents.of(target);
  try {
    await agent.start(target.instanceId, { signal });
  } catch (error) {
    signal.throwIfAborted();
    const isBroken =
      error instanceof KlusterError && ['instance_start_failed', 'agent_refused'].includes(error.kind);
    if (!isBroken) throw error;
    const key = `job${String(jobId)}-${String(attempt)}-${String(Date.now())}`;
    await agent.remake(target.instanceId, key, { signal });
  }
}

/** Waits until no clone is running and returns the state of the last one. */
async function settledStatus(
  { signal }: Context,
  now: ShardNow,
  target: NodePlace,
): Promise<CloneStatus | null> {
  for (;;) {
    const status = await now.access.mysql(target, signal, async (session) => {
      const found = await readCloneStatus(session);
      if (found?.state === 'In Progress') {
        await stopClone(session, found).catch((error: unknown) => {
          // Ignored, because the clone may have ended in the meantime.
          if (!(error instanceof EngineSqlError) || error.connectionLost) throw error;
        });
      }
      return found;
    });
    if (status?.state !== 'In Progress') return status;
    await sleep(pollMs, signal);
  }
}

/**
 * Runs the clone statement. After a success the server restarts, so the connection is lost.
 * @returns the text of the error that ended the statement
 */
async function runClone({ signal }: Context, now: ShardNow, into: CloneInto): Promise<string> {
  const { target, source, limitMbPerSecond } = into;
  const order = { donor: source, account: now.access.account('replication'), limitMbPerSecond };
  const stalled = linkedSignal(signal);
  const watching = linkedSignal(signal);
  const watch = watchProgress(now, target, watching.signal).then((reason) => {
    if (reason !== null) stalled.abort(new KlusterError('storage_install_failed', reason));
  });
  try {
    signal.throwIfAborted();
    await now.access.mysql(target, stalled.signal, (session) =>
      cloneFrom(session, order, longestStatementMs),
    );
    return 'the statement ended without a restart';
  } catch (error) {
    signal.throwIfAborted();
    return errorText(error);
  } finally {
    stalled.release();
    watching.release();
    watching.abort(new Error('the clone has ended'));
    await watch;
  }
}

/** Returns the reason when there is no progress for too long; null when the signal is aborted. */
async function watchProgress(now: ShardNow, target: HostPort, signal: AbortSignal): Promise<string | null> {
  let last = -1;
  let changedAt = performance.now();
  while (!signal.aborted) {
    await pause(progressIntervalMs, signal);
    if (signal.aborted) break;
    const transferred = await now.access.mysql(target, signal, readCloneProgress).then(
      (progress) => progress.transferred,
      () => last,
    );
    if (transferred !== last) {
      last = transferred;
      reportProgress(signal);
      changedAt = performance.now();
    }
    if (performance.now() - changedAt > stallMs) {
      return `no data were transferred for ${String(stallMs / 1000)} s, after ${String(last)} bytes`;
    }
  }
  return null;
}

/** The state of the clone as reported by the server after its restart, which its agent does. */
async function outcome(context: Context, now: ShardNow, target: NodePlace): Promise<CloneStatus | null> {
  const agent = context.services.agents.of(target);
  return unlessStalled(restartMs, context.signal, async (signal) => {
    const reached = trackProgress(signal);
    for (;;) {
      try {
        const status = await now.access.mysql(target, signal, readCloneStatus);
        if (status?.state !== 'In Progress') return status;
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof EngineSqlError) || !error.connectionLost) throw error;
        const { state, lastExit, advances } = await agent.instance(target.instanceId, { signal });
        if (advances !== undefined) reached(advances);
        if (state === 'failed') {
          throw new KlusterError(
            'storage_install_failed',
            `${target.instanceId} does not start after the clone: ${lastExit?.reason ?? 'no reason known'}`,
          );
        }
      }
      await sleep(pollMs, signal);
    }
  });
}
