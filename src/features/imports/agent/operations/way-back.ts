import { defineOperation, type OperationContext } from '../../../../agent/operations/operation.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { doubledDelayMs, sleep } from '../../../../base/core/timing.ts';
import { isRefusal, isResumable } from '../../../../base/engines/faults.ts';
import { startPeriodic } from '../../../../base/system/periodic.ts';
import { ImportRequest } from '../../core/import-request.ts';
import type { WayBackFacts } from '../../core/way-back.ts';
import { RowNotFound } from '../../engines/postgres/way-back/net-changes.ts';
import { followBack } from '../way-back/follow-back.ts';
import { openRequest } from './open-request.ts';

const delays = { firstDelayMs: 20, maximumDelayMs: 2000 };
/** In ms; how often the lag is reported while no round ends. */
const reportMs = 500;
/**
 * In a row. A snapshot can have a transaction without an earlier one of another shard, and a table is missing for a moment
 * while it moves.
 */
const mostRefusals = 6;

async function persevere(context: OperationContext, request: ImportRequest): Promise<never> {
  const { signal } = context;
  const { source, comps, logAccount } = openRequest(context.secret, request);
  const now = { currentAt: 0, failures: 0, refusals: 0, stale: new Array<number>() };
  let reason: string | null = null;
  const report = (lagMs = now.currentAt === 0 ? null : Math.max(0, Date.now() - now.currentAt)): void => {
    const facts: WayBackFacts = { lagMs, error: reason };
    context.report({ doing: reason === null ? 'following' : 'waiting', done: 0, total: 0, facts });
  };
  const reporting = startPeriodic({
    intervalMs: reportMs,
    work: () => Promise.resolve(Date.now() - now.currentAt > reportMs ? report() : undefined),
  });
  const events = {
    resumed(currentAt: number): void {
      now.currentAt = Math.max(now.currentAt, currentAt);
    },
    advanced(currentAt: number, hasWritten: boolean): void {
      // A change has waited since the beginning of the round before.
      const lagMs = hasWritten ? Math.max(0, Date.now() - now.currentAt) : 0;
      Object.assign(now, { currentAt, failures: 0, refusals: 0, stale: [] });
      reason = null;
      report(lagMs);
    },
  };
  try {
    for (;;) {
      // The compute node of this machine comes first after each round that has succeeded.
      const comp = comps[Math.max(0, now.failures - 1) % comps.length];
      if (comp === undefined) throw new TypeError('a cluster without compute nodes');
      const following = { ...events, writer: request, source, comp, logAccount, signal, stale: now.stale };
      const error = await followBack(following).catch((thrown: unknown) => thrown);
      signal.throwIfAborted();
      if (isRefusal(error)) now.refusals += 1;
      else if (!(error instanceof RowNotFound) && !isResumable(error)) throw error;
      if (now.refusals === mostRefusals)
        throw new KlusterError('import_way_back_stopped', errorText(error), { cause: error });
      if (error instanceof RowNotFound) now.stale.push(error.table);
      now.failures += 1;
      reason = errorText(error);
      report();
      await sleep(doubledDelayMs(delays, now.failures), signal);
    }
  } finally {
    await reporting.stop();
  }
}

/** Writes the changes of the cluster to the old database after a cut-over, until it is deleted. */
export const wayBackOperation = defineOperation({
  name: 'import-way-back',
  request: ImportRequest,
  // A later turn must not wait for the earlier one: it shuts that one out.
  subject: () => null,
  run: persevere,
});
