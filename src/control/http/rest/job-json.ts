import { isJsonObject, type Json, type JsonObject } from '../../../base/core/json.ts';
import type {
  JobEventJson,
  JobJson,
  JobSummaryJson,
  PreviewJson,
  StepJson,
} from '../../../base/core/api/rest-types.ts';
import { idKindOf } from '../../../base/core/parameters/references.ts';
import { withValuesOf } from '../../../base/core/user-values.ts';
import type { JobEventBase, JobPreview } from '../../jobs/directory.ts';
import type { JobView, StepView } from '../../jobs/mission.ts';
import type { StepWork } from '../../jobs/plan.ts';

function isoTime(date: Date | null): string | null {
  return date === null ? null : date.toISOString();
}

function workJson({ doing, done, total, unit }: StepWork): NonNullable<StepJson['work']> {
  return { doing, done, total, ...(unit === undefined ? {} : { unit }) };
}

function stepJson(step: StepView): StepJson {
  return {
    path: step.path,
    title: step.title,
    state: step.state,
    attempt: step.attempt,
    started_at: isoTime(step.startedAt),
    ended_at: isoTime(step.endedAt),
    output: step.output ?? null,
    reason: step.reason,
    weight: step.weight,
    work: step.work === undefined ? null : workJson(step.work),
  };
}

export function jobSummaryJson(view: JobView): JobSummaryJson {
  return {
    job_id: view.id,
    job_type: view.jobType,
    status: view.status,
    phase: view.phase,
    user_name: view.userName,
    submitted_by: view.submittedBy,
    traceparent: view.traceparent,
    submitted_at: view.submittedAt.toISOString(),
    started_at: isoTime(view.startedAt),
    ended_at: isoTime(view.endedAt),
    progress: view.progress,
    error: view.error,
  };
}

/**
 * The clusters that a job is about. Those of its submission lack a cluster that the job creates, the metadata cluster,
 * and all clusters of jobs of earlier versions.
 */
export function clustersOfJob(
  { clusters, paras }: JobView,
  attachment: () => JsonObject | null,
): readonly number[] {
  if (clusters !== null && clusters.length > 0) return clusters;
  const idsIn = (values: JsonObject | null): readonly number[] =>
    Object.entries(values ?? {})
      .filter(([name]) => idKindOf(name) === 'cluster')
      .map(([, value]) => Number(value))
      .filter((id) => Number.isSafeInteger(id) && id !== 0);
  const named = idsIn(paras);
  return [...new Set(named.length > 0 ? named : idsIn(attachment()))];
}

function waitingJson(waiting: JobView['waitingFor']): JobJson['waiting_for'] {
  return waiting.map(({ lock, job }) => ({ lock, job_id: job }));
}

export function previewJson(preview: JobPreview): PreviewJson {
  const { jobType, paras, prepared, plan, notes, waitingFor, expectedMs } = preview;
  return {
    job_type: jobType,
    paras,
    prepared,
    plan,
    notes,
    waiting_for: waitingJson(waitingFor),
    expected_seconds: expectedMs === null ? null : expectedMs / 1000,
  };
}

export function jobJson(view: JobView, attachment: JsonObject | null): JobJson {
  return {
    ...jobSummaryJson(view),
    paras: view.paras,
    prepared: view.prepared ?? null,
    plan: view.plan,
    cancel_requested: view.cancelRequested,
    cancellable: view.cancellable,
    waiting_for: waitingJson(view.waitingFor),
    steps: view.steps.map((step) => ({
      ...withValuesOf(view.error, { reason: step.reason }),
      ...stepJson(step),
    })),
    notes: view.notes,
    retry_of: view.retryOf,
    attachment,
  };
}

function snakeCase(key: string): string {
  return key.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** The values of these keys belong to missions and clients and are not converted. */
const opaqueKeys = new Set(['output', 'paras', 'prepared', 'attachment']);

function jsonOf(value: unknown): Json {
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return value.map(jsonOf);
  if (typeof value === 'object' && value !== null) return snakeObject(value);
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') return value;
  return null;
}

function snakeObject(value: object): JsonObject {
  return Object.fromEntries(
    Object.entries(value)
      .filter(([, member]) => member !== undefined)
      .map(([key, member]): [string, Json] => [
        snakeCase(key),
        opaqueKeys.has(key) && isJsonObject(member) ? member : jsonOf(member),
      ]),
  );
}

export function jobEventJson(event: JobEventBase): JobEventJson {
  return {
    ...snakeObject(event),
    sequence: event.sequence,
    at: event.at instanceof Date ? event.at.toISOString() : event.at,
    type: event.type,
  };
}
