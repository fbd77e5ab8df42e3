import { clusterId } from '../../../../base/core/ids.ts';
import { keptMemo } from '../../../../control/catalog/moves/former-tables.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { RepartitionParas } from './parameters.ts';
import type { RepartitionPrepared } from './prepared.ts';
import { openParts, unmarkSource } from './source-steps.ts';

const dayMs = 86_400_000;
const defaultDays = 7;

/** Records the old tables under the number of this job, so that they can be dropped now or later. */
export function recordSource(
  { del_src_table: asksForDrop = false, del_resv_day: days = defaultDays }: RepartitionParas,
  { from, tables, keepsOldTables = false }: RepartitionPrepared,
): Step<Services> {
  const drops = asksForDrop && !keepsOldTables;
  return {
    kind: 'step',
    key: 'record_source',
    title: drops ? `schedule the drop of the old tables in ${String(days)} days` : 'record the old tables',
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal, jobId } = context;
      const { catalog } = services;
      const oldTables = tables.map((table) => table.from);
      // These stay open, so that the drop of the old tables refuses to delete their rows.
      const late = await openParts(context, jobId, from, oldTables);
      if (late.length > 0)
        await context.note(
          `partitions were added after the last changes were copied. They accept writes, and the new tables lack their rows: ${late.join(', ')}`,
        );
      await unmarkSource(context, from.cluster);
      const dropAt = drops ? Date.now() + days * dayMs : null;
      const info = { database: from.database, tables: oldTables, dropAt };
      const former = { job: jobId, clusterId: clusterId(from.cluster), info };
      const memo = dropAt === null ? keptMemo : `dropped at ${new Date(dropAt).toISOString()}`;
      await catalog.database.write((sql) => catalog.formerTables.insert(sql, former, memo), signal);
      return null;
    },
  };
}
