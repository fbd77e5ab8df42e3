import { localeOptions } from '../../../../../base/engines/postgres/databases.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { reportOf } from '../../../core/check-report.ts';
import type { Definition } from '../../../core/definitions.ts';
import type { CheckReport, Finding, ImportChoices } from '../../../core/findings.ts';
import {
  copiedTables,
  largeObjects,
  leaveOut,
  omissionsOf,
  unknownNames,
  type LeftOut,
} from '../../../core/left-out.ts';
import { firstRevision } from '../../../core/next-revision.ts';
import { placeTables } from '../../../core/placement.ts';
import type { ImportPlan, PlannedTable } from '../../../core/plan.ts';
import type { SourceAddress } from '../../../../../base/core/imports/source-address.ts';
import { targetDatabase, trialDatabase, type Target } from '../define/target-session.ts';
import { serverVersion } from '../definitions/catalog-query.ts';
import { definitionsOf } from '../definitions/read-definitions.ts';
import { readSteadily, settingDefinitions } from '../definitions/read-source.ts';
import { withSource } from '../source-connection.ts';
import { generatedFindings } from './generated-values.ts';
import { keyFindings, virtualFindings } from './key-findings.ts';
import { chooseLocale } from './locale.ts';
import { catalogOptions, plannedDefinitions, plannedRelations, readAll, type Read } from './reading.ts';
import { roleFindings } from './role-findings.ts';
import {
  readServer,
  replicationFindings,
  rightFindings,
  settingFindings,
  versionFindings,
  type Server,
} from './source-access.ts';
import { readTargetState, type TargetState } from './target-state.ts';
import { tryDefinitions, tryLocale } from './trial.ts';
import { valueFindings } from './values.ts';

export interface CheckRequest extends Target {
  readonly source: SourceAddress;
  /** Those that accept tables; the one with the least data first. */
  readonly shards: readonly number[];
  readonly choices: ImportChoices;
  /** The limit of the copy, for the estimate. */
  readonly bytesPerSecond: number | null;
  /** Reads no rows and tries no definitions, so it gives no plan. It finds the other obstacles in a moment. */
  readonly isQuick?: boolean;
}

export interface CheckResult {
  /** Null if a finding is an error. */
  readonly plan: ImportPlan | null;
  readonly report: CheckReport;
}

function extensionFindings({ extensions }: Read, target: TargetState): readonly Finding[] {
  return extensions.flatMap(({ name, version }): readonly Finding[] => {
    const here = target.extensions.get(name) ?? version;
    if (here === version) return [];
    const problem = `It has version ${version} on the source, and gets ${here} in the cluster.`;
    return [
      {
        severity: 'note',
        topic: 'definition',
        object: `extension ${name}`,
        problem,
        advice: 'Its release notes name the differences.',
      },
    ];
  });
}

async function checkValues(
  source: SqlSession,
  tables: readonly PlannedTable[],
  server: Server & { readonly newOrder: string | null },
  target: TargetState,
) {
  const limits = {
    packetBytes: target.packetBytes,
    targetVersion: target.version,
    hasUncheckedText: server.encoding !== 'UTF8',
    newOrder: server.newOrder,
  };
  const findings: Finding[] = [];
  for (const table of tables) findings.push(...(await valueFindings(source, table, limits)));
  return findings;
}

/** What the choices of the user make of the source. */
function arrange(request: CheckRequest, whole: Read, target: TargetState) {
  const { relations, definitions: read } = whole;
  const newRoles = read.roles.roles.map(({ name }) => name).filter((name) => !target.roles.has(name));
  const databases = { target: targetDatabase(request), trial: trialDatabase(request) };
  const all = (tables: readonly PlannedTable[]): readonly Definition[] => [
    ...definitionsOf(read.catalogs, { tables, targetVersion: target.version }),
    ...settingDefinitions(read, newRoles, databases),
  ];
  const unplaced = all(relations.tables);
  const left = leaveOut(unplaced, request.choices.leaveOut);
  const copied = copiedTables(relations.tables, (id) => read.catalogs.names.get(id) ?? id, left);
  const placed = placeTables(copied.tables, request.choices, request.shards);
  return {
    newRoles,
    left,
    unplaced,
    definitions: all(placed.tables).filter(({ name }) => !left.names.has(name)),
    relations: plannedRelations(whole, placed.tables, left),
    findings: [
      ...unknownNames(unplaced, request.choices.leaveOut),
      ...left.findings,
      ...copied.findings,
      ...placed.findings,
      ...keyFindings(placed.tables),
    ],
  };
}

function accepted(finding: Finding, left: LeftOut): Finding {
  if (finding.object !== largeObjects || !left.names.has(largeObjects)) return finding;
  return { ...finding, severity: 'warning', advice: 'They are left out, as you have chosen.' };
}

async function check(request: CheckRequest, source: SqlSession): Promise<CheckResult> {
  const { bytesPerSecond, isQuick = false } = request;
  const server = await readServer(source);
  const target = await readTargetState(request);
  const { result: read, fingerprint } = await readSteadily(source, request.choices.leaveOut, () =>
    readAll(source),
  );
  const { relations, definitions, left, newRoles, ...arranged } = arrange(request, read, target);
  const rights = await rightFindings(source, relations, server.role);
  const { locale, newOrder, keepsLetters, ...chosen } = await chooseLocale(
    source,
    target,
    request.choices.locale,
    (wanted) => (isQuick ? Promise.resolve(null) : tryLocale(request, wanted)),
  );
  const findings = [
    ...settingFindings(server),
    ...chosen.findings,
    ...(await replicationFindings(request.source, server, request.signal)),
    ...rights.findings,
    ...target.findings,
    ...arranged.findings,
    ...roleFindings(read.definitions, target, request.source.password !== ''),
    ...read.differences.map((finding) => accepted(finding, left)),
    ...virtualFindings(relations.tables, read.virtualTables),
    ...extensionFindings(read, target),
  ];
  const counted = { tables: relations.tables, definitions: definitions.length, bytesPerSecond };
  if (isQuick) return { plan: null, report: reportOf({ ...counted, findings, definitionSeconds: 0 }) };
  const readable = relations.tables.filter(({ oid }) => !rights.closed.has(oid));
  // The planner reads the bodies of functions in indexes, which may name others without their schema.
  await source.rows("SELECT set_config('search_path', $1, false)", [`pg_catalog, ${relations.searchPath}`]);
  findings.push(...(await checkValues(source, readable, { ...server, newOrder }, target)));
  const isStorable = !findings.some(({ topic }) => topic === 'value');
  const trial = await tryDefinitions({ ...request, locale }, definitions, relations.searchPath, (cluster) =>
    generatedFindings(
      { source, cluster },
      { read, tables: isStorable ? readable : [], keepsLetters, targetVersion: target.version },
    ),
  );
  findings.push(...trial.findings);
  const report = reportOf({ ...counted, findings, definitionSeconds: trial.seconds });
  if (findings.some(({ severity }) => severity === 'error')) return { plan: null, report };
  const leftOut = [...left.names, ...trial.leftOut];
  const context = { tables: relations.tables, targetVersion: target.version };
  const { items, ...defined } = plannedDefinitions(read, context, leftOut);
  const plan: ImportPlan = {
    ...relations,
    ...defined,
    leftOut,
    omissions: omissionsOf(arranged.unplaced, { names: [...request.choices.leaveOut, ...trial.leftOut] }),
    newRoles,
    isNewDatabase: target.isNewDatabase,
    localeOptions: localeOptions(locale),
    revision: firstRevision(items),
    fingerprint,
  };
  return { plan, report };
}

/**
 * Finds out what an import would do, and what stands in its way. It only reads the source. In the cluster it creates a
 * scratch database, which `dropTrialDatabase` removes if the process was killed.
 */
export function checkImport(request: CheckRequest): Promise<CheckResult> {
  const work = async (source: SqlSession): Promise<CheckResult> => {
    const findings = versionFindings(await serverVersion(source));
    if (findings.length === 0) return check(request, source);
    return {
      plan: null,
      report: reportOf({ findings, tables: [], definitions: 0, definitionSeconds: 0, bytesPerSecond: null }),
    };
  };
  return withSource(request.source, request.signal, work, catalogOptions);
}
