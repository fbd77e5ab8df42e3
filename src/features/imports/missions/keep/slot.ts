import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { numberOf, textOrNull } from '../../../../base/engines/sql.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { sizeText } from '../../../../base/core/size-text.ts';
import { stopPublishing } from '../../engines/postgres/rows/publication.ts';
import { changeImport, importNow, onSource, type Scope } from './sides.ts';
import { keepWorker, stopImport } from './worker.ts';

/** A copy that has started again has a second, temporary slot. */
const slotsQuery = `
  SELECT max(pg_current_wal_lsn() - restart_lsn) AS kept,
         max(pg_current_wal_lsn() - confirmed_flush_lsn) FILTER (WHERE NOT temporary) AS behind
    FROM pg_replication_slots WHERE starts_with(slot_name::text, $1)`;

async function measure(scope: Scope, { id, name, slotLimitBytes }: ImportRecord): Promise<void> {
  const [row] = await onSource(scope, id, (session) => session.rows(slotsQuery, [name]));
  if (row === undefined || textOrNull(row, 'kept') === null) return;
  const keptBytes = numberOf(row, 'kept');
  const lagBytes = textOrNull(row, 'behind') === null ? null : numberOf(row, 'behind');
  await changeImport(scope, id, { slotSeen: { at: Date.now(), keptBytes, lagBytes } });
  if (keptBytes <= slotLimitBytes) return;
  const why = `the source kept ${sizeText(keptBytes)} of WAL for the import, and the limit is ${sizeText(slotLimitBytes)}; so its slot is dropped`;
  await stopImport(scope, id, new KlusterError('import_slot_lost', why));
}

const turns = new KeyedMutex();

const isUseless = ({ phase, failure, cutOverAt }: ImportRecord): boolean =>
  failure !== null || cutOverAt !== null || phase === 'cancelling';

/**
 * Stops the import if the source keeps too much WAL for it, and drops a slot that is of no use any more. It waits neither
 * for the cluster nor for a switch: without the slot an undecided cut-over fails, and a decided one needs no changes.
 */
export async function keepSlot(scope: Scope, id: number): Promise<void> {
  const { name } = await importNow(scope, id);
  await turns.run(name, async () => {
    const before = await importNow(scope, id);
    if (!before.hasSlot || before.phase === 'defining' || before.sourceEnd === 'lost') return;
    if (!isUseless(before)) await measure(scope, before);
    if (!isUseless(await importNow(scope, id))) return;
    await keepWorker(scope, id);
    await onSource(scope, id, (session) => stopPublishing(session, name, scope.signal));
    await changeImport(scope, id, { hasSlot: false });
  });
}
