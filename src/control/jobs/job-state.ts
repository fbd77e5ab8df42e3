import type { JobChanges } from '../catalog/jobs.ts';
import type { StoredJob, StoredStep } from '../catalog/job-records.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { Json } from '../../base/core/json.ts';
import type { PlanJson, PlanStepJson } from '../../base/core/api/plan-json.ts';
import { storedEvent, type JobEvent, type JobEventBody } from './job-event.ts';
import type { Waiting } from './lock-queue.ts';
import type { JobError, JobStatus, JobView, StepState, StepView } from './mission.ts';
import type { StepWork } from './plan.ts';
import { progressOf } from './progress.ts';

/** Ordered as if the plan had no parallel parts. */
function planSteps(plan: PlanJson): readonly PlanStepJson[] {
  if (plan.kind === 'step') return [plan];
  return plan.kind === 'point_of_no_return' ? [] : plan.steps.flatMap(planSteps);
}

/** The changes of a job since the last call of `takeChanges`. */
export interface TakenChanges {
  readonly stored: JobChanges;
  readonly events: readonly JobEvent[];
  /** The job including these changes, but no later ones. */
  readonly view: JobView;
}

/** Limits for the notes of a job, which are written for people. More notes are a defect of the mission. */
const maximumNotes = 200;
const maximumNoteLength = 2000;
/** Limit for the lines of machines, because a job can run for days. */
const maximumLines = 2000;

function waitingStep({ path, title, weight }: PlanStepJson): StepView {
  return {
    path,
    title,
    weight,
    state: 'waiting',
    attempt: 0,
    startedAt: null,
    endedAt: null,
    output: undefined,
    reason: null,
  };
}

/**
 * One job in memory: its state, its transitions, and which parts are newer than the database. Every method is
 * synchronous, so related changes are never seen or stored separately. `view` returns the same object until
 * something changes.
 */
export class JobState {
  readonly id: JobId;
  readonly jobType: string;
  readonly locks: readonly string[];
  readonly sealedParas: string;
  readonly #job: StoredJob;
  readonly #steps = new Map<string, StepView>();
  #phase: JobView['phase'];
  #prepared: Json | undefined;
  #plan: PlanJson | null;
  #error: JobError | null;
  #notes: readonly string[];
  #cancelRequested: boolean;
  #pastPointOfNoReturn: boolean;
  #startedAt: Date | null;
  #endedAt: Date | null;
  #waitingFor: readonly Waiting[] = [];
  #sequence: number;
  #view: JobView | undefined;

  #jobChanged = false;
  #planChanged = false;
  readonly #changedSteps = new Set<string>();
  readonly #newOutputs = new Set<string>();
  #newEvents: JobEvent[] = [];
  /** Since this manager has the job. */
  #lines = 0;

  constructor(job: StoredJob) {
    this.#job = job;
    this.id = job.id;
    this.jobType = job.jobType;
    this.locks = job.locks;
    this.sealedParas = job.sealedParas;
    this.#phase = job.phase;
    this.#prepared = job.prepared;
    this.#plan = job.plan;
    this.#error = job.error;
    this.#notes = job.notes;
    this.#cancelRequested = job.cancelRequested;
    this.#pastPointOfNoReturn = job.pastPointOfNoReturn;
    this.#startedAt = job.startedAt;
    this.#endedAt = job.endedAt;
    this.#sequence = job.lastSequence;
    for (const step of job.steps) this.#steps.set(step.path, step);
  }

  get phase(): JobView['phase'] {
    return this.#phase;
  }

  get status(): JobStatus {
    if (this.#phase === 'queued') return 'not_started';
    if (this.#phase !== 'ended') return 'ongoing';
    return this.#error === null ? 'done' : 'failed';
  }

  get prepared(): Json | undefined {
    return this.#prepared;
  }

  get error(): JobError | null {
    return this.#error;
  }

  get cancelRequested(): boolean {
    return this.#cancelRequested;
  }

  get pastPointOfNoReturn(): boolean {
    return this.#pastPointOfNoReturn;
  }

  get cancellable(): boolean {
    return (
      (this.#phase === 'queued' || this.#phase === 'forward') &&
      !this.#cancelRequested &&
      !this.#pastPointOfNoReturn
    );
  }

  get lastSequence(): number {
    return this.#sequence;
  }

  get steps(): Iterable<StepView> {
    return this.#steps.values();
  }

  /** Throws if the plan has no step with this path. */
  step(path: string): StepView {
    const step = this.#steps.get(path);
    if (step === undefined) throw new Error(`job ${String(this.id)} has no step ${path}`);
    return step;
  }

  findStep(path: string): StepView | undefined {
    return this.#steps.get(path);
  }

  get view(): JobView {
    this.#view ??= {
      id: this.id,
      jobType: this.jobType,
      status: this.status,
      phase: this.#phase,
      paras: this.#job.paras,
      prepared: this.#prepared,
      plan: this.#plan,
      userName: this.#job.userName,
      submittedBy: this.#job.submittedBy,
      traceparent: this.#job.traceparent,
      submittedAt: this.#job.submittedAt,
      startedAt: this.#startedAt,
      endedAt: this.#endedAt,
      progress: this.#progress(),
      cancelRequested: this.#cancelRequested,
      cancellable: this.cancellable,
      waitingFor: this.#waitingFor,
      steps: [...this.#steps.values()],
      notes: this.#notes,
      error: this.#error,
      retryOf: this.#job.retryOf,
      clusters: this.#job.clusters,
    };
    return this.#view;
  }

  /** @returns whether the value has changed */
  setWaitingFor(waiting: readonly Waiting[]): boolean {
    const isSame = (one: Waiting, index: number) => {
      const other = this.#waitingFor[index];
      return one.lock === other?.lock && one.job === other.job;
    };
    if (waiting.length === this.#waitingFor.length && waiting.every(isSame)) return false;
    this.#waitingFor = waiting;
    this.#view = undefined;
    return true;
  }

  begin(): void {
    this.#phase = 'forward';
    this.#startedAt = new Date();
    this.#waitingFor = [];
    this.#changeJob();
  }

  setPlan(prepared: Json, plan: PlanJson): void {
    this.#prepared = prepared;
    this.#plan = plan;
    for (const step of planSteps(plan)) this.#steps.set(step.path, waitingStep(step));
    this.#planChanged = true;
    this.#view = undefined;
  }

  stepStarted(path: string): number {
    const { attempt, startedAt } = this.step(path);
    this.#changeStep(path, {
      state: 'running',
      attempt: attempt + 1,
      startedAt: startedAt ?? new Date(),
      endedAt: null,
    });
    return attempt + 1;
  }

  /** Records why an attempt failed that will be repeated. */
  stepRepeats(path: string, reason: string): void {
    this.#changeStep(path, { reason });
  }

  /** Neither stored nor published as an event, because it changes often and is not needed later. */
  stepWorks(path: string, work: StepWork): void {
    const step = this.step(path);
    if (step.state !== 'running') return;
    this.#steps.set(path, { ...step, work });
    this.#view = undefined;
  }

  stepDone(path: string, output: Json): void {
    this.#newOutputs.add(path);
    this.#changeStep(path, { state: 'done', endedAt: new Date(), output, reason: null });
  }

  stepFailed(path: string, reason: string): void {
    this.#changeStep(path, { state: 'failed', endedAt: new Date(), reason });
  }

  /** Keeps the reason for the failure, which is still useful after the undo. */
  stepUndoing(path: string): void {
    this.#changeStep(path, { state: 'undoing' });
  }

  stepUndone(path: string): void {
    this.#changeStep(path, { state: 'undone', endedAt: new Date() });
  }

  stepUndoFailed(path: string, reason: string): void {
    const before = this.step(path).reason;
    const whole = before === null ? reason : `${before}; undo: ${reason}`;
    this.#changeStep(path, { state: 'undo_failed', endedAt: new Date(), reason: whole });
  }

  requestCancel(): void {
    this.#cancelRequested = true;
    this.#changeJob();
  }

  passPointOfNoReturn(): void {
    this.#pastPointOfNoReturn = true;
    this.#changeJob();
  }

  beginUndo(error: JobError): void {
    this.#phase = 'undoing';
    this.#error = error;
    this.#changeJob();
  }

  /** Ends the job: failed with an error, otherwise done. */
  end(error: JobError | null): void {
    for (const { path, state } of this.#steps.values()) {
      if (state === 'waiting') this.#changeStep(path, { state: 'skipped' });
    }
    this.#phase = 'ended';
    this.#error = error;
    this.#endedAt = new Date();
    this.#waitingFor = [];
    this.#changeJob();
  }

  /** Ignores a note that exists already, e.g. from a step that runs again after a crash. */
  addNote(path: string, text: string): void {
    const note = text.slice(0, maximumNoteLength);
    if (this.#notes.includes(note) || this.#notes.length >= maximumNotes) return;
    this.#notes = [...this.#notes, note];
    this.#jobChanged = true;
    this.#view = undefined;
    this.#record({ type: 'note', path, text: note });
  }

  /**
   * Stored with the next change of the job.
   * @returns false if the line is left out. The end of a job is its last event.
   */
  addLine(path: string, source: string, text: string): boolean {
    if (this.#phase === 'ended' || this.#lines >= maximumLines) return false;
    this.#lines += 1;
    const isLast = this.#lines === maximumLines;
    const line = isLast ? 'the next lines of this job are left out' : text.slice(0, maximumNoteLength);
    this.#record({ type: 'line', path, source, text: line });
    return true;
  }

  /** The changes to store now; undefined if everything is stored. */
  takeChanges(): TakenChanges | undefined {
    const events = this.#newEvents;
    if (!this.#jobChanged && !this.#planChanged && this.#changedSteps.size === 0 && events.length === 0) {
      return undefined;
    }
    const stored: JobChanges = {
      // The progress bar is stored together with changes of steps.
      progress: this.#storedProgress(),
      ...(this.#planChanged ? this.#storedPlan() : {}),
      steps: [...this.#changedSteps].map((path) => this.#storedStep(path)),
      events: events.map(storedEvent),
    };
    this.#jobChanged = false;
    this.#planChanged = false;
    this.#changedSteps.clear();
    this.#newOutputs.clear();
    this.#newEvents = [];
    return { stored, events, view: this.view };
  }

  #storedProgress(): NonNullable<JobChanges['progress']> {
    return {
      phase: this.#phase,
      status: this.status,
      cancelRequested: this.#cancelRequested,
      pastPointOfNoReturn: this.#pastPointOfNoReturn,
      error: this.#error,
      notes: this.#notes,
      progress: this.#progress(),
      startedAt: this.#startedAt,
      endedAt: this.#endedAt,
    };
  }

  #storedPlan(): Pick<JobChanges, 'decided'> {
    if (this.#prepared === undefined || this.#plan === null) return {};
    return { decided: { prepared: this.#prepared, plan: this.#plan, steps: [...this.#steps.values()] } };
  }

  #storedStep(path: string): StoredStep {
    const step = this.step(path);
    return this.#newOutputs.has(path) ? step : { ...step, output: undefined };
  }

  #progress(): number {
    return this.#phase === 'ended' && this.#error === null ? 100 : progressOf(this.#steps.values());
  }

  #changeStep(path: string, patch: Partial<StepView> & { readonly state?: StepState }): void {
    const { work: _, ...before } = this.step(path);
    const step = { ...before, ...patch };
    this.#steps.set(path, step);
    this.#changedSteps.add(path);
    this.#view = undefined;
    const { title, state, attempt, reason } = step;
    this.#record({ type: 'step', path, title, state, attempt, reason, progress: this.#progress() });
  }

  #changeJob(): void {
    this.#jobChanged = true;
    this.#view = undefined;
    this.#record({
      type: 'job',
      status: this.status,
      phase: this.#phase,
      progress: this.#progress(),
      cancelRequested: this.#cancelRequested,
      cancellable: this.cancellable,
      error: this.#error,
    });
  }

  #record(body: JobEventBody): void {
    this.#sequence += 1;
    this.#newEvents.push({ sequence: this.#sequence, at: new Date(), ...body });
  }
}
