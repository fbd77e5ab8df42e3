import Type, { type Static } from 'typebox';
import { KlusterError } from '../../../../../base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../../../../base/engines/sql.ts';
import { someNames, type Definition } from '../../../core/definitions.ts';
import type { ImportPlan } from '../../../core/plan.ts';
import { inSnapshot, typedRows } from './catalog-query.ts';
import { changedDefinitions, readFingerprint } from './fingerprint.ts';
import { readCatalogs, type SourceCatalogs } from './read-definitions.ts';
import { readRoles, type SourceRoles } from './roles.ts';
import { readSettings, settingDefinition, type Setting } from './settings.ts';

const Database = Type.Object({
  comment: Type.Union([Type.String(), Type.Null()]),
  connectionLimit: Type.Integer(),
});
export type Database = Static<typeof Database>;

const database = `SELECT shobj_description(oid, 'pg_database') AS comment, datconnlimit AS "connectionLimit"
                    FROM pg_database WHERE datname = current_database()`;

export async function readDatabase(session: SqlSession): Promise<Database> {
  const [own = { comment: null, connectionLimit: -1 }] = await typedRows(session, Database, database);
  return own;
}

/** All that the import creates in the cluster. It can contain verifiers of passwords, so it is never stored. */
export interface SourceDefinitions {
  readonly catalogs: SourceCatalogs;
  readonly roles: SourceRoles;
  readonly settings: readonly Setting[];
  readonly database: Database;
}

/** Needs a transaction of `inSnapshot`. */
export async function readSourceDefinitions(source: SqlSession): Promise<SourceDefinitions> {
  const catalogs = await readCatalogs(source);
  return {
    catalogs,
    roles: await readRoles(source, catalogs),
    settings: await readSettings(source),
    database: await readDatabase(source),
  };
}

const attempts = 3;

/**
 * Reads in one snapshot, with the fingerprint that belongs to it. The functions that write definitions as SQL see newer
 * ones than the snapshot, so the result counts only if nothing has changed until its end.
 * @throws KlusterError import_source_changed
 */
export async function readSteadily<T>(
  source: SqlSession,
  ignored: readonly string[],
  read: () => Promise<T>,
): Promise<{ readonly result: T; readonly fingerprint: ImportPlan['fingerprint'] }> {
  for (let attempt = 1; ; attempt += 1) {
    const fingerprint = await readFingerprint(source, ignored);
    const [ended] = await Promise.allSettled([inSnapshot(source, read)]);
    // An object that was dropped meanwhile can make the reading fail in many ways.
    const changes = await changedDefinitions(source, fingerprint);
    if (changes.length === 0) {
      if (ended.status === 'rejected') throw ended.reason;
      return { result: ended.value, fingerprint };
    }
    if (attempt === attempts)
      throw new KlusterError(
        'import_source_changed',
        `DDL on the source keeps changing definitions: ${someNames(changes)}`,
      );
  }
}

/** A role that the cluster had before keeps its settings for other databases. */
export function settingDefinitions(
  { settings, roles }: SourceDefinitions,
  newRoles: readonly string[],
  databases: Parameters<typeof settingDefinition>[1],
): readonly Definition[] {
  const copied = new Set(roles.roles.filter(({ isBuiltIn }) => !isBuiltIn).map(({ name }) => name));
  return settings
    .filter(
      ({ role, isForDatabase }) =>
        role === null || (copied.has(role) && (isForDatabase || newRoles.includes(role))),
    )
    .map((setting) => settingDefinition(setting, databases));
}
