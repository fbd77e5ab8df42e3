import type { JsonObject } from '../../../../base/core/json.ts';
import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import type { JobView, StepView } from '../../../../control/jobs/mission.ts';
import type { StepWork } from '../../../../control/jobs/plan.ts';
import { tableText } from '../../../../control/queries/tables/tables-to-move.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { mebibyte } from './choose-tables.ts';
import { plannedMove } from './move.ts';
import { copied, isPhysical, stepPaths, switched } from './prepared.ts';

/** The console's name for the state after each finished step. */
const stages: Readonly<Record<string, string>> = {
  define: 'dumped',
  copy: 'transmitted',
  import: 'loaded',
  follow: 'caught_up',
  compare: 'caught_up',
  switch: 'rerouted',
  routes: 'rerouted',
  tidy: 'done',
};

/** When a copy will have ended at its present speed, as ISO 8601; empty if this is unknown. */
function endOf({ startedAt, work }: StepView, now: Date): string {
  if (startedAt === null || work === undefined || work.done === 0 || work.total === 0) return '';
  const elapsedMs = now.getTime() - startedAt.getTime();
  return new Date(startedAt.getTime() + (elapsedMs * work.total) / work.done).toISOString();
}

/** What the job does at this moment. */
function present({ steps }: JobView): JsonObject {
  const step = steps.find(({ state }) => state === 'running' || state === 'undoing' || state === 'failed');
  if (step === undefined) return { doing: '', reason: '', estimated_end: '', lag_ms: 0 };
  const { title, reason, work } = step;
  return {
    doing: title,
    reason: reason ?? '',
    estimated_end: endOf(step, new Date()),
    lag_ms: Math.round(work?.lagMs ?? 0),
  };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

/** What makes the copy slower than it could be. */
function throttleOf({ bytesPerSecond }: ExpandPrepared, { lagMs = 0 }: Partial<StepWork> = {}): string {
  if (lagMs > 0) return `a replica of the new shard is ${String(Math.round(lagMs / 1000))} s behind`;
  return bytesPerSecond === null ? '' : `${String(bytesPerSecond / mebibyte)} MiB/s (pv_limit)`;
}

/** @param reason why rows were copied although files were intended */
const wayOfCopy = (prepared: ExpandPrepared, reason: string | undefined): JsonObject => ({
  way: isPhysical(prepared) && reason === undefined ? 'physical' : 'logical',
  way_reason: reason ?? prepared.way?.reason ?? '',
});

function requested({ tables }: ExpandPrepared): JsonObject {
  return {
    table_list: tables.map(tableText).join(','),
    bytes: sum(tables.map(({ bytes }) => bytes)),
    rows: sum(tables.map(({ rows = 0 }) => rows)),
  };
}

/** Consoles show `memo_info` unchanged. If a finished job has none, they keep polling for ever. */
export function expandAttachment(job: JobView, prepared: ExpandPrepared): JsonObject {
  const copying = job.steps.find(({ path }) => path === stepPaths.copy)?.work;
  const copy = outputOf(job, stepPaths.copy, copied) ?? {
    bytes: copying?.done ?? 0,
    from: '',
    reason: undefined,
  };
  const cut = outputOf(job, stepPaths.switch, switched) ?? { pauseMs: 0, parts: {}, attempts: 0 };
  const reached = job.steps.flatMap(({ state, path }) =>
    state === 'done' ? (stages[path.split('/').at(-1) ?? ''] ?? []) : [],
  );
  const { tables } = plannedMove({ jobId: job.id }, prepared);
  return {
    memo_info: {
      stage: reached.at(-1) ?? 'not_started',
      ...present(job),
      ...wayOfCopy(prepared, copy.reason),
      ...requested(prepared),
      throttle: throttleOf(prepared, copying),
      // To all nodes together when the copy has ended, and to one node before.
      bytes_copied: copy.bytes,
      copied_from: copy.from,
      pause_ms: cut.pauseMs,
      pause_parts_ms: cut.parts,
      switch_attempts: cut.attempts,
      old_tables: prepared.dropOld ? [] : tables.map(({ old }) => `${old.database}.${old.table}`),
      error_info: job.error?.message ?? '',
    },
  };
}
