import type { TableBackup } from '../../../../control/catalog/backups/table-backups.ts';
import { clusterId, jobId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import type { LogicalBackupPrepared, StoredEntry } from './backup-prepared.ts';
import { storedTables } from './store-tables-step.ts';

/** Rows for consoles, which also contain the schedule. */
const deadlineMs = 60_000;

/** Records the schedule, and that the tables are being copied. */
export function recordBeginning(prepared: LogicalBackupPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'begin',
    title: 'record the schedule',
    deadlineMs,
    async run(context) {
      await putRows(context, prepared, (entry) => {
        if (entry.isStored) return newRow(context, prepared, entry);
        const former = formerRow(prepared, entry);
        return former === null ? null : { ...former, window: '' };
      });
      return null;
    },
    async undo(context) {
      const { database, tableBackups } = context.services.catalog;
      const id = clusterId(prepared.clusterId);
      const rows = await database.read((sql) => tableBackups.list(sql, id), context.signal);
      // `recordCopies` has the last word on tables that were copied before the job failed.
      const isLeft = ({ tables }: StoredEntry): boolean =>
        rows.some((row) => row.tables === tables && row.job === context.jobId && row.state === 'ongoing');
      const entries = prepared.entries.filter((entry) => !entry.isStored || isLeft(entry));
      await putRows(context, { ...prepared, entries }, (entry) => failedRow(context, prepared, entry));
    },
  };
}

/** Records which tables have a new copy. Daily copies that have failed are tried again. */
export function recordCopies(
  prepared: LogicalBackupPrepared,
  storePath: (index: number) => string,
): Step<Services> {
  return {
    kind: 'step',
    key: 'record',
    title: 'record the copies',
    deadlineMs,
    async run(context) {
      const stored = prepared.entries.filter(({ isStored }) => isStored);
      const results = new Map(
        prepared.entries.flatMap((entry, index) =>
          entry.isStored ? [[entry.tables, context.outputOf(storePath(index), storedTables)] as const] : [],
        ),
      );
      await putRows(context, { ...prepared, entries: stored }, (entry) => {
        const result = results.get(entry.tables);
        if (result === undefined || result.error !== null) {
          const failed = failedRow(context, prepared, entry);
          return failed === null ? null : { ...failed, window: entry.window };
        }
        return { ...newRow(context, prepared, entry), state: 'done', host: result.host };
      });
      return null;
    },
  };
}

/** Replaces the row of each entry; null: there is none any more. */
async function putRows(
  { services, signal }: Context,
  { clusterId: id, entries }: LogicalBackupPrepared,
  rowOf: (entry: StoredEntry) => TableBackup | null,
): Promise<void> {
  const { database, tableBackups } = services.catalog;
  await database.write(async (sql) => {
    for (const entry of entries) {
      const row = rowOf(entry);
      if (row === null) await tableBackups.remove(sql, { clusterId: clusterId(id), tables: entry.tables });
      else await tableBackups.put(sql, row);
    }
  }, signal);
}

const newRow = (
  { jobId: job }: Context,
  { clusterId: id, storage, isEncrypted }: LogicalBackupPrepared,
  { tables, scope, window }: StoredEntry,
): TableBackup => ({
  clusterId: clusterId(id),
  tables,
  scope,
  window,
  job,
  state: 'ongoing',
  host: '',
  storage,
  isEncrypted,
});

function formerRow(
  { clusterId: id }: LogicalBackupPrepared,
  { tables, former }: StoredEntry,
): TableBackup | null {
  if (former === null) return null;
  return { ...former, job: jobId(former.job), clusterId: clusterId(id), tables };
}

/** The former row with the time of this attempt. Tables without an earlier copy have no row. */
function failedRow(
  { jobId: job }: Context,
  prepared: LogicalBackupPrepared,
  entry: StoredEntry,
): TableBackup | null {
  const former = formerRow(prepared, entry);
  return former === null || !entry.isStored ? former : { ...former, job, state: 'failed' };
}
