import type { JobId } from '../../base/core/ids.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import type { PlanJson } from '../../base/core/api/plan-json.ts';
import type { JobLine } from './job-log.ts';
import type { JobStatus, JobView } from './mission.ts';

/** The part of the job engine that the API and the command line use. */
export interface JobDirectory {
  /**
   * Validates, admits and stores a request. If any rule is broken, it throws all violations and changes
   * nothing.
   */
  submit(submission: JobSubmission): Promise<JobId>;
  /**
   * Shows what `submit` would do now, without changing anything. Throws the error that the job would have
   * before its first step.
   */
  preview(submission: Pick<JobSubmission, 'jobType' | 'paras'>): Promise<JobPreview>;
  get(id: JobId): Promise<JobView | undefined>;
  /** Newest first. */
  list(query: JobQuery): Promise<readonly JobView[]>;
  /** @throws KlusterError job_not_found, job_not_cancellable */
  cancel(id: JobId): Promise<unknown>;
  /**
   * @returns the id of the new job
   * @throws KlusterError job_not_found, job_not_retryable
   */
  retry(id: JobId, submittedBy?: string): Promise<JobId>;
  /** All stored events, then new ones until the job has ended. */
  events(id: JobId, options: JobEventOptions): AsyncIterable<JobEventBase>;
  /** What the manager and the machines have done for a job so far, oldest first. */
  log(id: JobId): Promise<readonly JobLine[]>;
}

/** What a request would do now. */
export interface JobPreview {
  readonly jobType: string;
  /** The parsed parameters, without secrets. */
  readonly paras: JsonObject;
  /** Result of `prepare`: the chosen machines, names and sources. */
  readonly prepared: Json;
  readonly plan: PlanJson;
  readonly notes: readonly string[];
  readonly waitingFor: JobView['waitingFor'];
  /**
   * In ms: the estimate of the mission, or the median duration of the last successful jobs of this type; null if there are
   * none.
   */
  readonly expectedMs: number | null;
}

export interface JobSubmission {
  readonly jobType: string;
  /** The parameters as sent by the client. */
  readonly paras: Json | undefined;
  /** The whole request, for the public job log. */
  readonly request: Json;
  readonly userName: string;
  /** Token or system user that sent the request. */
  readonly submittedBy?: string;
  /** Trace of the request (W3C Trace Context). */
  readonly traceparent?: string;
  readonly idempotencyKey?: string;
  readonly retryOf?: JobId;
}

/** A job that the manager starts by itself. */
export function ownJob(jobType: string, paras: Json): JobSubmission {
  return { jobType, paras, request: { job_type: jobType, paras }, userName: ownUser };
}

export interface JobQuery {
  readonly limit: number;
  /** Only jobs with a smaller id. */
  readonly before?: JobId;
  readonly status?: JobStatus;
  readonly jobType?: string;
  /** Only jobs that hold this lock or wait for it, e.g. `cluster:7`. */
  readonly lock?: string;
  /** Only jobs that name this cluster, or hold its lock. */
  readonly cluster?: number;
  /** Only jobs that name some of these clusters, and no others. */
  readonly clusters?: readonly number[];
}

export interface JobEventOptions {
  /** Only events with a greater sequence number. */
  readonly after?: number;
  readonly signal: AbortSignal;
}

/** One change of a job; `sequence` increases within the job. */
export interface JobEventBase {
  readonly sequence: number;
  readonly at: Date | string;
  readonly type: string;
}

/** Of the jobs that Kluster submits itself. Consoles hide them. */
export const ownUser = 'internal_user';
