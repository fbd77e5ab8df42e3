import type Type from 'typebox';
import type { JobId } from '../../base/core/ids.ts';
import type { Json } from '../../base/core/json.ts';
import type { Guests, Sharing } from './lock-queue.ts';

/**
 * The steps of a job, as a tree. The tree depends only on the parameters and on the stored result of
 * `prepare`. So it can be built again after a crash and matched with the stored outputs by path.
 *
 * `run` and `undo` of a step must be idempotent, because a crash may repeat them. `undo` gets the output that
 * `run` stored, or `undefined` if `run` failed or never finished; then it must remove everything that `run`
 * may have left.
 */
export type PlanNode<Services> = Step<Services> | Group<Services> | PointOfNoReturn;

export interface Step<Services, Output extends Json = Json> {
  readonly kind: 'step';
  /**
   * Unique among its siblings: `[a-z0-9_.-]+`. The keys from the root form the path that identifies the step.
   */
  readonly key: string;
  /** Description for people, e.g. "start storage node 10.0.0.1:57001". */
  readonly title: string;
  /** Share of the progress bar; default 1. */
  readonly weight?: number;
  /** For one attempt of `run` or `undo`. It begins again with each progress: see `src/base/core/progress.ts`. */
  readonly deadlineMs: number;
  readonly retry?: RetryPolicy;
  run(context: StepContext<Services>): Promise<Output>;
  undo?(context: StepContext<Services>, output: Output | undefined): Promise<void>;
}

export interface Group<Services> {
  readonly kind: 'serial' | 'parallel';
  readonly key: string;
  readonly title: string;
  readonly steps: readonly PlanNode<Services>[];
}

/**
 * From here on an error no longer undoes the job. Later steps are repeated until they succeed or run out of
 * attempts.
 */
export interface PointOfNoReturn {
  readonly kind: 'point_of_no_return';
}

/**
 * Retries for temporary faults. Only errors that `isPassing` accepts are retried (default: the engine's own
 * list).
 */
export interface RetryPolicy {
  /** 1 = no retry. */
  readonly attempts: number;
  readonly firstDelayMs: number;
  readonly maximumDelayMs: number;
  /** `attempts`: number of failed attempts so far. */
  isPassing?(error: unknown, attempts: number): boolean;
}

/** Progress of a step that copies data. */
export interface StepWork {
  /** Current activity, for people. */
  readonly doing: string;
  /** In bytes, unless there is a unit. `total` is 0 while it is unknown. */
  readonly done: number;
  readonly total: number;
  readonly unit?: 'rows';
  /**
   * For a step that follows changes: how old the oldest change is that was not copied yet. For a copy: how far a replica is
   * behind because of which the copy is slow.
   */
  readonly lagMs?: number;
}

export interface StepContext<Services> {
  readonly jobId: JobId;
  readonly services: Services;
  /** Aborted at the deadline, on cancel, and when this manager stops or no longer leads. */
  readonly signal: AbortSignal;
  /** Path of this step. */
  readonly path: string;
  /** 1 on the first attempt. */
  readonly attempt: number;
  /** Marks a place within the step where tests can kill the process: see `fault-points.ts`. */
  readonly faultPoint: (place: string) => void;
  /** Adds a note to the job, e.g. a warning that its result shows. */
  note(text: string): Promise<void>;
  /**
   * For a step that may take hours: sets which jobs may start although they need the locks of this job. The end of the attempt
   * forbids them again. Those that run go on, so the step must wait for their end before it does what they would disturb.
   * Parallel steps share only what all of them allow.
   */
  readonly share: (sharing: Sharing) => Guests;
  /** Whether Kluster has submitted the job itself. */
  readonly isOwnJob: boolean;
  /** Shows what this step does. Another `done`, or a smaller lag than ever before, counts as progress. */
  readonly work: (work: StepWork) => void;
  /** Whether the undo of a step of this job has succeeded or failed; null if it has not ended, or the step was never started. */
  readonly undoOf: (path: string) => 'undone' | 'undo_failed' | null;
  /** Output of a finished step of this job, checked against the schema. Throws if there is none. */
  outputOf<Schema extends Type.TSchema>(path: string, schema: Schema): Type.Static<Schema>;
}

export function serial<Services>(
  key: string,
  title: string,
  steps: readonly PlanNode<Services>[],
): Group<Services> {
  return { kind: 'serial', key, title, steps };
}

export function parallel<Services>(
  key: string,
  title: string,
  steps: readonly PlanNode<Services>[],
): Group<Services> {
  return { kind: 'parallel', key, title, steps };
}

export const pointOfNoReturn: PointOfNoReturn = { kind: 'point_of_no_return' };
