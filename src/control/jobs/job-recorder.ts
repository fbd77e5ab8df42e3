import { retry } from '../../base/core/retry.ts';
import { saveJob } from '../catalog/jobs.ts';
import { errorText } from '../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { isStaleEpoch, type JobEnvironment } from './environment.ts';
import type { EventFeed } from './event-feed.ts';
import type { JobEvent } from './job-event.ts';
import type { JobState, TakenChanges } from './job-state.ts';
import type { Waiting } from './lock-queue.ts';
import type { JobView } from './mission.ts';
import type { StepWork } from './plan.ts';
import { progressOf } from './progress.ts';

/**
 * In ms; minimum time between two writes of the public memo, so that a job with many steps does not write it
 * for each step.
 */
const memoIntervalMs = 250;
/** In ms; lines of the log are written this late, together with other changes if there are any. */
const linesLateMs = 1000;
/** Jobs wait and try again while the metadata database cannot be written. */
const writeRetry = { attempts: Number.POSITIVE_INFINITY, firstDelayMs: 50, maximumDelayMs: 5000 };

type RecorderEnvironment = Pick<
  JobEnvironment<unknown>,
  'database' | 'logger' | 'stopping' | 'closed' | 'loseLeadership' | 'onChange'
>;

interface Recorded {
  readonly state: JobState;
  readonly feed: EventFeed<JobEvent>;
  /** Current content of `cluster_general_job_log.memo`. */
  memo(): JsonObject;
}

/**
 * Stores the changes of one job. Changes that arrive during a transaction are written together by the next
 * one, so parallel steps share their writes. Events keep the order of the changes.
 */
export class JobRecorder {
  readonly #environment: RecorderEnvironment;
  readonly #recorded: Recorded;
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;
  #memoStale = true;
  #memoWrittenAt = Number.NEGATIVE_INFINITY;
  #memoTimer: NodeJS.Timeout | undefined;
  #view: JobView;

  constructor(environment: RecorderEnvironment, recorded: Recorded) {
    this.#environment = environment;
    this.#recorded = recorded;
    this.#view = recorded.state.view;
  }

  /**
   * The stored state of the job, so that readers never see a change that a crash could undo. It is the same
   * object until something changes.
   */
  get view(): JobView {
    return this.#view;
  }

  /** Not stored, because it follows from the other jobs. */
  showWaiting(waiting: readonly Waiting[]): void {
    const { state } = this.#recorded;
    if (!state.setWaitingFor(waiting)) return;
    this.#view = { ...this.#view, waitingFor: waiting };
  }

  /** Not stored, because it changes often. So it must not wait for the next write, which a long copy may not have for hours. */
  showWork(path: string, work: StepWork): void {
    this.#recorded.state.stepWorks(path, work);
    this.#view = this.#withLatestWork(this.#view);
  }

  #withLatestWork(view: JobView): JobView {
    if (!view.steps.some(({ state }) => state === 'running')) return view;
    const steps = view.steps.map((step) => {
      const work = step.state === 'running' ? this.#recorded.state.step(step.path).work : undefined;
      return work === undefined ? step : { ...step, work };
    });
    return { ...view, steps, progress: progressOf(steps) };
  }

  /**
   * Resolves when the current state is stored. Waits while the metadata database cannot be written. Rejects
   * with Interrupted when the engine is stopped or another manager leads.
   */
  save(): Promise<void> {
    if (this.#next === undefined) {
      const start = () => {
        this.#next = undefined;
        this.#running = this.#flush();
        return this.#running;
      };
      // Continues after a failed save too: its own callers have received the error.
      this.#next = this.#running.then(start, start);
    }
    return this.#next;
  }

  /** Stores the lines of the log soon. Nobody waits for them. */
  saveSoon(): void {
    this.#memoTimer ??= setTimeout(() => this.#saveLater(), linesLateMs);
  }

  /** Stops the timer for writes of the memo. */
  close(): void {
    clearTimeout(this.#memoTimer);
    this.#memoTimer = undefined;
    this.#memoStale = false;
  }

  async #flush(): Promise<void> {
    const taken = this.#recorded.state.takeChanges();
    if (taken !== undefined) this.#memoStale = true;
    const memo = this.#dueMemo();
    if (taken === undefined && memo === undefined) return;
    const stored = taken?.stored ?? { steps: [], events: [] };
    await this.#write(memo === undefined ? stored : { ...stored, memo });
    if (taken === undefined) return;
    this.#view = this.#withLatestWork(taken.view);
    this.#recorded.feed.publish(taken.events);
    this.#environment.onChange({ job: taken.view, locks: this.#recorded.state.locks, events: taken.events });
  }

  #dueMemo(): JsonObject | undefined {
    if (!this.#memoStale) return undefined;
    const wait = this.#memoWrittenAt + memoIntervalMs - performance.now();
    if (wait > 0 && this.#recorded.state.phase !== 'ended') {
      this.#memoTimer ??= setTimeout(() => this.#saveLater(), wait);
      return undefined;
    }
    this.close();
    this.#memoWrittenAt = performance.now();
    return this.#recorded.memo();
  }

  #saveLater(): void {
    this.#memoTimer = undefined;
    this.save().catch((error: unknown) => {
      // After an interruption the next leader writes the memo.
      if (!this.#environment.stopping.aborted) {
        this.#environment.logger.error(
          { job: this.#recorded.state.id, err: error },
          'memo of a job not written',
        );
      }
    });
  }

  async #write(changes: TakenChanges['stored']): Promise<void> {
    const { database, stopping, closed, logger, loseLeadership } = this.#environment;
    const job = this.#recorded.state.id;
    const when = (error: unknown): boolean => {
      if (isStaleEpoch(error)) loseLeadership(error);
      return stopping.aborted || !closed.aborted;
    };
    const beforeWait = (error: unknown): void =>
      logger.warn({ job, reason: errorText(error) }, 'job waits: its progress cannot be stored');
    await retry({ ...writeRetry, signal: stopping, jitter: true, when, beforeWait }, () => {
      closed.throwIfAborted();
      return database.write((sql) => saveJob(sql, job, changes), closed);
    });
  }
}
