import Type from 'typebox';
import type { SqlSession } from '../../../../engines/sql.ts';
import { reportOf } from '../../../core/check-report.ts';
import { idOf, someNames, type Definition } from '../../../core/definitions.ts';
import type { CheckReport, Finding, ImportChoices } from '../../../core/findings.ts';
import { copiedTables, largeObjects, leaveOut, type LeftOut } from '../../../core/left-out.ts';
import { placeTables } from '../../../core/placement.ts';
import { shownName, type ImportPlan, type PlannedTable } from '../../../core/plan.ts';
import type { SourceAddress } from '../../../core/source-address.ts';
import { targetDatabase, trialDatabase, type Target } from '../define/target-session.ts';
import { serverVersion, typedRows } from '../definitions/catalog-query.ts';
import { definitionsOf } from '../definitions/read-definitions.ts';
import { readSourceDefinitions, readSteadily, settingDefinitions } from '../definitions/read-source.ts';
import { readTables } from '../definitions/read-tables.ts';
import { withSource } from '../source-connection.ts';
import { differenceFindings } from './differences.ts';
import { roleFindings } from './role-findings.ts';
import {
  ordersByBytes,
  readServer,
  replicationFindings,
  rightFindings,
  settingFindings,
  versionFindings,
  type Server,
} from './source-access.ts';
import { Extension, readTargetState, type TargetState } from './target-state.ts';
import { tryDefinitions } from './trial.ts';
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

const Named = Type.Object({ oid: Type.Integer(), name: Type.String() });

async function readAll(source: SqlSession) {
  const filled = `SELECT oid::int8, format('%s."%s"', relnamespace::regnamespace, replace(relname, '"', '""')) AS name
                    FROM pg_class WHERE relkind = 'm' AND relispopulated`;
  return {
    relations: await readTables(source),
    definitions: await readSourceDefinitions(source),
    differences: await differenceFindings(source),
    extensions: await typedRows(
      source,
      Extension,
      'SELECT extname AS name, extversion AS version FROM pg_extension',
    ),
    filledViews: await typedRows(source, Named, filled),
    virtualTables: await typedRows(
      source,
      Named,
      "SELECT attrelid::int8 AS oid, attname AS name FROM pg_attribute WHERE attgenerated = 'v' AND NOT attisdropped",
    ),
  };
}
type Read = Awaited<ReturnType<typeof readAll>>;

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

const hasUsableKey = ({ rowKey, columns }: PlannedTable): boolean =>
  rowKey !== null && !columns.some(({ name, isGenerated }) => isGenerated && rowKey.includes(name));

function keyFindings(tables: readonly PlannedTable[]): readonly Finding[] {
  const names = tables
    .filter((table) => !hasUsableKey(table) && table.replicaIdentity !== 'full')
    .map(shownName);
  if (names.length === 0) return [];
  return [
    {
      severity: 'note',
      topic: 'definition',
      object: 'tables without a key',
      problem: `They get REPLICA IDENTITY FULL on the source while they are followed, so it logs whole rows: ${someNames(names)}.`,
      advice: 'A primary key makes their UPDATE and DELETE faster to follow.',
    },
  ];
}

/** PostgreSQL refuses updates of a published table whose replica identity has a virtual column. */
function virtualFindings(
  tables: readonly PlannedTable[],
  columns: Read['virtualTables'],
): readonly Finding[] {
  const names = new Map(columns.map(({ oid, name }) => [oid, name]));
  return tables
    .filter(
      (table) =>
        names.has(table.oid) && (!hasUsableKey(table) || ['full', 'nothing'].includes(table.replicaIdentity)),
    )
    .map((table) => ({
      severity: 'error',
      topic: 'definition',
      object: `table ${shownName(table)}`,
      problem: `It has the virtual column ${names.get(table.oid) ?? ''}, so its changes can only be followed by a key.`,
      advice: 'Give it a primary key without generated columns, and REPLICA IDENTITY DEFAULT.',
    }));
}

async function checkValues(
  source: SqlSession,
  tables: readonly PlannedTable[],
  server: Server,
  target: TargetState,
) {
  const [usual] = await source.rows(
    "SELECT FROM pg_collation WHERE collname = 'C.utf8' AND collencoding = pg_char_to_encoding($1)",
    [server.encoding],
  );
  const byteCollation = usual === undefined ? 'C' : 'C.utf8';
  const limits = {
    packetBytes: target.packetBytes,
    targetVersion: target.version,
    hasUncheckedText: server.encoding !== 'UTF8',
    byteCollation: ordersByBytes(server) ? null : byteCollation,
  };
  const findings: Finding[] = [];
  for (const table of tables) findings.push(...(await valueFindings(source, table, limits)));
  return findings;
}

/** What the choices of the user make of the source. */
function arrange(request: CheckRequest, { relations, definitions: read }: Read, target: TargetState) {
  const newRoles = read.roles.roles.map(({ name }) => name).filter((name) => !target.roles.has(name));
  const databases = { target: targetDatabase(request), trial: trialDatabase(request) };
  const all = (tables: readonly PlannedTable[]): readonly Definition[] => [
    ...definitionsOf(read.catalogs, { tables, targetVersion: target.version }),
    ...settingDefinitions(read, newRoles, databases),
  ];
  const left = leaveOut(all(relations.tables), request.choices.leaveOut);
  const copied = copiedTables(relations.tables, (id) => read.catalogs.names.get(id) ?? id, left);
  const placed = placeTables(copied.tables, request.choices, request.shards);
  const stays = ({ oid }: { readonly oid: number }): boolean => !left.ids.has(idOf('pg_class', oid));
  return {
    newRoles,
    left,
    definitions: all(placed.tables).filter(({ name }) => !left.names.has(name)),
    relations: {
      ...relations,
      tables: [...placed.tables],
      partitionedTables: relations.partitionedTables.filter(stays),
      sequences: relations.sequences.filter(stays),
    },
    findings: [...left.findings, ...copied.findings, ...placed.findings, ...keyFindings(placed.tables)],
  };
}

function accepted(finding: Finding, left: LeftOut): Finding {
  if (finding.object !== largeObjects || !left.names.has(largeObjects)) return finding;
  return { ...finding, severity: 'warning', advice: 'They are left out, as you have chosen.' };
}

function viewsInOrder({ filledViews }: Read, definitions: readonly Definition[]): string[] {
  const names = new Map(filledViews.map(({ oid, name }) => [idOf('pg_class', oid), name]));
  return definitions.flatMap(({ ids }) => names.get(ids[0] ?? '') ?? []);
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
  const findings = [
    ...settingFindings(server),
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
  findings.push(...(await checkValues(source, readable, server, target)));
  const trial = await tryDefinitions(request, definitions, relations.searchPath);
  findings.push(...trial.findings);
  const report = reportOf({ ...counted, findings, definitionSeconds: trial.seconds });
  if (findings.some(({ severity }) => severity === 'error')) return { plan: null, report };
  const plan: ImportPlan = {
    ...relations,
    leftOut: [...left.names, ...trial.leftOut],
    newRoles,
    isNewDatabase: target.isNewDatabase,
    lastStatements: definitions.flatMap(({ last = [] }) => last),
    validations: definitions.flatMap(({ validations = [] }) => validations),
    filledViews: viewsInOrder(read, definitions),
    fingerprint,
  };
  return { plan, report };
}

/** The queries for a large catalog take a while. */
const statementTimeoutMs = 600_000;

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
  return withSource(request.source, request.signal, work, { statementTimeoutMs });
}
