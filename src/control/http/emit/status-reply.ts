import type { FastifyBaseLogger } from 'fastify';
import { jobId, type JobId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { JobDirectory } from '../../jobs/directory.ts';
import type { JobError, JobView } from '../../jobs/mission.ts';
import type { Caller } from '../access.ts';
import { attachmentOf } from '../attachment.ts';
import { maySee } from '../cluster-limits.ts';
import type { JobTypes } from '../job-types.ts';
import { errorInfo, failedReply, fullReply, type Reply } from './replies.ts';

/** The job id in a text; undefined if the text cannot be one. */
function jobIdFrom(text: string): JobId | undefined {
  if (!/^\d{1,16}$/.test(text)) return undefined;
  const number = Number(text);
  return Number.isSafeInteger(number) && number > 0 ? jobId(number) : undefined;
}

/**
 * Clients wait while a job is `ongoing`, and take every other value for the end. So a queued job is `ongoing`
 * too.
 */
function outcome(view: JobView, doneText: string): Pick<Reply, 'status' | 'errorCode' | 'errorInfo'> {
  if (view.status === 'done') return { status: 'done', errorCode: '0', errorInfo: doneText };
  if (view.status === 'failed') return { status: 'failed', ...reasonOf(view.error) };
  const waiting = view.waitingFor.map(({ lock, job }) => `waiting for ${lock}, held by job ${String(job)}`);
  return { status: 'ongoing', errorCode: '0', errorInfo: waiting.join('; ') };
}

function reasonOf(error: JobError | null): Pick<Reply, 'errorCode' | 'errorInfo'> {
  if (error === null) return { errorCode: '70001', errorInfo: 'The job failed without a reason' };
  return { errorCode: String(error.code), errorInfo: errorInfo(error.message, error.hint) };
}

/** Null stays null: console pages accept it as "no data yet", but fail on an object without their keys. */
function withProgress(attachment: JsonObject | null, view: JobView): JsonObject | null {
  if (attachment === null) return null;
  return {
    progress: view.progress,
    ...(view.notes.length === 0 ? {} : { notes: view.notes }),
    ...attachment,
  };
}

/**
 * Answers get_status. Clients call it thousands of times during a job, so the text of each reply is cached. A
 * view never changes; a changed job has a new view.
 */
export class StatusReplies<Services> {
  private readonly jobs: JobDirectory;
  private readonly jobTypes: JobTypes<Services>;
  private readonly logger: FastifyBaseLogger;
  private readonly written = new WeakMap<JobView, string>();

  constructor(
    { jobs, logger }: { readonly jobs: JobDirectory; readonly logger: FastifyBaseLogger },
    jobTypes: JobTypes<Services>,
  ) {
    this.jobs = jobs;
    this.jobTypes = jobTypes;
    this.logger = logger;
  }

  async reply(idText: string, caller: Caller): Promise<string> {
    const id = jobIdFrom(idText);
    const view = id === undefined ? undefined : await this.jobs.get(id);
    if (view === undefined || !maySee(caller, view.clusters)) return this.notFound(idText);
    const known = this.written.get(view);
    if (known !== undefined) return known;
    const text = this.write(view);
    this.written.set(view, text);
    return text;
  }

  private write(view: JobView): string {
    const mission = this.jobTypes.mission(view.jobType);
    const attachment = attachmentOf(view, this.jobTypes, this.logger);
    return fullReply({
      ...outcome(view, mission?.doneText ?? 'OK'),
      attachment: mission?.attachmentIsWhole === true ? attachment : withProgress(attachment, view),
      userValues: view.error?.user_values,
      jobId: String(view.id),
      jobType: view.jobType,
    });
  }

  /** Consoles take exactly this reply for "not visible yet" and ask again: attachment null, 70001, failed. */
  private notFound(idText: string): string {
    const shown = idText.slice(0, 40);
    const what = shown === '' ? 'job_id is missing' : `There is no job ${JSON.stringify(shown)}`;
    return failedReply(new KlusterError('job_not_found', what), { jobId: shown, jobType: '' });
  }
}
