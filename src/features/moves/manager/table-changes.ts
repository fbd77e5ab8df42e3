import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { ownJob } from '../../../control/jobs/directory.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Resources } from '../../../base/system/resources.ts';
import { repeatOnChanges } from '../../../control/manager/repeat-in-term.ts';
import { assignJob, changesWithoutJob } from '../catalog/table-changes.ts';

/** In ms; a statement that rewrites a table waits for its job. */
const intervalMs = 500;

/** Starts a job for each long DDL statement of a compute node. */
export function startTableChanges(services: Services, resources: Resources): void {
  const { catalog, jobs, logger } = services;
  const work = async (signal: AbortSignal): Promise<boolean> => {
    const changes = await catalog.database.peek(changesWithoutJob, signal);
    for (const { token, cluster, table } of changes) {
      const order = ownJob('change_table', { cluster_id: String(cluster), statement: token });
      try {
        const job = await jobs.submit({ ...order, idempotencyKey: `table-change-${token}` });
        await catalog.database.write((sql) => assignJob(sql, token, job), signal);
      } catch (error) {
        signal.throwIfAborted();
        // Others must not wait for it.
        logger.warn({ table, reason: errorText(error) }, 'a long DDL statement has got no job');
      }
    }
    return changes.length > 0;
  };
  repeatOnChanges(services, { name: 'table changes', intervalMs, work }, resources);
}
