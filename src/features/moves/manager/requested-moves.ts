import { withValues } from '../../../base/core/user-values.ts';
import { ownJob } from '../../../control/jobs/directory.ts';
import { repeatOnChanges } from '../../../control/manager/repeat-in-term.ts';
import {
  beginRequestedMove,
  endMoveRequest,
  openMoveRequests,
  type MoveRequest,
} from '../catalog/move-requests.ts';
import { loadJobs } from '../../../control/catalog/jobs.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../../base/core/ids.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Resources } from '../../../base/system/resources.ts';

/** In ms; somebody waits for the statement. */
const intervalMs = 1000;

type Mover = Pick<Services, 'catalog' | 'logger'> & { readonly jobs: Pick<Services['jobs'], 'submit'> };

/** Moves the tables for which `ALTER TABLE … SET (shard = …)` was executed on a compute node. */
export function startRequestedMoves(services: Mover, resources: Resources): void {
  const { catalog, logger } = services;
  /** The last errors of requests, by token. */
  const reasons = new Map<string, string>();
  const work = async (signal: AbortSignal): Promise<boolean> => {
    const requests = await catalog.database.peek(openMoveRequests, signal);
    for (const request of requests) {
      const { token, table } = request;
      try {
        await answer(services, request, { reason: reasons.get(token), signal });
        reasons.delete(token);
      } catch (error) {
        signal.throwIfAborted();
        // Others must not wait for it.
        const reason = errorText(error);
        reasons.set(token, reason);
        logger.warn({ table, reason }, 'a requested move will be tried again');
      }
    }
    return requests.length > 0;
  };
  repeatOnChanges(services, { name: 'requested moves', intervalMs, work }, resources);
}

/** @param reason why the last attempt failed */
async function answer(
  services: Mover,
  request: MoveRequest,
  { reason, signal }: { readonly reason: string | undefined; readonly signal: AbortSignal },
): Promise<void> {
  const { job } = request;
  if (job !== null) return endIfDone(services, { ...request, job }, signal);
  if (!request.isOld) return begin(services, request, signal);
  const failure = reason ?? 'no manager has answered in time';
  await services.catalog.database.write((sql) => endMoveRequest(sql, request, failure), signal);
}

async function begin({ catalog, jobs }: Mover, request: MoveRequest, signal: AbortSignal): Promise<void> {
  const { token, cluster, source, target, table } = request;
  const paras = {
    cluster_id: String(cluster),
    src_shard_id: String(source),
    dst_shard_id: String(target),
    table_list: [table],
    with_linked: '1',
  };
  const order = ownJob('expand_cluster', paras);
  try {
    const job = await jobs.submit({ ...order, idempotencyKey: `move-request-${token}` });
    await catalog.database.write((sql) => beginRequestedMove(sql, request, job), signal);
  } catch (error) {
    if (!(error instanceof KlusterError) || error.kind !== 'invalid_parameters') throw error;
    await catalog.database.write((sql) => endMoveRequest(sql, request, error.message), signal);
  }
}

async function endIfDone(
  { catalog }: Pick<Services, 'catalog'>,
  request: MoveRequest & { readonly job: JobId },
  signal: AbortSignal,
): Promise<void> {
  const [job] = await catalog.database.read((sql) => loadJobs(sql, [request.job]), signal);
  if (job !== undefined && job.phase !== 'ended') return;
  const failure =
    job === undefined
      ? 'its job was deleted'
      : job.error && withValues(job.error.message, job.error.user_values);
  await catalog.database.write((sql) => endMoveRequest(sql, request, failure), signal);
}
