import { Parse } from 'typebox/value';
import type { Sql } from '../../../../control/catalog/database/sql.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { SqlAddress, SqlSession } from '../../../../base/engines/sql.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { onSide, servingComps } from '../../../../control/missions/clusters/database-session.ts';
import type { ImportChange, ImportRecord, Imports } from '../../../../control/catalog/imports/imports.ts';
import type { ImportPhase } from '../../../../base/core/imports/import-status.ts';
import type { SourceAddress } from '../../../../base/core/imports/source-address.ts';
import { ImportPlan } from '../../core/plan.ts';
import { passSourceGate } from '../../engines/postgres/gate/source-gate.ts';
import { withSource } from '../../engines/postgres/source-connection.ts';

/** Of a step of a job, or of a check of the watch. */
export interface Scope {
  readonly services: Services;
  readonly signal: AbortSignal;
}

/** The database of the cluster. */
export type Place = Pick<ImportRecord, 'cluster' | 'database' | 'name'>;

export function readImports<T>(
  { services: { catalog }, signal }: Scope,
  read: (imports: Imports, sql: Sql) => Promise<T>,
): Promise<T> {
  return catalog.database.read((sql) => read(catalog.imports, sql), signal);
}

export async function importNow(scope: Scope, id: number): Promise<ImportRecord> {
  const found = await readImports(scope, (imports, sql) => imports.find(sql, id));
  if (found !== undefined) return found;
  throw new KlusterError('import_not_found', `there is no import ${String(id)}`);
}

export const planOf = (scope: Scope, id: number): Promise<ImportPlan> =>
  readImports(scope, async (imports, sql) => Parse(ImportPlan, await imports.plan(sql, id)));

export const addressOf = (scope: Scope, id: number): Promise<SourceAddress> =>
  readImports(scope, (imports, sql) => imports.source(sql, id));

/** @returns false if the import is in none of the phases; then nothing is changed */
export function changeImport(
  { services: { catalog }, signal }: Scope,
  id: number,
  change: ImportChange,
  phases?: readonly ImportPhase[],
): Promise<boolean> {
  return catalog.database.write((sql) => catalog.imports.change(sql, id, change, phases), signal);
}

/** With the pass, because an event trigger of the source may write a row for each of our DDL statements. */
export async function onSource<T>(
  scope: Scope,
  id: number,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const [address, { name }] = await Promise.all([addressOf(scope, id), importNow(scope, id)]);
  return withSource(address, scope.signal, async (session) => {
    await passSourceGate(session, name);
    return run(session);
  });
}

export function onCluster<T>(
  { services, signal }: Scope,
  { cluster, database }: Place,
  run: (session: SqlSession) => Promise<T>,
): Promise<T> {
  return onSide(services, { cluster, database }, signal, run);
}

/** The database on each compute node, for its superuser. Machines that answer come first. */
export async function compsOf({ services, signal }: Scope, place: Place): Promise<readonly SqlAddress[]> {
  const { compute_superuser: account } = await readClusterAccounts(services, place.cluster, signal);
  const isSilent = (comp: { readonly hostaddr: string }): number =>
    Number(services.liveness.isSilent(comp.hostaddr));
  return (await servingComps(services, place, signal))
    .toSorted((one, other) => isSilent(one) - isSilent(other))
    .map(({ hostaddr, port }) => ({ hostaddr, port, ...account, database: place.database }));
}
