import Type from 'typebox';
import Value from 'typebox/value';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import type { JobView } from '../../../control/jobs/mission.ts';
import type { RetryPolicy } from '../../../control/jobs/plan.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { requireCluster } from '../../../control/missions/shard-parameters.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import type { ImportPhase } from '../../../base/core/imports/import-status.ts';
import { codes } from './parameters.ts';

/** What the jobs of an existing import prepare. */
export const namedImport = Type.Object({ importId: Type.Integer() });

export const importAttachment = ({ prepared }: JobView): JsonObject | null =>
  Value.Check(namedImport, prepared) ? { import_id: String(prepared.importId) } : null;

/** Jobs that copy, compare or switch hold it. Repairs, backups and moves of the cluster do not wait for them. */
export const importLock = (cluster: number, database: string): string =>
  `import:${String(cluster)}:${database}`;

/** In ms; for steps whose time depends on the size of the database. */
export const longMs = 14 * 24 * 3_600_000;

/** The delays add up to some minutes: enough for a restart of the source, or a failover. */
export const patient: RetryPolicy = { attempts: 40, firstDelayMs: 500, maximumDelayMs: 10_000 };

/** The phases in which a request is possible, and what to say in the others. */
export interface PhaseRule {
  readonly phases: readonly ImportPhase[];
  readonly otherwise: string;
}

/** @throws KlusterError import_wrong_phase */
export function requirePhase({ id, phase }: ImportRecord, { phases, otherwise }: PhaseRule): void {
  if (phases.includes(phase)) return;
  throw new KlusterError(
    'import_wrong_phase',
    `import ${String(id)} is in the phase "${phase.replace('_', ' ')}": ${otherwise}`,
  );
}

/** @throws KlusterError import_not_found, import_wrong_phase, invalid_parameters */
export async function requireImport(
  { catalog }: Services,
  { cluster_id: cluster, database }: { readonly cluster_id: number; readonly database?: string },
  rule?: PhaseRule,
): Promise<ImportRecord> {
  const all = await catalog.database.read(async (sql) => {
    await requireCluster(catalog, sql, cluster);
    return catalog.imports.list(sql, cluster);
  });
  const running = all.filter((one) => one.endedAt === null && (database ?? one.database) === one.database);
  const [found, another] = running;
  if (found === undefined) {
    const into = database === undefined ? '' : ` into the database ${database}`;
    throw new KlusterError(
      'import_not_found',
      `cluster ${String(cluster)} has no running import${into}. One whose check has not ended yet is only a job: \`kluster job cancel\` ends it`,
    );
  }
  if (another !== undefined) {
    const names = running.map((one) => one.database).join(', ');
    throw parasError(
      'database',
      null,
      `must be given, because the cluster has several imports: ${names}`,
      codes.missing,
    );
  }
  if (rule !== undefined) requirePhase(found, rule);
  return found;
}
