import type { Logger } from 'pino';
import type { MetadataDatabase } from '../catalog/database/database.ts';
import {
  eventsAfter,
  latestRetryOf,
  listJobs,
  loadJobs,
  requestOf,
  unfinishedJobIds,
} from '../catalog/jobs.ts';
import type { StoredJob } from '../catalog/job-records.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../base/core/ids.ts';
import type { Json } from '../../base/core/json.ts';
import { unseal } from '../../base/core/trust/seal.ts';
import { sharedAbort } from '../../base/core/shared-abort.ts';
import { sleep, within } from '../../base/core/timing.ts';
import type { JobDirectory, JobEventOptions, JobPreview, JobQuery, JobSubmission } from './directory.ts';
import { EndedViews } from './ended-views.ts';
import { Interrupted, isStaleEpoch, type JobChange, type JobEnvironment } from './environment.ts';
import { faultPointsOf, type FaultPoint } from './fault-points.ts';
import { eventOf, type JobEvent } from './job-event.ts';
import { jobLines, type JobLine } from './job-log.ts';
import { JobState } from './job-state.ts';
import { KeyedMutex } from './keyed-mutex.ts';
import type { AnyMission, JobView } from './mission.ts';
import { MissionRegistry } from './mission-registry.ts';
import type { RetryPolicy } from './plan.ts';
import { previewJob } from './preview.ts';
import { repeat } from './repeat.ts';
import { forwardOnlyRetry, startRetry } from './retry.ts';
import { Scheduler } from './scheduler.ts';
import { submitJob, submittedEvent } from './submission.ts';
import { whileWatching } from '../../base/core/abort.ts';
import { reportProgress } from '../../base/core/progress.ts';

export interface JobEngineOptions<Services> {
  /** Must be open, and this manager must lead, before `start`. */
  readonly database: MetadataDatabase;
  readonly services: Services;
  /** See `JobEnvironment`. Default: `services`, without reports. */
  readonly servicesFor?: JobEnvironment<Services>['servicesFor'];
  /** Services for previews, which must not change anything. */
  readonly rehearsal: () => Services;
  readonly missions: Iterable<AnyMission<Services>>;
  /** The installation's secret; encrypts the parameters of jobs. */
  readonly secret: string;
  readonly logger: Logger;
  /** Number of places for routine jobs; default 32. */
  readonly concurrency?: number;
  /** Called after each stored change of a job. */
  readonly onChange?: (change: JobChange) => void;
  /** Called once when another manager leads. The engine has stopped itself then. */
  readonly onLostLeadership?: () => void;
  /** Default: the fault points set in the environment (see fault-points.ts), normally none. */
  readonly faultPoint?: FaultPoint;
  /** For steps after the point of no return. */
  readonly forwardOnlyRetry?: RetryPolicy;
  /**
   * In ms; how often the engine looks for jobs whose submission was committed although the answer was lost.
   * Default 15 s.
   */
  readonly safetyPollMs?: number;
}

const defaultConcurrency = 32;
const endedViewsKept = 1000;
const defaultSafetyPollMs = 15_000;
/** In ms; how long `stop` waits for running steps. A little longer than a step has to stop. */
const stopDeadlineMs = 12_000;
/** In ms, between checks for an unfinished job that the scheduler does not have yet. */
const adoptionMs = 500;
const eventPage = 500;
const loadBatch = 100;

/** The job engine of one manager: accepts requests, runs their plans and publishes their events. */
export class JobEngine<Services> implements JobDirectory {
  readonly #options: JobEngineOptions<Services>;
  readonly #missions: MissionRegistry<Services>;
  readonly #environment: JobEnvironment<Services>;
  readonly #scheduler: Scheduler<Services>;
  readonly #ended = new EndedViews(endedViewsKept);
  readonly #submissions = new KeyedMutex();
  readonly #stopping = sharedAbort();
  readonly #closed = sharedAbort();
  #started = false;
  #poll: NodeJS.Timeout | undefined;

  constructor(options: JobEngineOptions<Services>) {
    this.#options = options;
    this.#missions = new MissionRegistry(options.missions);
    this.#environment = {
      database: options.database,
      services: options.services,
      servicesFor: options.servicesFor ?? (() => options.services),
      secret: options.secret,
      logger: options.logger,
      faultPoint: options.faultPoint ?? faultPointsOf(process.env),
      preparations: new KeyedMutex(),
      forwardOnlyRetry: options.forwardOnlyRetry ?? forwardOnlyRetry,
      stopping: this.#stopping.signal,
      closed: this.#closed.signal,
      onChange: options.onChange ?? (() => undefined),
      loseLeadership: (sign) => this.#loseLeadership(sign),
    };
    this.#scheduler = new Scheduler({
      environment: this.#environment,
      missions: this.#missions,
      concurrency: options.concurrency ?? defaultConcurrency,
      onEnded: (view) => this.#ended.set(view),
    });
  }

  /** Resumes the unfinished jobs of earlier leaders in the order of their ids, then accepts requests. */
  async start(): Promise<void> {
    if (this.#started) throw new Error('a job engine starts only once');
    if (this.#options.database.epoch === undefined) {
      throw new KlusterError('not_leader', 'the job engine cannot start: this manager is not the leader');
    }
    await repeat(
      {
        policy: startRetry,
        signal: this.#stopping.signal,
        isFinal: isStaleEpoch,
        beforeWait: async (error) => {
          this.#options.logger.warn(
            { reason: errorText(error) },
            'unfinished jobs could not be read; trying again',
          );
          return Promise.resolve();
        },
      },
      () => this.#adoptUnknown(),
    );
    this.#started = true;
    this.#poll = setInterval(() => this.#pollSafely(), this.#options.safetyPollMs ?? defaultSafetyPollMs);
    this.#poll.unref();
  }

  /** Stops running steps and waits for them; their jobs can be resumed. */
  async stop(): Promise<void> {
    clearInterval(this.#poll);
    this.#stopping.abort(new Interrupted('stopped'));
    if ((await within(stopDeadlineMs, this.#scheduler.idle())) === 'late')
      this.#options.logger.warn('some steps of jobs did not stop in time');
    this.#closed.abort(this.#stopping.signal.reason);
    this.#scheduler.close();
  }

  /**
   * Creates a job from a request. Nothing is changed if it throws.
   * @throws KlusterError unknown_job_type, invalid_parameters with all violations, idempotency_conflict,
   * not_leader, metadata
   */
  async submit(submission: JobSubmission): Promise<JobId> {
    this.#requireLeadership();
    const mission = this.#missions.get(submission.jobType);
    const submit = async () => {
      const { id, job } = await submitJob(this.#environment, mission, submission);
      if (job !== undefined && !this.#stopping.signal.aborted) {
        this.#environment.onChange({
          job: new JobState(job).view,
          locks: job.locks,
          events: [submittedEvent(job.submittedAt)],
        });
        this.#scheduler.adopt([job]);
      }
      return id;
    };
    const { idempotencyKey } = submission;
    try {
      return await (idempotencyKey === undefined
        ? submit()
        : this.#submissions.run(`key ${idempotencyKey}`, submit));
    } catch (error) {
      if (isStaleEpoch(error)) this.#loseLeadership(error);
      throw error;
    }
  }

  async preview(submission: Pick<JobSubmission, 'jobType' | 'paras'>): Promise<JobPreview> {
    this.#requireLeadership();
    const mission = this.#missions.get(submission.jobType);
    return await previewJob(
      { ...this.#environment, services: this.#options.rehearsal() },
      mission,
      submission,
    );
  }

  /**
   * The stored state of a job. It is the same object until the job changes, so callers can cache what they
   * derive from it.
   */
  async get(id: JobId): Promise<JobView | undefined> {
    return this.#viewInMemory(id) ?? (await this.#loadViews([id])).get(id);
  }

  /** Newest first. */
  async list(filter: JobQuery): Promise<readonly JobView[]> {
    const ids = await this.#options.database.read((sql) => listJobs(sql, filter));
    const loaded = await this.#loadViews(ids.filter((id) => this.#viewInMemory(id) === undefined));
    return ids.flatMap((id) => this.#viewInMemory(id) ?? loaded.get(id) ?? []);
  }

  /**
   * Ends a queued job at once. A running job stops and undoes its steps. Resolves when the request to cancel
   * is stored.
   * @throws KlusterError job_not_found, job_not_cancellable
   */
  async cancel(id: JobId): Promise<void> {
    this.#requireLeadership();
    await this.#existing(id);
    await this.#scheduler.cancel(id);
  }

  /**
   * Submits a failed job again with its original parameters. If an earlier retry is still running or has
   * succeeded, its id is returned instead.
   * @throws KlusterError job_not_found, job_not_retryable, and the errors of `submit`
   */
  async retry(id: JobId, submittedBy = ''): Promise<JobId> {
    this.#requireLeadership();
    return await this.#submissions.run(`retry ${String(id)}`, async () => {
      const view = await this.#existing(id);
      if (view.status !== 'failed') {
        throw new KlusterError('job_not_retryable', `job ${String(id)} is ${view.status}, not failed`);
      }
      const repeated = await this.#liveRetryOf(id);
      return repeated ?? (await this.submit({ ...(await this.#submissionOf(id)), submittedBy }));
    });
  }

  /** All events after the given one, then new events until the job has ended. */
  async *events(id: JobId, { after = 0, signal }: JobEventOptions): AsyncGenerator<JobEvent, void> {
    await this.#existing(id);
    let sequence = after;
    while (!signal.aborted) {
      // The feed is opened first: events that arrive while the history is read are then found in the next
      // round.
      const feed = this.#closed.signal.aborted ? undefined : this.#scheduler.feed(id);
      const page = feed?.after(sequence) ?? (await this.#readEvents(id, sequence));
      for (const event of page) {
        yield event;
        sequence = event.sequence;
        if (event.type === 'job' && event.phase === 'ended') return;
      }
      if (page.length > 0) continue;
      if (feed === undefined || feed.closed) return;
      await feed.changed(signal);
    }
  }

  async log(id: JobId): Promise<readonly JobLine[]> {
    await this.#existing(id);
    const events: JobEvent[] = [];
    for (;;) {
      const page = await this.#readEvents(id, events.at(-1)?.sequence ?? 0);
      if (page.length === 0) return [...jobLines(events)];
      events.push(...page);
    }
  }

  /**
   * Waits until the job has ended.
   * @throws KlusterError job_not_found; the signal's reason; Interrupted when the engine stops
   */
  async waitFor(id: JobId, signal: AbortSignal): Promise<JobView> {
    for (;;) {
      const view = await this.#existing(id);
      if (view.phase === 'ended') return view;
      const feed = this.#scheduler.feed(id);
      signal.throwIfAborted();
      this.#stopping.signal.throwIfAborted();
      if (feed === undefined) await sleep(adoptionMs, signal);
      else if (this.#viewInMemory(id) === view) await feed.changed(signal);
    }
  }

  /**
   * Like `waitFor`, for a step. The job runs in the place of the step's job, and the wait counts as progress while it is under way.
   * @param parent null for a job of another installation
   */
  async waitForChild(id: JobId, parent: JobId | null, signal: AbortSignal): Promise<JobView> {
    const look = (): void => {
      this.#scheduler.hurry(id, parent);
      if (this.#scheduler.isUnderWay(id, parent)) reportProgress(signal);
    };
    look();
    return await whileWatching({ signal, everyMs: adoptionMs, look }, () => this.waitFor(id, signal));
  }

  #requireLeadership(): void {
    if (this.#started && !this.#stopping.signal.aborted) return;
    throw new KlusterError('not_leader', 'the job engine of this manager does not run');
  }

  #viewInMemory(id: JobId): JobView | undefined {
    // If this manager does not lead, another one changes the jobs, so the memory is out of date.
    const active = this.#closed.signal.aborted ? undefined : this.#scheduler.view(id);
    return active ?? this.#ended.get(id);
  }

  async #existing(id: JobId): Promise<JobView> {
    const view = await this.get(id);
    if (view === undefined) throw new KlusterError('job_not_found', `there is no job with id ${String(id)}`);
    return view;
  }

  async #load(ids: readonly JobId[]): Promise<readonly StoredJob[]> {
    return ids.length === 0 ? [] : await this.#options.database.read((sql) => loadJobs(sql, ids));
  }

  async #loadViews(ids: readonly JobId[]): Promise<ReadonlyMap<JobId, JobView>> {
    const views = (await this.#load(ids)).map((job) => new JobState(job).view);
    for (const view of views) if (view.phase === 'ended') this.#ended.set(view);
    return new Map(views.map((view) => [view.id, view]));
  }

  async #readEvents(id: JobId, after: number): Promise<readonly JobEvent[]> {
    const page = { after, limit: eventPage };
    const stored = await this.#options.database.read((sql) => eventsAfter(sql, id, page));
    return stored.map(eventOf);
  }

  async #liveRetryOf(id: JobId): Promise<JobId | undefined> {
    const latest = await this.#options.database.read((sql) => latestRetryOf(sql, id));
    const view = latest === undefined ? undefined : await this.get(latest);
    return view === undefined || view.status === 'failed' ? undefined : latest;
  }

  async #submissionOf(id: JobId): Promise<JobSubmission> {
    const [job] = await this.#load([id]);
    if (job === undefined) throw new KlusterError('job_not_found', `there is no job with id ${String(id)}`);
    const paras = unseal(this.#options.secret, 'job-parameters', job.sealedParas);
    const request = await this.#options.database.read((sql) => requestOf(sql, id));
    return {
      jobType: job.jobType,
      paras: JSON.parse(paras) as Json,
      request: request ?? {},
      userName: job.userName,
      retryOf: id,
    };
  }

  async #adoptUnknown(): Promise<void> {
    const { database } = this.#options;
    const ids = await database.read(unfinishedJobIds);
    const unknown = ids.filter((id) => !this.#scheduler.has(id));
    const jobs: StoredJob[] = [];
    for (let start = 0; start < unknown.length; start += loadBatch) {
      jobs.push(...(await this.#load(unknown.slice(start, start + loadBatch))));
    }
    // Some jobs may have ended in this process while they were read.
    this.#scheduler.adopt(jobs.filter(({ id, phase }) => phase !== 'ended' && !this.#ended.has(id)));
  }

  #pollSafely(): void {
    this.#adoptUnknown().catch((error: unknown) => {
      if (this.#stopping.signal.aborted) return;
      this.#options.logger.warn({ reason: errorText(error) }, 'unfinished jobs could not be searched');
    });
  }

  #loseLeadership(sign: unknown): void {
    if (this.#closed.signal.aborted) return;
    this.#options.logger.warn({ reason: errorText(sign) }, 'another manager leads; the job engine stops');
    clearInterval(this.#poll);
    const reason = new Interrupted('lost_leadership');
    this.#stopping.abort(reason);
    this.#closed.abort(reason);
    this.#scheduler.close();
    this.#options.onLostLeadership?.();
  }
}
