import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames, type Definition } from '../../../core/definitions.ts';
import { copiedTables, leaveOut, omissionsOf, omittedNames } from '../../../core/left-out.ts';
import { firstRevision, nextRevision } from '../../../core/next-revision.ts';
import { placementFindings, revisedPlacement } from '../../../core/placement.ts';
import { shownName, type ImportPlan, type Omissions, type PlannedTable } from '../../../core/plan.ts';
import type { DefineRequest } from '../define/define-target.ts';
import { requireProgress } from '../define/progress.ts';
import { targetDatabase, withMaintenance, withTarget } from '../define/target-session.ts';
import { serverVersion } from '../definitions/catalog-query.ts';
import { changedDefinitions, requireSameDefinitions } from '../definitions/fingerprint.ts';
import { definitionsOf } from '../definitions/read-definitions.ts';
import { readSteadily } from '../definitions/read-source.ts';
import { withSource } from '../source-connection.ts';
import { virtualFindings } from './key-findings.ts';
import { catalogOptions, plannedDefinitions, plannedRelations, readAll, type Read } from './reading.ts';
import { readServer, rightFindings } from './source-access.ts';

/** Changes that the fingerprint shows, and the inventory does not. */
const unfollowed = /^(?:role |the database |settings of the database |extension .*\(changed\)$)/u;

/** A table keeps its place, also if another one takes its name. The cluster places new ones. */
function asPlanned(tables: readonly PlannedTable[], { tables: former }: ImportPlan): readonly PlannedTable[] {
  const byOid = new Map(former.map((one) => [one.oid, one]));
  const byName = new Map(former.map((one) => [shownName(one), one]));
  const mirrored = new Set(
    former.filter(({ placement }) => placement.kind === 'mirrored').map(({ root }) => root.oid),
  );
  return tables.map((table) => {
    const same = byOid.get(table.oid);
    const model = table.root.oid === table.oid ? (same ?? byName.get(shownName(table)) ?? table) : table;
    // The import has set FULL.
    const { replicaIdentity, replicaIndex } = table.replicaIdentity === 'full' ? (same ?? table) : table;
    return {
      ...table,
      replicaIdentity,
      replicaIndex,
      placement: mirrored.has(table.root.oid) ? { kind: 'mirrored' } : revisedPlacement(table, model),
    };
  });
}

/** An earlier version has stored the causes and their consequences in one list. */
function presentOmissions(all: readonly Definition[], plan: ImportPlan): Omissions {
  if (plan.omissions !== undefined) return omissionsOf(all, plan.omissions);
  const chosen = plan.fingerprint.ignored ?? [];
  const explained = leaveOut(all, chosen).names;
  return omissionsOf(all, { names: [...chosen, ...plan.leftOut.filter((name) => !explained.has(name))] });
}

async function arrange(source: SqlSession, read: Read, plan: ImportPlan, targetVersion: number) {
  const { catalogs } = read.definitions;
  const tables = asPlanned(read.relations.tables, plan);
  const all = definitionsOf(catalogs, { tables, targetVersion });
  const omissions = presentOmissions(all, plan);
  const left = leaveOut(all, omittedNames(all, omissions));
  const copied = copiedTables(tables, (id) => catalogs.names.get(id) ?? id, left);
  const relations = plannedRelations(read, copied.tables, left);
  const rights = await rightFindings(source, relations, (await readServer(source)).role);
  const findings = [
    ...left.findings,
    ...copied.findings,
    ...rights.findings,
    ...relations.tables.flatMap(placementFindings),
    ...virtualFindings(relations.tables, read.virtualTables),
  ];
  const obstacles = [
    ...findings
      .filter(({ severity }) => severity === 'error')
      .map(({ object, problem }) => `${object} (${problem})`),
    ...all.flatMap(({ name, refusal, isOptional }) =>
      refusal === undefined || isOptional === true || left.names.has(name)
        ? []
        : `${name} (${refusal.problem})`,
    ),
  ];
  return {
    ...relations,
    ...plannedDefinitions(read, { tables: relations.tables, targetVersion }, left.names),
    omissions,
    leftOut: [...left.names],
    obstacles,
  };
}

const readAgain = (source: SqlSession, { fingerprint }: ImportPlan) =>
  readSteadily(source, fingerprint.ignored ?? [], () => readAll(source));

/**
 * The plan for the definitions that the source has now, or why there is none. It changes nothing. What it throws may pass.
 */
export async function revisePlan(request: DefineRequest): Promise<ImportPlan | KlusterError> {
  const { plan, signal } = request;
  const { revision, inventory } = plan;
  if (revision === undefined || inventory === undefined)
    throw new TypeError('a plan without an inventory is revised');
  const { late, version } = await withTarget(request, targetDatabase(request), async (session) => ({
    ...(await requireProgress(session, request)),
    version: await serverVersion(session),
  }));
  const work = async (source: SqlSession): Promise<ImportPlan | KlusterError> => {
    const { result: read, fingerprint } = await readAgain(source, plan);
    const { items, obstacles, ...planned } = await arrange(source, read, plan, version);
    const next = nextRevision({ revision, inventory }, items, late);
    const changes = await changedDefinitions(source, plan.fingerprint);
    // Default privileges can also differ because an earlier version has written their statements in another way.
    const hasNewDefaults = changes.some((change) => change.startsWith('default privileges of '));
    const fixed = next.fixed
      .filter((name) => hasNewDefaults || !name.startsWith('default acl'))
      .map((name) => `${name} (changed)`);
    const all = [...obstacles, ...changes.filter((change) => unfollowed.test(change)), ...fixed];
    return all.length === 0
      ? { ...plan, ...planned, fingerprint, revision: next.revision }
      : new KlusterError(
          'import_source_changed',
          `the import cannot follow this DDL on the source: ${someNames(all)}`,
        );
  };
  return withSource(request.source, signal, work, catalogOptions);
}

/**
 * Completes the plan of an earlier version. That version has counted the same steps, but read them for each attempt.
 * @throws KlusterError import_source_changed
 */
export async function completePlan(request: DefineRequest): Promise<ImportPlan> {
  const { plan, signal } = request;
  const targetVersion = await withMaintenance(request, serverVersion);
  const work = async (source: SqlSession): Promise<ImportPlan> => {
    const { result: read } = await readAgain(source, plan);
    await requireSameDefinitions(source, plan.fingerprint);
    const context = { tables: plan.tables, targetVersion };
    const { items, inventory } = plannedDefinitions(read, context, plan.leftOut);
    const omissions = presentOmissions(definitionsOf(read.definitions.catalogs, context), plan);
    return { ...plan, omissions, inventory, revision: firstRevision(items) };
  };
  return withSource(request.source, signal, work, catalogOptions);
}
