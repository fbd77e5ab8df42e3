import { keptMemo } from '../../../control/catalog/moves/former-tables.ts';
import { isJobOfXpanel } from '../../../control/catalog/xpanel.ts';
import { ownJob } from '../../../control/jobs/directory.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { repeatInTerm } from '../../../control/manager/repeat-in-term.ts';
import type { Resources } from '../../../base/system/resources.ts';

const intervalMs = 60_000;

/** After a table move, submits the jobs that drop the old tables when they are due. */
export function startScheduledDrops(services: Services, resources: Resources): void {
  const { catalog, jobs } = services;
  const work = async (signal: AbortSignal): Promise<void> => {
    const later = await catalog.database.peek((sql) => catalog.formerTables.list(sql), signal);
    const unwritable = await catalog.database.peek((sql) => catalog.sides.unwritable(sql), signal);
    for (const { job, clusterId, status, info } of later) {
      if (status !== 'not_started' || info.dropAt === null) continue;
      // Earlier versions scheduled these too. The drop is cancelled at once, because XPanel may delete the user later.
      if (await catalog.database.peek((sql) => isJobOfXpanel(sql, job), signal)) {
        const kept = { job, clusterId, info: { ...info, dropAt: null } };
        await catalog.database.write((sql) => catalog.formerTables.replace(sql, kept, keptMemo), signal);
        continue;
      }
      if (info.dropAt > Date.now() || unwritable.has(clusterId)) continue;
      const paras = { cluster_id: String(clusterId), table_partition_id: String(job) };
      await jobs.submit(ownJob('del_table_partition_source_table', paras));
    }
  };
  repeatInTerm(services, { name: 'scheduled drops', intervalMs, firstMs: 0, work }, resources);
}
