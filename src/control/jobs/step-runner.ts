import type Type from 'typebox';
import { Value } from 'typebox/value';
import { errorText, KlusterError, toKlusterError } from '../../base/core/errors/kluster-error.ts';
import type { Json } from '../../base/core/json.ts';
import { runBounded } from './deadline.ts';
import { isStaleEpoch, type JobEnvironment } from './environment.ts';
import type { JobRecorder } from './job-recorder.ts';
import type { JobState } from './job-state.ts';
import type { StepState } from './mission.ts';
import type { PlacedStep } from './placed-plan.ts';
import type { RetryPolicy, StepContext } from './plan.ts';
import { plainJson } from './plain-json.ts';
import { repeat } from './repeat.ts';
import { defaultRetry, undoRetry } from './retry.ts';
import { trackProgress } from '../../base/core/progress.ts';
import { commonSharing, noSharing, type Guests, type Sharing } from './lock-queue.ts';
import { ownUser } from './directory.ts';
import { sleep } from '../../base/core/timing.ts';

export interface RunningJob {
  readonly state: JobState;
  readonly recorder: JobRecorder;
  /** Masks the job's secrets in a text. */
  readonly mask: (text: string) => string;
  readonly share: StepContext<unknown>['share'];
}

/** Adds the step's title to the message of an error; keeps its code and violations. */
function errorOfStep(title: string, thrown: unknown): KlusterError {
  const error = toKlusterError(thrown);
  const { code, violations } = error;
  return new KlusterError(error.kind, `${title}: ${error.message}`, { cause: thrown, code, violations });
}

/** States of a step that may have left changes: it was started and is not undone. */
export const undoable: ReadonlySet<StepState> = new Set(['running', 'done', 'failed', 'undoing'] as const);

/** In ms. The doctor takes a job for stuck if its log has no line for longer. */
const progressLineMs = 3_600_000;
const switchoverPollMs = 100;

/** Runs and undoes single steps of one job, and stores the results. */
export class StepRunner<Services> {
  readonly #environment: JobEnvironment<Services>;
  readonly #job: RunningJob;
  /** Of the running steps, by path. */
  readonly #sharings = new Map<string, Sharing>();
  #loggedAt = performance.now();

  constructor(environment: JobEnvironment<Services>, job: RunningJob) {
    this.#environment = environment;
    this.#job = job;
  }

  /** Also used for `prepare`, which runs like a step but is not part of the plan. */
  context(path: string, attempt: number, signal: AbortSignal): StepContext<Services> {
    const { state, recorder, mask } = this.#job;
    const reached = trackProgress(signal);
    let leastLagMs = Infinity;
    return {
      jobId: state.id,
      services: this.#environment.servicesFor((hostaddr, text) => {
        if (state.addLine(path, hostaddr, mask(text))) recorder.saveSoon();
      }),
      signal,
      path,
      attempt,
      note: async (text) => {
        state.addNote(path, mask(text));
        await recorder.save();
      },
      share: (sharing) => {
        // An attempt that was given up may still run.
        if (!signal.aborted && this.#sharings.has(path)) this.#sharings.set(path, sharing);
        return this.#share();
      },
      isOwnJob: recorder.view.userName === ownUser,
      work: (work) => {
        leastLagMs = Math.min(leastLagMs, work.lagMs ?? Infinity);
        reached([work.done, leastLagMs].join());
        recorder.showWork(path, work);
      },
      undoOf: (other) => {
        const found = state.findStep(other)?.state;
        return found === 'undone' || found === 'undo_failed' ? found : null;
      },
      outputOf: (from, schema) => this.#outputOf(from, schema),
      faultPoint: (place) => this.#fault(path, place),
    };
  }

  /**
   * Runs a step with its retries. A finished step is skipped. A step that was running when a manager died
   * runs again.
   */
  async run({ path, step }: PlacedStep<Services>, signal: AbortSignal): Promise<void> {
    const { state, recorder } = this.#job;
    if (state.step(path).state === 'done') return;
    const attempt = async () => {
      await this.#afterSwitchovers(path, signal);
      const number = state.stepStarted(path);
      await recorder.save();
      this.#fault(path, 'before');
      const output = await runBounded({
        what: `step ${JSON.stringify(step.title)}`,
        deadlineMs: step.deadlineMs,
        signal,
        onProgress: () => this.#logProgress(path),
        run: (scope) => step.run(this.context(path, number, scope)),
      }).finally(() => {
        this.#sharings.set(path, noSharing);
        this.#share();
      });
      this.#fault(path, 'after-run');
      return plainJson(output, `output of step ${path}`);
    };
    let output: Json;
    try {
      output = await repeat(this.#repetition(path, this.#policy(step.retry), signal), attempt);
    } catch (error) {
      const stopped = signal.aborted;
      const reason: unknown = stopped ? signal.reason : error;
      await this.#failed(path, reason);
      throw stopped ? reason : errorOfStep(step.title, reason);
    } finally {
      this.#sharings.delete(path);
      this.#share();
    }
    state.stepDone(path, output);
    await recorder.save();
    this.#fault(path, 'after-store');
  }

  /**
   * Undoes a step if it was ever started. A failure is recorded, not thrown, so that the other steps are
   * undone too.
   */
  async undo({ path, step }: PlacedStep<Services>): Promise<void> {
    const { state, recorder } = this.#job;
    const { stopping } = this.#environment;
    const before = state.findStep(path);
    // The plan of another version may have steps that were never stored, so they were never started.
    const isStarted = before !== undefined && undoable.has(before.state);
    if (!isStarted || step.undo === undefined) return;
    let number = 0;
    const attempt = async () => {
      number += 1;
      this.#fault(path, 'undo-before');
      await runBounded({
        what: `undoing ${JSON.stringify(step.title)}`,
        deadlineMs: step.deadlineMs,
        signal: stopping,
        run: async (scope) => step.undo?.(this.context(path, number, scope), before.output),
      });
      this.#fault(path, 'undo-after-run');
    };
    state.stepUndoing(path);
    await recorder.save();
    try {
      await repeat(this.#repetition(path, undoRetry(step.retry ?? defaultRetry), stopping), attempt);
      state.stepUndone(path);
    } catch (error) {
      this.#throwInterruption(error);
      state.stepUndoFailed(path, this.#job.mask(errorText(error)));
    }
    await recorder.save();
    this.#fault(path, 'undo-after-store');
  }

  #share(): Guests {
    return this.#job.share(commonSharing([...this.#sharings.values()]));
  }

  /** No step begins during a switchover, which a parallel step or an earlier leader may have let in. */
  async #afterSwitchovers(path: string, signal: AbortSignal): Promise<void> {
    this.#sharings.set(path, noSharing);
    const [first] = this.#share().switchovers;
    if (first === undefined) return;
    this.#job.state.addNote(path, `waiting for the end of job ${String(first)}`);
    await this.#job.recorder.save();
    while (this.#share().switchovers.length > 0) await sleep(switchoverPollMs, signal);
  }

  #logProgress(path: string): void {
    if (performance.now() - this.#loggedAt < progressLineMs) return;
    this.#loggedAt = performance.now();
    if (this.#job.state.addLine(path, 'manager', 'the step is still under way'))
      this.#job.recorder.saveSoon();
  }

  #policy(own: RetryPolicy | undefined): RetryPolicy {
    return this.#job.state.pastPointOfNoReturn ? this.#environment.forwardOnlyRetry : (own ?? defaultRetry);
  }

  #repetition(path: string, policy: RetryPolicy, signal: AbortSignal) {
    return {
      policy,
      signal,
      isFinal: (error: unknown) => signal.aborted || isStaleEpoch(error),
      beforeWait: async (error: unknown, delayMs: number) => {
        const again = `again in ${(delayMs / 1000).toFixed(1)} s`;
        const reason = this.#job.mask(errorText(error));
        // The record of the job loses the reason when the step succeeds.
        this.#environment.logger.warn({ job: this.#job.state.id, step: path, reason }, 'a step is repeated');
        this.#job.state.stepRepeats(path, `${reason}; ${again}`);
        await this.#job.recorder.save();
      },
    };
  }

  async #failed(path: string, error: unknown): Promise<void> {
    this.#throwInterruption(error);
    // It has only waited for a switchover, so there is nothing to undo.
    if (this.#job.state.step(path).state === 'waiting') return;
    this.#job.state.stepFailed(path, this.#job.mask(errorText(error)));
    await this.#job.recorder.save();
  }

  /** Stores nothing for an interrupted job, so that the next leader finds the step unchanged. */
  #throwInterruption(error: unknown): void {
    if (isStaleEpoch(error)) this.#environment.loseLeadership(error);
    this.#environment.stopping.throwIfAborted();
  }

  #fault(path: string, place: string): void {
    this.#environment.faultPoint(`${this.#job.state.jobType}:${path}:${place}`);
  }

  #outputOf<Schema extends Type.TSchema>(path: string, schema: Schema): Type.Static<Schema> {
    const output = this.#job.state.findStep(path)?.output;
    if (output === undefined) throw new KlusterError('internal', `step ${path} has no output (yet)`);
    if (!Value.Check(schema, output)) {
      throw new KlusterError('internal', `the output of step ${path} has an unexpected format`);
    }
    return output;
  }
}
