import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { cleanUp } from './clean-up.ts';
import { importNow, type Scope } from './sides.ts';
import { settle } from './switch.ts';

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

export const isSwitching = ({ phase }: ImportRecord): boolean =>
  phase === 'cutting_over' || phase === 'returning';
const isEnding = ({ phase }: ImportRecord): boolean => phase === 'cancelling' || phase === 'finishing';

/** Whether `advance` has something to do. */
export const isUnsettled = (one: ImportRecord): boolean => isSwitching(one) || isEnding(one);

/** The import, when it is known which side has the writes. */
export function settled(scope: Scope, id: number): Promise<ImportRecord> {
  return alone(scope, id, (one) => (isSwitching(one) ? settle(scope, one) : Promise.resolve(one)));
}

/**
 * Settles an interrupted switch, or removes an import that is ending. Jobs call it, and so does the watch, because a job can
 * fail or be cancelled while a server is away.
 */
export async function advance(scope: Scope, id: number): Promise<void> {
  await settled(scope, id);
  await alone(scope, id, (one) => (isEnding(one) ? cleanUp(scope, one) : Promise.resolve()));
}
