import { errorText, KlusterError, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { Json } from '../../base/core/json.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { sleep, whenAborted } from '../../base/core/timing.ts';
import { valuesField } from '../../base/core/user-values.ts';
import { checkedPrepared, type AnyMission, type AnyParas, type JobError } from './mission.ts';
import { runBounded } from './deadline.ts';
import { isStaleEpoch, type JobEnvironment } from './environment.ts';
import { placePlan, stepsOf, type PlacedNode } from './placed-plan.ts';
import { plainJson } from './plain-json.ts';
import { planJson, walkBackward, walkForward } from './plan-walk.ts';
import { repeat } from './repeat.ts';
import { briefRetry } from './retry.ts';
import { StepRunner, undoable, type RunningJob } from './step-runner.ts';
import { noSharing, onlySwitchovers } from './lock-queue.ts';

/** In ms, for one attempt of `prepare`, which may read the sizes of all tables. */
const prepareDeadlineMs = 300_000;

/** In ms; how soon an undo notices the end of the repairs that its job has allowed. */
const repairsPollMs = 200;

export function jobErrorOf(error: KlusterError, mask: (text: string) => string): JobError {
  const { kind, code, message, hint, userValues } = error;
  return { kind, code, message: mask(message), hint, ...valuesField(userValues.map(mask)) };
}

/** Runs one job to its end, from its first step or from where the earlier leader left it. */
export class JobRun<Services> {
  readonly #environment: JobEnvironment<Services>;
  readonly #mission: AnyMission<Services>;
  readonly #paras: AnyParas;
  readonly #job: RunningJob;
  readonly #steps: StepRunner<Services>;
  /** Aborted by `cancel`, and when the engine stops. */
  readonly #forward = sharedAbort();

  constructor(
    environment: JobEnvironment<Services>,
    mission: AnyMission<Services>,
    paras: AnyParas,
    job: RunningJob,
  ) {
    this.#environment = environment;
    this.#mission = mission;
    this.#paras = paras;
    this.#job = job;
    this.#steps = new StepRunner(environment, job);
  }

  /** Stops the running steps; then the job undoes its changes. */
  cancel(error: KlusterError): void {
    this.#forward.abort(error);
  }

  /**
   * Resolves when the end of the job is stored. Rejects with Interrupted if the job must be resumed later.
   */
  async toEnd(): Promise<void> {
    const { state, recorder } = this.#job;
    const { stopping } = this.#environment;
    const stopListening = whenAborted(stopping, () => this.#forward.abort(stopping.reason));
    try {
      stopping.throwIfAborted();
      if (state.phase === 'queued') {
        state.begin();
        await recorder.save();
      }
      let error = state.phase === 'undoing' ? state.error : await this.#goForward();
      if (error === null && state.cancelRequested) error = this.#cancelledError();
      await this.#end(error !== null && !state.pastPointOfNoReturn ? await this.#undo(error) : error);
    } finally {
      stopListening();
    }
  }

  /**
   * Runs the steps.
   * @returns the error of the job; null if all steps are done
   */
  async #goForward(): Promise<JobError | null> {
    const { signal } = this.#forward;
    const { mask } = this.#job;
    try {
      if (this.#job.state.cancelRequested) this.cancel(cancelledError(this.#job.state.id));
      signal.throwIfAborted();
      const plan = await this.#plannedSteps(signal);
      const actions = {
        runStep: this.#steps.run.bind(this.#steps),
        passPointOfNoReturn: () => this.#passPointOfNoReturn(signal),
        failureStopsSiblings: () => !this.#job.state.pastPointOfNoReturn,
      };
      await walkForward(plan, actions, signal);
      this.#fault('end:before');
      return null;
    } catch (error) {
      if (isStaleEpoch(error)) this.#environment.loseLeadership(error);
      this.#environment.stopping.throwIfAborted();
      this.#environment.logger.warn(
        { job: this.#job.state.id, reason: mask(errorText(error)) },
        'job failed',
      );
      return jobErrorOf(toKlusterError(error), mask);
    }
  }

  async #plannedSteps(signal: AbortSignal): Promise<PlacedNode<Services>> {
    const { state } = this.#job;
    if (state.prepared !== undefined) {
      const again = this.#planAgain(state.prepared);
      this.#checkUnchanged(again);
      return again;
    }
    const { preparesUnder } = this.#mission;
    const decide = () => this.#decidePlan(signal);
    return preparesUnder === undefined ? decide() : this.#environment.preparations.run(preparesUnder, decide);
  }

  async #decidePlan(signal: AbortSignal): Promise<PlacedNode<Services>> {
    const { state, recorder } = this.#job;
    this.#fault('prepare:before');
    const prepared = await this.#prepare(signal);
    this.#fault('prepare:after-run');
    const plan = placePlan(this.#mission.plan(this.#paras, prepared));
    state.setPlan(prepared, planJson(plan));
    await recorder.save();
    this.#fault('prepare:after-store');
    return plan;
  }

  async #prepare(signal: AbortSignal): Promise<Json> {
    let attempts = 0;
    const repetition = {
      policy: briefRetry,
      signal,
      isFinal: (error: unknown) => signal.aborted || isStaleEpoch(error),
      beforeWait: async (error: unknown) => {
        const reason = this.#job.mask(errorText(error));
        this.#environment.logger.warn({ job: this.#job.state.id, reason }, 'prepare is repeated');
        return Promise.resolve();
      },
    };
    const prepared: unknown = await repeat(repetition, () => {
      attempts += 1;
      return runBounded({
        what: `preparing ${this.#mission.jobType}`,
        deadlineMs: prepareDeadlineMs,
        signal,
        run: (scope) => this.#mission.prepare(this.#steps.context('prepare', attempts, scope), this.#paras),
      });
    });
    return checkedPrepared(this.#mission, plainJson(prepared, `what ${this.#mission.jobType} prepared`));
  }

  /** Builds the plan of a resumed job from its stored preparation. */
  #planAgain(prepared: Json): PlacedNode<Services> {
    return placePlan(this.#mission.plan(this.#paras, checkedPrepared(this.#mission, prepared)));
  }

  /** Throws if the plan differs from the stored steps, because continuing would have unknown effects. */
  #checkUnchanged(plan: PlacedNode<Services>): void {
    const known = new Set(stepsOf(plan).map(({ path }) => path));
    const stored = [...this.#job.state.steps].map(({ path }) => path);
    if (known.size === stored.length && stored.every((path) => known.has(path))) return;
    throw new KlusterError(
      'internal',
      `the plan of ${this.#mission.jobType} has changed since the job was started: another version of Kluster has started it`,
    );
  }

  async #passPointOfNoReturn(signal: AbortSignal): Promise<void> {
    const { state, recorder } = this.#job;
    if (state.pastPointOfNoReturn) return;
    this.#fault('point-of-no-return:before');
    signal.throwIfAborted();
    state.passPointOfNoReturn();
    await recorder.save();
    this.#fault('point-of-no-return:after-store');
  }

  /**
   * Undoes every started step.
   * @returns the error of the job, including everything that could not be undone
   */
  async #undo(error: JobError): Promise<JobError> {
    const { state, recorder } = this.#job;
    if (state.phase !== 'undoing') {
      this.#fault('undo:before');
      state.beginUndo(error);
      await recorder.save();
      this.#fault('undo:after-store');
    }
    while (this.#job.share(noSharing).repairs.length > 0) {
      this.#job.share(onlySwitchovers);
      await sleep(repairsPollMs, this.#environment.stopping);
    }
    if (state.prepared !== undefined) await this.#undoSteps(state.prepared);
    const left = [...state.steps].filter((step) => step.state === 'undo_failed');
    if (left.length === 0) return error;
    const names = left.map(({ title, reason }) => `${title}: ${reason ?? ''}`).join('; ');
    return { ...error, message: `${error.message}. Not undone: ${names}` };
  }

  async #undoSteps(prepared: Json): Promise<void> {
    let plan: PlacedNode<Services> | undefined;
    let reason = 'this version of Kluster does not have this step';
    try {
      plan = this.#planAgain(prepared);
    } catch (error) {
      reason = this.#job.mask(errorText(error));
    }
    const known = new Set(plan === undefined ? [] : stepsOf(plan).map(({ path }) => path));
    for (const { path, state } of this.#job.state.steps) {
      if (undoable.has(state) && !known.has(path)) this.#job.state.stepUndoFailed(path, reason);
    }
    if (plan !== undefined) await walkBackward(plan, (step) => this.#steps.undo(step));
  }

  async #end(error: JobError | null): Promise<void> {
    const { state, recorder } = this.#job;
    state.end(error);
    await recorder.save();
  }

  #cancelledError(): JobError {
    return jobErrorOf(cancelledError(this.#job.state.id), this.#job.mask);
  }

  #fault(place: string): void {
    this.#environment.faultPoint(`${this.#job.state.jobType}:${place}`);
  }
}

export function cancelledError(job: JobId): KlusterError {
  return new KlusterError('job_cancelled', `job ${String(job)} was cancelled on request`);
}
