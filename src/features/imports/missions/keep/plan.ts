import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { KeyedMutex } from '../../../../control/jobs/keyed-mutex.ts';
import type { ImportRecord } from '../../../../control/catalog/imports/imports.ts';
import { completePlan, revisePlan } from '../../engines/postgres/check/revise-plan.ts';
import type { DefineRequest } from '../../engines/postgres/define/define-target.ts';
import { changedDefinitions } from '../../engines/postgres/definitions/fingerprint.ts';
import { addressOf, importNow, onSource, type Scope } from './sides.ts';
import { targetOf } from './target.ts';
import { keepWorker, replacePlan, stopImport } from './worker.ts';

const turns = new KeyedMutex();

export const followsDefinitions = ({ phase, failure }: ImportRecord): boolean =>
  failure === null && ['copying', 'comparing', 'following'].includes(phase);

/** Runs work during which the plan is not revised. The plan of an earlier version is completed first. */
export async function withPlan<T>(
  scope: Scope,
  id: number,
  work: (request: DefineRequest) => Promise<T>,
): Promise<T> {
  const one = await importNow(scope, id);
  return turns.run(one.name, async () => {
    const request = { ...(await targetOf(scope, one, 'following')), source: await addressOf(scope, id) };
    if (request.plan.revision !== undefined) return work(request);
    const plan = await completePlan(request);
    await replacePlan(scope, one, plan);
    return work({ ...request, plan });
  });
}

/** Gives the operation a new plan when it asks for one, or stops the import if there can be none. */
export async function keepPlan(scope: Scope, one: ImportRecord): Promise<void> {
  const facts = await keepWorker(scope, one.id);
  if (facts === null || !('stage' in facts) || facts.definitions !== 'outdated') return;
  await withPlan(scope, one.id, async (request) => {
    const plan = await revisePlan(request);
    if (plan instanceof KlusterError) return stopImport(scope, one.id, plan);
    scope.services.logger.info(
      { import: one.id, revision: plan.revision?.number, droppedTables: plan.revision?.discarded.length },
      'an import follows DDL of its source',
    );
    return replacePlan(scope, one, plan, one.turn);
  });
}

/**
 * The operation may copy for days before it asks for a new plan. Until then the user can take DDL back.
 * @throws KlusterError import_source_changed if the import would stop
 */
export async function foreseeObstacles(scope: Scope, id: number): Promise<void> {
  const request = await withPlan(scope, id, (present) => Promise.resolve(present));
  const changes = await onSource(scope, id, (source) => changedDefinitions(source, request.plan.fingerprint));
  const plan = changes.length === 0 ? null : await revisePlan(request);
  if (plan instanceof KlusterError)
    throw new KlusterError(
      plan.kind,
      `${plan.message}. Take it back, or the import stops when its present copy or comparison ends`,
    );
}
