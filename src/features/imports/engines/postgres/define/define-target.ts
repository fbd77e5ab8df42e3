import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import { maskedStatement } from '../../../../../base/core/masked-statement.ts';
import { quoteIdentifier } from '../../../../../base/engines/postgres/quote.ts';
import { someNames } from '../../../core/definitions.ts';
import { keptDefinitions } from '../../../core/left-out.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import type { Revision, Steps } from '../../../core/revision.ts';
import type { SourceAddress } from '../../../../../base/core/imports/source-address.ts';
import { serverVersion } from '../definitions/catalog-query.ts';
import { readSourceDefinitions, readSteadily, settingDefinitions } from '../definitions/read-source.ts';
import { unlinkCopiedObjects } from '../gate/large-objects.ts';
import { withSource } from '../source-connection.ts';
import { databaseStatements, readFormerState, restoringStatements } from './database-state.ts';
import { defineRoles, dropRoles, mustRun } from './define-roles.ts';
import {
  endStatement,
  progressStatement,
  readProgress,
  requireProgress,
  startStatements,
} from './progress.ts';
import { readTargetContents, readTargetObjects } from './target-objects.ts';
import {
  dropDatabase,
  hasDatabase,
  targetDatabase,
  trialDatabase,
  withMaintenance,
  withTarget,
  type Target,
  type TargetSession,
} from './target-session.ts';

// Each of these functions can be repeated after it was interrupted.

export interface PlannedTarget extends Target {
  readonly plan: ImportPlan;
}

export interface DefineRequest extends PlannedTarget {
  readonly source: SourceAddress;
  /** The user of the cluster, who gets the ADMIN option for the new roles. */
  readonly administrator?: string | null;
  readonly onProgress?: (done: number, total: number) => void;
}

const withPrepared = <T>(target: Target, work: (session: TargetSession) => Promise<T>): Promise<T> =>
  withTarget(target, targetDatabase(target), async (session) => {
    await target.prepare?.(session);
    return work(session);
  });

/**
 * Creates the database unless it exists, and marks it as that of this import.
 * @throws KlusterError import_target_not_empty
 */
export async function createTargetDatabase(target: PlannedTarget): Promise<void> {
  const database = targetDatabase(target);
  await withMaintenance(target, async (session) => {
    if (!(await hasDatabase(session, database)))
      await session.query(`CREATE DATABASE ${quoteIdentifier(database)} ${target.plan.localeOptions ?? ''}`);
  });
  await withPrepared(target, async (session) => {
    if ((await readProgress(session, target)) !== null) return;
    const names = await readTargetContents(session);
    if (names.length > 0)
      throw new KlusterError(
        'import_target_not_empty',
        `database ${database} of the cluster has ${someNames(names)}`,
      );
    const former = target.plan.isNewDatabase ? null : await readFormerState(session, database);
    await mustRun(session, `database ${database}`, startStatements(target, former));
  });
}

function revisionOf({ revision }: ImportPlan): Revision {
  if (revision === undefined) throw new TypeError('the plan of an earlier version was not completed');
  return revision;
}

/**
 * Runs those that the cluster has not counted yet.
 * @throws KlusterError import_definition_refused
 */
export async function runSteps(
  session: TargetSession,
  request: Target & Pick<DefineRequest, 'onProgress'> & { readonly plan: Pick<ImportPlan, 'searchPath'> },
  part: 'early' | 'late' | 'last',
  { first, list }: Steps,
): Promise<void> {
  const progress = await requireProgress(session, request);
  for (const [place, { name, statements, isOptional }] of list.entries()) {
    const count = first + place + 1;
    if (count <= progress[part]) continue;
    const mark = progressStatement(request, { ...progress, [part]: count });
    try {
      await mustRun(session, name, [...statements, mark], request.plan.searchPath);
    } catch (error) {
      if (!(error instanceof KlusterError && error.kind === 'import_definition_refused')) throw error;
      // The commit of a process that was killed may have ended meanwhile.
      if (isOptional !== true && (await requireProgress(session, request))[part] < count) throw error;
    }
    request.onProgress?.(place + 1, list.length);
  }
}

/**
 * Creates the roles, and all definitions that come before the rows.
 * @throws KlusterError import_source_changed, import_definition_refused
 */
export async function defineTarget(request: DefineRequest): Promise<void> {
  const { plan, source, administrator = null } = request;
  const database = targetDatabase(request);
  // Roles and settings are not in the plan, because they can have secrets.
  const { result: read } = await withSource(source, request.signal, (session) =>
    readSteadily(session, plan.fingerprint.ignored ?? [], () => readSourceDefinitions(session)),
  );
  await withPrepared(request, async (session) => {
    const targetVersion = await serverVersion(session);
    await defineRoles(session, {
      roles: read.roles,
      newRoles: plan.newRoles,
      password: source.password,
      administrator,
    });
    await runSteps(session, request, 'early', revisionOf(plan).early);
    await mustRun(session, `database ${database}`, databaseStatements(read, database, targetVersion));
    const settings = settingDefinitions(read, plan.newRoles, {
      target: database,
      trial: trialDatabase(request),
    });
    for (const { name, statements } of keptDefinitions(settings, plan.leftOut))
      await mustRun(session, name, statements);
  });
}

/** Returns a warning for each view whose query fails with the present rows. A view can need another one through a function. */
async function fillViews(
  session: TargetSession,
  { filledViews = [], searchPath }: ImportPlan,
): Promise<readonly string[]> {
  const refresh = (view: string, how = '') =>
    session.attempt([`REFRESH MATERIALIZED VIEW ${how} ${view}`], searchPath);
  const failed: string[] = [];
  // CONCURRENTLY keeps no reader waiting. It is refused at once for a view without rows or without a unique index.
  for (const view of filledViews)
    if ((await refresh(view, 'CONCURRENTLY')) !== null && (await refresh(view)) !== null) failed.push(view);
  const warnings: string[] = [];
  for (const view of failed) {
    const refusal = await refresh(view);
    if (refusal !== null)
      warnings.push(`The materialized view ${view} could not be refreshed. ${refusal.problem}`);
  }
  return warnings;
}

/**
 * Creates what comes after the rows, and fills the materialized views. Changes may arrive meanwhile. Returns warnings.
 * @throws KlusterError import_definition_refused
 */
export function completeTarget(request: PlannedTarget): Promise<readonly string[]> {
  const { plan } = request;
  const { number, late } = revisionOf(plan);
  return withPrepared(request, async (session) => {
    if (number === 0) await runSteps(session, request, 'late', late);
    return fillViews(session, plan);
  });
}

/** After the cut-over: gives checks, triggers and rules their final form, and refreshes the materialized views. Returns warnings. */
export function activateTarget(target: PlannedTarget): Promise<readonly string[]> {
  return withPrepared(target, async (session) => {
    if ((await readProgress(session, target)) === null) return [];
    const list = target.plan.lastStatements.map((text) => ({ name: text, statements: [text] }));
    await runSteps(session, target, 'last', { first: 0, list });
    const warnings = [...(await fillViews(session, target.plan))];
    for (const statement of target.plan.validations ?? []) {
      const refusal = await session.attempt([statement], target.plan.searchPath);
      if (refusal !== null)
        warnings.push(
          `A check stays NOT VALID, and holds only for new rows. ${maskedStatement(statement)}: ${refusal.problem}`,
        );
    }
    await session.query(endStatement(target));
    return warnings;
  });
}

/** Says whether the database may be dropped: it has the mark of this import, or nothing at all. */
async function emptyDatabase(session: TargetSession, target: PlannedTarget): Promise<boolean> {
  const objects = await readTargetObjects(session);
  const progress = await readProgress(session, target);
  if (progress === null) return objects.length === 0;
  if (progress.former === null) return true;
  await unlinkCopiedObjects(session);
  // The mark goes last. The other schemas of the import are removed by those who made them.
  for (const { name, drop } of objects.filter((one) => !one.name.startsWith(`schema ${target.name}_`)))
    await mustRun(session, `to drop ${name}`, [drop], target.plan.searchPath);
  const database = targetDatabase(target);
  const restoring = await restoringStatements(session, database, progress.former);
  await mustRun(session, `to set database ${database} back`, [...restoring, endStatement(target)]);
  return true;
}

/**
 * Removes what the import has defined: the database if the import has created it, otherwise its objects; and the new roles.
 * Returns warnings.
 */
export function undefineTarget(target: PlannedTarget): Promise<readonly string[]> {
  const database = targetDatabase(target);
  return withMaintenance(target, async (session) => {
    if (await hasDatabase(session, database)) {
      if (!(await withPrepared(target, (inside) => emptyDatabase(inside, target)))) return [];
      if (target.plan.isNewDatabase) await dropDatabase(session, database);
    }
    return dropRoles(session, target.plan.newRoles);
  });
}
