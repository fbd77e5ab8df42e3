import Type from 'typebox';
import { identifier, text } from '../../../base/core/parameters/fields.ts';
import { parasError } from '../../../base/core/parameters/violation.ts';
import { clusterId } from '../../../base/core/ids.ts';
import { valuesField } from '../../../base/core/user-values.ts';
import { defineImmediateJob } from '../../../control/jobs/immediate.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { ImportRecord } from '../../../control/catalog/imports/imports.ts';
import { beforeCutOver, type ImportStatus } from '../../../base/core/imports/import-status.ts';

/** In ms. The manager looks much more often, so older figures mean that it cannot. */
const freshMs = 20_000;

const fresh = <Seen extends { readonly at: number }>(seen: Seen | null): Seen | null =>
  seen !== null && Date.now() - seen.at < freshMs ? seen : null;

function writingSide({ phase, cutOverAt, returnedAt }: ImportRecord): ImportStatus['writes'] {
  if (phase === 'cutting_over' || phase === 'returning') return null;
  return cutOverAt === null || returnedAt !== null ? 'source' : 'cluster';
}

function figuresOf(one: ImportRecord) {
  const { phase, failure } = one;
  const isForward = [...beforeCutOver, 'cutting_over'].includes(phase) && failure === null;
  const work = isForward || phase === 'cut_over' || phase === 'returning' ? fresh(one.workSeen) : null;
  const slot = one.hasSlot ? fresh(one.slotSeen) : null;
  const lagMs = work?.lagMs ?? null;
  return {
    lag_seconds: lagMs === null ? null : lagMs / 1000,
    lag_bytes: isForward ? (slot?.lagBytes ?? null) : null,
    slot_bytes: slot?.keptBytes ?? null,
  };
}

function problemOf({ phase, failure, endedAt, workSeen, watchErrors }: ImportRecord): string | null {
  if (endedAt !== null) return failure;
  const [ofWatch = null] = Object.values(watchErrors);
  if (phase === 'returned' || phase === 'cancelling' || phase === 'finishing') return ofWatch;
  return failure ?? workSeen?.problem ?? ofWatch;
}

function problemValues(one: ImportRecord): readonly string[] | undefined {
  const problem = problemOf(one);
  if (problem === one.failure) return one.failureValues;
  return problem === one.workSeen?.problem ? one.workSeen.problemValues : [];
}

export function importStatus(one: ImportRecord): ImportStatus {
  const { workSeen, failure, endedAt } = one;
  return {
    import_id: one.id,
    cluster_id: one.cluster,
    database: one.database,
    source: one.sourceUrl,
    phase: one.phase,
    writes: writingSide(one),
    is_stopped: failure !== null && beforeCutOver.includes(one.phase),
    problem: problemOf(one),
    copied_rows: workSeen?.copiedRows ?? 0,
    estimated_rows: one.totalRows,
    compared_rows: workSeen?.comparedRows ?? 0,
    ...figuresOf(one),
    slot_limit_bytes: one.slotLimitBytes,
    pause_ms: one.pauseMs,
    started_at: one.startedAt.toISOString(),
    compared_at: one.comparedAt?.toISOString() ?? null,
    cut_over_at: one.cutOverAt?.toISOString() ?? null,
    returned_at: one.returnedAt?.toISOString() ?? null,
    ended_at: endedAt?.toISOString() ?? null,
  };
}

/** The imports that have not ended and have a problem, with a sentence about it. */
export function troubledImports(
  all: readonly ImportRecord[],
): readonly (ImportStatus & { readonly message: string })[] {
  return all
    .map((one) => importStatus(one))
    .filter(({ problem, ended_at: endedAt }) => problem !== null && endedAt === null)
    .map((one) => ({
      ...one,
      message: `the import of ${one.source} ${one.is_stopped ? 'has stopped' : 'waits'}: ${one.problem ?? ''}`,
    }));
}

export const listImports = defineImmediateJob<Services>()({
  jobType: 'list_imports',
  aliases: [],
  touches: 'named clusters',
  summary: 'List imports of databases with their phase, progress and lag',
  paras: Type.Object({
    cluster_id: Type.Optional(
      identifier({ description: 'The cluster. Default: all.', codes: { invalid: 70_503 } }),
    ),
    database: Type.Optional(
      text({
        description: 'The database of the cluster. Default: all.',
        codes: { invalid: 70_027 },
        maxLength: 63,
        example: 'shop',
      }),
    ),
  }),
  example: { cluster_id: '1' },
  changes: false,
  async answer({ catalog }, { cluster_id: cluster, database }, signal) {
    const all = await catalog.database.read(async (sql) => {
      if (cluster !== undefined && (await catalog.clusters.find(sql, clusterId(cluster))) === undefined)
        throw parasError('cluster_id', cluster, 'must be the id of a cluster', 70_503);
      return catalog.imports.list(sql, cluster);
    }, signal);
    const named = all.filter((one) => database === undefined || one.database === database);
    return { imports: named.map((one) => ({ ...importStatus(one), ...valuesField(problemValues(one)) })) };
  },
});
