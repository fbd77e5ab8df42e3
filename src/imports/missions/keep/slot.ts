import { KlusterError } from '../../../core/errors/kluster-error.ts';
import { numberOf, textOrNull } from '../../../engines/sql.ts';
import type { ImportRecord } from '../../catalog/imports.ts';
import { sizeText } from '../../core/size-text.ts';
import { changeImport, onSource, type Scope } from './sides.ts';
import { stopImport } from './worker.ts';

/** A copy that has started again has a second, temporary slot. */
const slotsQuery = `
  SELECT max(pg_current_wal_lsn() - restart_lsn) AS kept,
         max(pg_current_wal_lsn() - confirmed_flush_lsn) FILTER (WHERE NOT temporary) AS behind
    FROM pg_replication_slots WHERE starts_with(slot_name::text, $1)`;

/** Stops the import if the source keeps too much WAL for it. It needs neither an agent nor the cluster. */
export async function checkSlot(scope: Scope, { id, name, slotLimitBytes }: ImportRecord): Promise<void> {
  const [row] = await onSource(scope, id, (session) => session.rows(slotsQuery, [name]));
  if (row === undefined || textOrNull(row, 'kept') === null) return;
  const keptBytes = numberOf(row, 'kept');
  const lagBytes = textOrNull(row, 'behind') === null ? null : numberOf(row, 'behind');
  await changeImport(scope, id, { slotSeen: { at: Date.now(), keptBytes, lagBytes } });
  if (keptBytes <= slotLimitBytes) return;
  const why = `the source kept ${sizeText(keptBytes)} of WAL for the import, and the limit is ${sizeText(slotLimitBytes)}; so its slot is dropped`;
  await stopImport(scope, id, new KlusterError('import_slot_lost', why));
}
