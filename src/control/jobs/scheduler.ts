import type { StoredJob } from '../catalog/job-records.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { JsonObject } from '../../base/core/json.ts';
import { unseal } from '../../base/core/trust/seal.ts';
import { Interrupted, type JobEnvironment } from './environment.ts';
import { EventFeed } from './event-feed.ts';
import type { JobEvent } from './job-event.ts';
import { JobRecorder } from './job-recorder.ts';
import { cancelledError, jobErrorOf, JobRun } from './job-run.ts';
import { JobState } from './job-state.ts';
import { LockQueue } from './lock-queue.ts';
import { memoOf } from './memo.ts';
import type { AnyMission, AnyParas, JobView } from './mission.ts';
import type { MissionRegistry } from './mission-registry.ts';
import { maskerOf, secretValues } from './secrets.ts';

/** An unfinished job of this manager. */
interface ActiveJob<Services> {
  readonly state: JobState;
  readonly feed: EventFeed<JobEvent>;
  readonly recorder: JobRecorder;
  readonly mission: AnyMission<Services> | undefined;
  run: JobRun<Services> | undefined;
  /** Settles when the job no longer runs; never rejects. */
  task: Promise<void> | undefined;
}

interface SchedulerOptions<Services> {
  readonly environment: JobEnvironment<Services>;
  readonly missions: MissionRegistry<Services>;
  /** Maximum number of parallel jobs. */
  readonly concurrency: number;
  /** Called after the end of a job is stored. */
  onEnded(view: JobView): void;
}

/** Holds the unfinished jobs and starts each one when its locks and a place are free. */
export class Scheduler<Services> {
  readonly #options: SchedulerOptions<Services>;
  readonly #jobs = new Map<JobId, ActiveJob<Services>>();
  readonly #locks = new LockQueue();
  /** Jobs that have their locks and wait for a place. */
  readonly #ready: JobId[] = [];
  #running = 0;

  constructor(options: SchedulerOptions<Services>) {
    this.#options = options;
  }

  /** The stored state of an unfinished job; otherwise undefined. */
  view(job: JobId): JobView | undefined {
    return this.#jobs.get(job)?.recorder.view;
  }

  feed(job: JobId): EventFeed<JobEvent> | undefined {
    return this.#jobs.get(job)?.feed;
  }

  has(job: JobId): boolean {
    return this.#jobs.has(job);
  }

  /**
   * Takes over unfinished jobs and starts them if possible. Jobs that an earlier leader had started come
   * first.
   */
  adopt(jobs: readonly StoredJob[]): void {
    const added = jobs.filter(({ id }) => !this.#jobs.has(id)).map((job) => this.#add(job));
    const begun = added.filter(({ state }) => state.phase !== 'queued');
    this.#ready.push(...begun.map(({ state }) => state.id));
    for (const { state } of added) if (state.phase === 'queued') this.#consider(state.id);
    this.#pump();
  }

  /**
   * Resolves when the request to cancel is stored; a queued job has ended then.
   * @throws KlusterError job_not_cancellable
   */
  async cancel(id: JobId): Promise<void> {
    const job = this.#jobs.get(id);
    if (job === undefined) throw notCancellable(id, 'has ended');
    const { state, recorder, run } = job;
    if (!state.cancelRequested) {
      if (!state.cancellable) throw notCancellable(id, whyNot(state));
      if (state.phase !== 'queued' && run === undefined) {
        throw notCancellable(id, 'has a type that this manager does not have, so it cannot be undone here');
      }
      const error = cancelledError(id);
      state.requestCancel();
      if (state.phase === 'queued') state.end(jobErrorOf(error, String));
      else run?.cancel(error);
    }
    await recorder.save();
    if (run === undefined && state.phase === 'ended') this.#finish(job);
  }

  /** Resolves when no job runs any more. Call it after the environment's `stopping` was aborted. */
  async idle(): Promise<void> {
    await Promise.all([...this.#jobs.values()].flatMap(({ task }) => (task === undefined ? [] : [task])));
  }

  /** Ends the event streams of all readers. */
  close(): void {
    for (const { feed, recorder } of this.#jobs.values()) {
      feed.close();
      recorder.close();
    }
  }

  #add(job: StoredJob): ActiveJob<Services> {
    const { environment, missions } = this.#options;
    const state = new JobState(job);
    const feed = new EventFeed<JobEvent>(state.lastSequence);
    const mission = missions.find(state.jobType);
    const memo = () => memoOf(state.view, mission, environment.logger);
    const recorder = new JobRecorder(environment, { state, feed, memo });
    const active = { state, feed, recorder, mission, run: undefined, task: undefined };
    this.#jobs.set(state.id, active);
    this.#locks.add(state.id, state.locks, state.phase !== 'queued', mission?.isRepair === true);
    return active;
  }

  #consider(id: JobId): void {
    const waiting = this.#locks.waitingFor(id);
    this.#jobs.get(id)?.recorder.showWaiting(waiting);
    if (waiting.length === 0) this.#ready.push(id);
  }

  #pump(): void {
    const { environment, concurrency } = this.#options;
    while (this.#running < concurrency && !environment.stopping.aborted) {
      const id = this.#ready.shift();
      if (id === undefined) return;
      const job = this.#jobs.get(id);
      const isStartable = job !== undefined && job.task === undefined && job.state.phase !== 'ended';
      // A job with a smaller id may have arrived meanwhile; then this job is considered again after its end.
      if (isStartable && this.#locks.waitingFor(id).length === 0) this.#begin(job);
    }
  }

  #begin(job: ActiveJob<Services>): void {
    const { environment } = this.#options;
    const { state, mission } = job;
    if (mission === undefined) {
      // Keeps its locks, because its changes are neither finished nor undone.
      environment.logger.error(
        { job: state.id, jobType: state.jobType },
        'a job of an unknown type is ignored',
      );
      return;
    }
    this.#locks.begin(state.id);
    this.#running += 1;
    job.task = this.#runToEnd(job, mission);
  }

  async #runToEnd(job: ActiveJob<Services>, mission: AnyMission<Services>): Promise<void> {
    const { environment } = this.#options;
    const { state, recorder } = job;
    try {
      const paras = this.#openParas(state);
      const mask = maskerOf(secretValues(mission.paras, paras as JsonObject));
      const allowRepairs = (isAllowed: boolean) => this.#allowRepairs(state.id, isAllowed);
      job.run = new JobRun(environment, mission, paras, { state, recorder, mask, allowRepairs });
      await job.run.toEnd();
      this.#finish(job);
      environment.faultPoint(`${state.jobType}:end:after-store`);
    } catch (error) {
      const details = { job: state.id, reason: errorText(error) };
      if (error instanceof Interrupted)
        environment.logger.info(details, 'job interrupted; it continues later');
      else
        environment.logger.error(
          details,
          'job stopped by an internal error; it continues after the next start',
        );
    } finally {
      this.#running -= 1;
      this.#pump();
    }
  }

  #allowRepairs(id: JobId, isAllowed: boolean): readonly JobId[] {
    if (this.#locks.allowRepairs(id, isAllowed)) {
      for (const waiting of this.#locks.neighbours(id, { begun: false })) this.#consider(waiting);
      this.#pump();
    }
    return this.#locks
      .neighbours(id, { begun: true })
      .filter((other) => this.#jobs.get(other)?.mission?.isRepair === true);
  }

  #openParas({ sealedParas }: JobState): AnyParas {
    return JSON.parse(unseal(this.#options.environment.secret, 'job-parameters', sealedParas)) as AnyParas;
  }

  #finish({ state, recorder, feed }: ActiveJob<Services>): void {
    if (!this.#jobs.has(state.id)) return;
    this.#options.onEnded(recorder.view);
    this.#jobs.delete(state.id);
    recorder.close();
    feed.close();
    for (const neighbour of this.#locks.remove(state.id)) this.#consider(neighbour);
    this.#pump();
  }
}

function whyNot(state: JobState): string {
  if (state.phase === 'ended') return 'has ended';
  if (state.phase === 'undoing') return 'is already being undone';
  return 'has passed its point of no return and can only be finished';
}

function notCancellable(id: JobId, why: string): KlusterError {
  return new KlusterError('job_not_cancellable', `job ${String(id)} ${why}`);
}
