import type { SqlSession } from '../../../engines/sql.ts';
import type { ImportRecord } from '../../catalog/imports.ts';
import { passClusterGate, type Stage } from '../../engines/postgres/gate/cluster-gate.ts';
import { compsOf, planOf, type Scope } from './sides.ts';

/** For the functions that change definitions in the cluster while it refuses this to everybody else. */
export async function targetOf(scope: Scope, one: ImportRecord, stage: Stage) {
  const [comps, plan] = await Promise.all([compsOf(scope, one), planOf(scope, one.id)]);
  const prepare = (session: SqlSession): Promise<void> => passClusterGate(session, one.name, stage);
  return { name: one.name, comps, plan, prepare, signal: scope.signal };
}
