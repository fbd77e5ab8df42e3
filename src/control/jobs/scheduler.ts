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
import { LockQueue, type Guests, type Sharing } from './lock-queue.ts';
import { memoOf } from './memo.ts';
import type { AnyMission, AnyParas, JobView } from './mission.ts';
import type { MissionRegistry } from './mission-registry.ts';
import { maskerOf, secretValues } from './secrets.ts';
import { Places, type Claim } from './places.ts';
import { shardOfJob } from './job-shard.ts';
import { isBackupLock } from '../../base/core/backups/lock.ts';

/** An unfinished job of this manager. */
interface ActiveJob<Services> extends Claim {
  readonly state: JobState;
  readonly feed: EventFeed<JobEvent>;
  readonly recorder: JobRecorder;
  readonly mission: AnyMission<Services> | undefined;
  /** The jobs that its steps have waited for. */
  readonly children: Set<JobId>;
  run: JobRun<Services> | undefined;
  /** Settles when the job no longer runs; never rejects. */
  task: Promise<void> | undefined;
}

interface SchedulerOptions<Services> {
  readonly environment: JobEnvironment<Services>;
  readonly missions: MissionRegistry<Services>;
  /** Number of places for routine jobs. */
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
  readonly #ready = new Set<JobId>();
  /** Jobs that have not started and need no place. */
  readonly #urgent = new Set<JobId>();
  readonly #running = new Set<JobId>();
  readonly #places: Places;

  constructor(options: SchedulerOptions<Services>) {
    this.#options = options;
    this.#places = new Places(options.concurrency);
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
   * Takes over unfinished jobs and starts them if possible. Jobs that an earlier leader had started go
   * on at once, because they hold their locks.
   */
  adopt(jobs: readonly StoredJob[]): void {
    const added = jobs.filter(({ id }) => !this.#jobs.has(id)).map((job) => this.#add(job));
    for (const job of added) {
      if (job.state.phase === 'queued') this.#consider(job.id);
      else if (!this.#options.environment.stopping.aborted) this.#begin(job);
    }
    this.#pump();
  }

  /** The job needs no place of its own, because a running job waits for it. */
  hurry(id: JobId, parent: JobId | null): void {
    if (parent !== null) this.#jobs.get(parent)?.children.add(id);
    const job = this.#jobs.get(id);
    if (job?.state.phase === 'queued' && job.task === undefined) this.#urgent.add(id);
    this.#places.release(id);
    this.#pump();
  }

  /** Whether the job runs, or waits only for jobs that do, and not for its parent. Their steps have deadlines, so it will end. */
  isUnderWay(id: JobId, parent: JobId | null): boolean {
    return [...this.#withBlockers([id])].every((one) => {
      if (one === parent) return false;
      const job = this.#jobs.get(one);
      return job?.mission !== undefined && (job.task === undefined || this.#running.has(one));
    });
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
    const { paras } = state.view;
    const priority = mission?.priority;
    const claim = {
      id: job.id,
      clusters: job.clusters ?? [],
      isBackground: priority === 'background',
      isBackup: state.locks.some(isBackupLock),
    };
    const active = {
      ...claim,
      state,
      feed,
      recorder,
      mission,
      children: new Set<JobId>(),
      run: undefined,
      task: undefined,
    };
    this.#jobs.set(state.id, active);
    this.#locks.add(state.id, state.locks, state.phase !== 'queued', {
      priority,
      shard: shardOfJob(paras, state.locks),
    });
    if (priority !== undefined && priority !== 'background') this.#urgent.add(state.id);
    return active;
  }

  #consider(id: JobId): void {
    const waiting = this.#locks.waitingFor(id);
    this.#jobs.get(id)?.recorder.showWaiting(waiting);
    if (waiting.length === 0) this.#ready.add(id);
    else this.#ready.delete(id);
  }

  #pump(): void {
    while (!this.#options.environment.stopping.aborted) {
      const job = this.#next();
      if (job === undefined) return;
      // A repair or an older job may have arrived meanwhile; then this job is considered again after its end.
      this.#consider(job.id);
      if (this.#ready.delete(job.id) && job.state.phase !== 'ended') this.#begin(job);
    }
  }

  #next(): ActiveJob<Services> | undefined {
    // A job whose lock an urgent one waits for must not wait for a place either.
    const urgent = [...this.#withBlockers(this.#urgent)].find((id) => this.#ready.has(id));
    if (urgent !== undefined) return this.#jobs.get(urgent);
    return this.#places.next([...this.#ready].flatMap((id) => this.#jobs.get(id) ?? []));
  }

  /** These jobs, and all that they wait for, also indirectly. */
  #withBlockers(jobs: Iterable<JobId>): ReadonlySet<JobId> {
    const all = new Set(jobs);
    for (const id of all) {
      for (const { job } of this.#locks.waitingFor(id)) all.add(job);
      for (const child of this.#jobs.get(id)?.children ?? []) if (this.#jobs.has(child)) all.add(child);
    }
    return all;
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
    for (const freed of this.#locks.begin(state.id)) this.#consider(freed);
    this.#running.add(job.id);
    if (!this.#urgent.delete(job.id)) this.#places.take(job);
    job.task = this.#runToEnd(job, mission);
  }

  async #runToEnd(job: ActiveJob<Services>, mission: AnyMission<Services>): Promise<void> {
    const { environment } = this.#options;
    const { state, recorder } = job;
    try {
      const paras = this.#openParas(state);
      const mask = maskerOf(secretValues(mission.paras, paras as JsonObject));
      const share = (sharing: Sharing) => this.#share(state.id, sharing);
      job.run = new JobRun(environment, mission, paras, { state, recorder, mask, share });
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
      this.#running.delete(job.id);
      this.#places.release(job.id);
      this.#pump();
    }
  }

  #share(id: JobId, sharing: Sharing): Guests {
    if (this.#locks.share(id, sharing)) {
      for (const waiting of this.#locks.neighbours(id, { begun: false })) this.#consider(waiting);
      this.#pump();
    }
    return this.#locks.guests(id);
  }

  #openParas({ sealedParas }: JobState): AnyParas {
    return JSON.parse(unseal(this.#options.environment.secret, 'job-parameters', sealedParas)) as AnyParas;
  }

  #finish({ state, recorder, feed }: ActiveJob<Services>): void {
    if (!this.#jobs.has(state.id)) return;
    this.#options.onEnded(recorder.view);
    this.#jobs.delete(state.id);
    this.#ready.delete(state.id);
    this.#urgent.delete(state.id);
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
