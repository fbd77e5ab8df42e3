import type { StoredEvent } from '../catalog/job-records.ts';
import type { JobError, JobStatus, JobView, StepState } from './mission.ts';

interface EventBase {
  /** Starts at 1 for each job, without gaps. */
  readonly sequence: number;
  readonly at: Date;
}

/** The job entered another phase, passed its point of no return, or was cancelled. */
export interface JobChangedEvent extends EventBase {
  readonly type: 'job';
  readonly status: JobStatus;
  /** `ended` marks the last event of the job. */
  readonly phase: JobView['phase'];
  readonly progress: number;
  readonly cancelRequested: boolean;
  readonly cancellable: boolean;
  readonly error: JobError | null;
}

export interface StepChangedEvent extends EventBase {
  readonly type: 'step';
  readonly path: string;
  readonly title: string;
  readonly state: StepState;
  readonly attempt: number;
  readonly reason: string | null;
  /** Progress of the whole job, 0..100. */
  readonly progress: number;
}

export interface NoteEvent extends EventBase {
  readonly type: 'note';
  /** The step that wrote the note. */
  readonly path: string;
  readonly text: string;
}

/** What a machine did for a step. */
export interface LineEvent extends EventBase {
  readonly type: 'line';
  readonly path: string;
  /** Address of the machine. */
  readonly source: string;
  readonly text: string;
}

/** The events of a job in order. Each is stored in the same transaction as the change it describes. */
export type JobEvent = JobChangedEvent | StepChangedEvent | NoteEvent | LineEvent;

type WithoutBase<Event> = Event extends JobEvent ? Omit<Event, keyof EventBase> : never;
export type JobEventBody = WithoutBase<JobEvent>;

export function storedEvent({ sequence, at, ...event }: JobEvent): StoredEvent {
  return { sequence, at, event };
}

export function eventOf({ sequence, at, event }: StoredEvent): JobEvent {
  // Not checked, because only storedEvent writes this table.
  return { sequence, at, ...(event as JobEventBody) };
}
