import { KeyedMutex } from '../../../jobs/keyed-mutex.ts';
import type { ImportRecord } from '../../catalog/imports.ts';
import { beforeCutOver } from '../../core/import-status.ts';
import { removeFromSource } from '../../engines/postgres/rows/publication.ts';
import { cleanUp } from './clean-up.ts';
import { changeImport, importNow, onSource, type Scope } from './sides.ts';
import { settle } from './switch.ts';
import { keepWorker } from './worker.ts';

const turns = new KeyedMutex();

/** Runs work that changes which side has the writes, or that removes the import. No other such work runs meanwhile. */
export async function alone<T>(
  scope: Scope,
  id: number,
  work: (one: ImportRecord) => Promise<T>,
): Promise<T> {
  const { name } = await importNow(scope, id);
  return turns.run(name, async () => work(await importNow(scope, id)));
}

const isSwitching = ({ phase }: ImportRecord): boolean => phase === 'cutting_over' || phase === 'returning';
const isEnding = ({ phase }: ImportRecord): boolean => phase === 'cancelling' || phase === 'finishing';

const hasUselessSlot = ({ phase, failure, hasSlot }: ImportRecord): boolean =>
  hasSlot &&
  (phase === 'cut_over' || (failure !== null && [...beforeCutOver, 'cutting_over'].includes(phase)));

/** Whether `advance` has something to do. */
export const isUnsettled = (one: ImportRecord): boolean => [isSwitching, isEnding, hasUselessSlot].some((test) => test(one));

async function dropSlot(scope: Scope, { id, name }: ImportRecord): Promise<void> {
  await keepWorker(scope, id);
  await onSource(scope, id, (session) => removeFromSource(session, name, scope.signal));
  await changeImport(scope, id, { hasSlot: false });
}

/** The import, when it is known which side has the writes. */
export function settled(scope: Scope, id: number): Promise<ImportRecord> {
  return alone(scope, id, (one) => (isSwitching(one) ? settle(scope, one) : Promise.resolve(one)));
}

/**
 * Does what follows from the record of an import. Jobs call it, and so does the watch, because a job can fail or be cancelled
 * while a server is away.
 */
export function advance(scope: Scope, id: number): Promise<ImportRecord> {
  return alone(scope, id, async (found) => {
    // First, because the disk of the source must not wait for the cluster.
    if (hasUselessSlot(found) && isSwitching(found)) await dropSlot(scope, found);
    const one = isSwitching(found) ? await settle(scope, found) : found;
    if (hasUselessSlot(one)) await dropSlot(scope, one);
    if (isEnding(one)) await cleanUp(scope, one);
    return importNow(scope, id);
  });
}
