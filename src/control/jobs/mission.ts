import type Type from 'typebox';
import { Value } from 'typebox/value';
import type { PlanJson } from '../../base/core/api/plan-json.ts';
import { KlusterError, type Violation } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { Json, JsonObject } from '../../base/core/json.ts';
import type { Touched } from '../../base/core/parameters/references.ts';
import type { Leftovers } from './leftovers.ts';
import type { PlanNode, StepContext, StepWork } from './plan.ts';
import type { Priority } from './lock-queue.ts';

/** Job states as spelled in the API and in `cluster_general_job_log.status`. */
export type JobStatus = 'not_started' | 'ongoing' | 'done' | 'failed';

export type StepState =
  | 'waiting'
  | 'running'
  | 'done'
  | 'failed'
  | 'undoing'
  | 'undone'
  /** Undo failed: `error` names what may be left. */
  | 'undo_failed'
  | 'skipped';

export interface StepView {
  readonly path: string;
  readonly title: string;
  readonly state: StepState;
  readonly attempt: number;
  readonly startedAt: Date | null;
  readonly endedAt: Date | null;
  readonly output: Json | undefined;
  /** Why the step failed or is being repeated. */
  readonly reason: string | null;
  readonly weight: number;
  /** Only in memory, while the step runs. */
  readonly work?: StepWork;
}

export interface JobError {
  /** Name in the error catalogue. */
  readonly kind: string;
  /** Error code in the API: 70000 + n. */
  readonly code: number;
  readonly message: string;
  readonly hint: string;
  readonly user_values?: readonly string[];
}

/** The complete state of one job. */
export interface JobView {
  readonly id: JobId;
  readonly jobType: string;
  readonly status: JobStatus;
  /** The current phase: waiting for locks, running, undoing, or ended. */
  readonly phase: 'queued' | 'forward' | 'undoing' | 'ended';
  /** Parameters without secrets. */
  readonly paras: JsonObject;
  readonly prepared: Json | undefined;
  /** Its steps in their groups. Null before the job is planned, and for jobs of older versions. */
  readonly plan: PlanJson | null;
  readonly userName: string;
  readonly submittedBy: string;
  readonly traceparent: string | null;
  readonly submittedAt: Date;
  readonly startedAt: Date | null;
  readonly endedAt: Date | null;
  /** In percent, 0..100. */
  readonly progress: number;
  readonly cancelRequested: boolean;
  readonly cancellable: boolean;
  readonly waitingFor: readonly { readonly lock: string; readonly job: JobId }[];
  readonly steps: readonly StepView[];
  readonly notes: readonly string[];
  readonly error: JobError | null;
  /** The failed job that this job retries. */
  readonly retryOf: JobId | null;
  /** Clusters that the parameters name; null if one is unknown, and for jobs of earlier versions. */
  readonly clusters: readonly number[] | null;
}

/** The result of the check against the catalog, before a request becomes a job. */
export type Admission =
  | { readonly admitted: true; readonly locks: readonly string[] }
  | { readonly admitted: false; readonly violations: readonly [Violation, ...Violation[]] };

/**
 * A job type that changes something. Validation, OpenAPI and the command line are derived from it. `Paras` is
 * the schema of `paras`. `Prepared` is the schema of the result of `prepare`, which runs once under the job's
 * locks and is stored.
 */
export interface Mission<
  Services,
  Paras extends Type.TObject = Type.TObject,
  Prepared extends Type.TSchema = Type.TSchema,
> {
  readonly jobType: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  readonly paras: Paras;
  readonly prepared: Prepared;
  /** `paras` of a valid request. */
  readonly example: JsonObject;
  /** The error_info of a successful job. */
  readonly doneText: string;
  /**
   * Checks rules that need the catalog or several fields. Returns the names of the locks that the job needs.
   */
  admit(services: Services, paras: Type.Static<Paras>): Promise<Admission>;
  /**
   * Missions with the same name here run `prepare` in sequence, so that each one sees the stored decisions of
   * the others. Absent: `prepare` runs in parallel.
   */
  readonly preparesUnder?: string;
  /**
   * Absent: the job waits for one of the places (`places.ts`).
   * - `background`: regular work, which gets only some of them.
   * - `urgent`: it needs no place, because applications wait for it.
   * - `switch`: urgent, and it passes waiting jobs.
   * - `repair`: urgent, and it changes only nodes, in ways that a move of tables survives. It passes waiting jobs, and may run
   *   under the locks of another job: see `StepContext.share`.
   * - `switchover`: a short repair that changes no more than a failover. So it may also run beside a repair of its shard.
   */
  readonly priority?: Priority;
  readonly touches: Touched;
  /** Absent if a restore or a promotion in the middle of such a job has nothing to clean up. */
  readonly leftovers?: Leftovers<Services>;
  /** Reads and decides; must not change anything. Its result is stored. */
  prepare(context: StepContext<Services>, paras: Type.Static<Paras>): Promise<Type.Static<Prepared>>;
  plan(paras: Type.Static<Paras>, prepared: Type.Static<Prepared>): PlanNode<Services>;
  /** How long the job will take. Absent: as long as earlier jobs of this type. */
  expectedMs?(prepared: Type.Static<Prepared>): number;
  /**
   * The attachment of get_status during the job and after its end; null if there is nothing to report yet.
   */
  attachment(job: JobView): JsonObject | null;
  /**
   * True if get_status must not add progress and notes, because consoles expect all members of the attachment
   * to have the same type.
   */
  readonly attachmentIsWhole?: true;
}

/** A mission without static types of its parameters. */
export type AnyMission<Services> = Mission<Services>;
/** Validated parameters of such a mission. */
export type AnyParas = Type.Static<Type.TObject>;

export function defineMission<Services>() {
  return <Paras extends Type.TObject, Prepared extends Type.TSchema>(
    mission: Mission<Services, Paras, Prepared>,
  ): Mission<Services, Paras, Prepared> => mission;
}

/** Checks the result of `prepare` against the mission's own schema. */
export function checkedPrepared<Services>(mission: AnyMission<Services>, prepared: Json): Json {
  if (Value.Check(mission.prepared, prepared)) return prepared;
  const [first] = Value.Errors(mission.prepared, prepared);
  const where = first === undefined ? '' : ` (${first.instancePath} ${first.message})`;
  throw new KlusterError('internal', `what ${mission.jobType} prepared breaks its schema${where}`);
}
