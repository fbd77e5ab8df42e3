import type { SqlSession } from '../../../../base/engines/sql.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { activateTarget } from '../../engines/postgres/define/define-target.ts';
import { passClusterGate, type Stage } from '../../engines/postgres/gate/cluster-gate.ts';
import { changeImport, compsOf, importNow, planOf, type Scope } from './sides.ts';

/** For the functions that change definitions in the cluster while it refuses this to everybody else. */
export async function targetOf(scope: Scope, one: ImportRecord, stage: Stage) {
  const [comps, plan] = await Promise.all([compsOf(scope, one), planOf(scope, one.id)]);
  const prepare = (session: SqlSession): Promise<void> => passClusterGate(session, one.name, stage);
  return { name: one.name, comps, plan, prepare, signal: scope.signal };
}

const turns = new KeyedMutex();

export const needsActivation = ({ cutOverAt, returnedAt, phase, isActivated }: ImportRecord): boolean =>
  cutOverAt !== null && returnedAt === null && phase !== 'finished' && !isActivated;

/**
 * Gives the cluster the definitions that had to wait for the cut-over. Refreshing views can take long, so nothing else waits
 * for it.
 * @returns warnings
 */
export async function activate(scope: Scope, id: number): Promise<readonly string[]> {
  const { name } = await importNow(scope, id);
  return turns.run(name, async () => {
    const one = await importNow(scope, id);
    if (!needsActivation(one)) return [];
    const warnings = await activateTarget(await targetOf(scope, one, 'cut over'));
    for (const reason of warnings)
      scope.services.logger.warn({ import: id, reason }, 'an import has left a view unfilled');
    await changeImport(scope, id, { isActivated: true });
    return warnings;
  });
}
