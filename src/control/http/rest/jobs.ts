import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { jobId, type JobId } from '../../../base/core/ids.ts';
import type { Json } from '../../../base/core/json.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type {
  AnswerJson,
  JobJson,
  ListedJobJson,
  JobListJson,
  JobLogJson,
  PreviewJson,
} from '../../../base/core/api/rest-types.ts';
import { shownJson } from '../../../base/core/user-values.ts';
import type { JobView } from '../../jobs/mission.ts';
import type { Caller } from '../access.ts';
import { attachmentOf } from '../attachment.ts';
import { askedJobType, audited, auditedJob } from '../audited.ts';
import { callerGone } from '../caller-gone.ts';
import { maySee, requireParsedClusters } from '../cluster-limits.ts';
import { checkedUserName } from '../emit/envelope.ts';
import { answerImmediately, checkedOnly } from '../immediate.ts';
import type { JobDefinition, JobTypes } from '../job-types.ts';
import { requireLeader, requireLeaderFor } from '../leadership.ts';
import { logAccepted, logFailure } from '../request-log.ts';
import type { AuditLog, ServerOptions } from '../options.ts';
import { requestOrigin } from '../request-origin.ts';
import { requireRole, requireRoleFor } from '../roles.ts';
import { permittedParas } from '../typed-input.ts';
import { seesValues } from '../user-values.ts';
import { streamEvents, type OpenStreams, type ServerSentEvent } from './event-stream.ts';
import { clustersOfJob, jobEventJson, jobJson, jobSummaryJson, previewJson } from './job-json.ts';
import { restError } from './problem.ts';
import * as schemas from './schemas.ts';

type IdParams = Type.Static<typeof schemas.idParams>;

interface SubmitRoute {
  readonly Body: Type.Static<typeof schemas.jobRequest>;
  readonly Querystring: Type.Static<typeof schemas.submitQuery>;
}
interface LogRoute {
  readonly Params: IdParams;
  readonly Querystring: Type.Static<typeof schemas.jobLogQuery>;
}

type SubmitRequest = FastifyRequest<SubmitRoute>;

interface JobRoutesOptions<Services> {
  readonly server: ServerOptions<Services>;
  readonly jobTypes: JobTypes<Services>;
  readonly streams: OpenStreams;
}

/** `/jobs`: submit, list, show, watch, cancel and retry jobs. */
class JobRoutes<Services> {
  private readonly server: ServerOptions<Services>;
  private readonly jobTypes: JobTypes<Services>;
  private readonly streams: OpenStreams;

  constructor({ server, jobTypes, streams }: JobRoutesOptions<Services>) {
    this.server = server;
    this.jobTypes = jobTypes;
    this.streams = streams;
  }

  private async view(id: JobId): Promise<JobView> {
    const view = await this.server.jobs.get(id);
    if (view === undefined) throw new KlusterError('job_not_found', `There is no job ${String(id)}`);
    return view;
  }

  /** Jobs of clusters that the caller must not see do not exist for him. */
  private async visible({ caller }: FastifyRequest, id: JobId): Promise<JobView> {
    const view = await this.view(id);
    if (maySee(caller, view.clusters)) return view;
    throw new KlusterError('job_not_found', `There is no job ${String(id)}`);
  }

  /** What steps pass on to each other can have any value, so it is only for callers who see values. */
  private json(view: JobView, caller: Caller): JobJson {
    const job = jobJson(view, attachmentOf(view, this.jobTypes, this.server.logger));
    if (seesValues(caller)) return job;
    return { ...job, prepared: null, steps: job.steps.map((step) => ({ ...step, output: null })) };
  }

  private async accepted(id: JobId, reply: FastifyReply): Promise<JobJson> {
    reply.code(202).header('location', `/api/v1/jobs/${String(id)}`);
    return this.json(await this.view(id), reply.request.caller);
  }

  private async preview(definition: JobDefinition<Services>, paras: Json | undefined): Promise<PreviewJson> {
    if (definition.kind === 'immediate') return checkedOnly(definition.job, paras);
    const { jobType } = definition.mission;
    return previewJson(await this.server.jobs.preview({ jobType, paras }));
  }

  async submit(request: SubmitRequest, reply: FastifyReply): Promise<JobJson | AnswerJson | PreviewJson> {
    // Fastify has already parsed the body.
    const { paras } = request.body as { readonly paras?: Json };
    const definition = askedJobType(request, this.jobTypes, request.body.job_type);
    if (request.query.preview) {
      request.isAuditDue = false;
      requireRoleFor(request, definition);
      const permitted = await permittedParas(request, definition, { paras, server: this.server });
      requireLeaderFor(definition, this.server.leadership);
      return this.preview(definition, permitted);
    }
    const job = { definition, paras, userName: request.body.user_name };
    return auditedJob(this.asked(request), job, (became) =>
      this.done(definition, { request, reply, became }),
    );
  }

  private asked(request: FastifyRequest): { readonly request: FastifyRequest; readonly audit: AuditLog } {
    return { request, audit: this.server.audit };
  }

  private async done(
    definition: JobDefinition<Services>,
    {
      request,
      reply,
      became,
    }: {
      readonly request: SubmitRequest;
      readonly reply: FastifyReply;
      readonly became: (job: number) => void;
    },
  ): Promise<JobJson | AnswerJson> {
    const body = request.body as Json & { readonly paras?: Json };
    const { user_name: userName } = request.body;
    requireRoleFor(request, definition);
    const paras = await permittedParas(request, definition, { paras: body.paras, server: this.server });
    requireLeaderFor(definition, this.server.leadership);
    if (definition.kind === 'immediate') {
      const attachment = await answerImmediately(definition.job, {
        services: this.server.services,
        paras,
        gone: callerGone(reply),
      });
      return { job_type: definition.job.jobType, status: 'done', attachment };
    }
    const origin = requestOrigin(request);
    const id = await this.server.jobs.submit({
      jobType: definition.mission.jobType,
      paras,
      request: body,
      userName: checkedUserName(userName ?? request.caller.name),
      ...origin,
    });
    became(id);
    logAccepted(request, { id, jobType: definition.mission.jobType });
    return this.accepted(id, reply);
  }

  async list(
    request: FastifyRequest<{ Querystring: Type.Static<typeof schemas.jobListQuery> }>,
    reply: FastifyReply,
  ): Promise<JobListJson> {
    const { limit, before, status, job_type: jobType, lock, cluster } = request.query;
    const { clusters } = request.caller;
    const views = await this.server.jobs.list({
      limit,
      ...(before === undefined ? {} : { before: jobId(before) }),
      ...(status === undefined ? {} : { status }),
      ...(jobType === undefined ? {} : { jobType }),
      ...(lock === undefined ? {} : { lock }),
      ...(cluster === undefined ? {} : { cluster }),
      ...(clusters === undefined ? {} : { clusters }),
    });
    const last = views.at(-1);
    return {
      jobs: await this.listed(views, callerGone(reply)),
      next_before: last === undefined || views.length < limit ? null : last.id,
    };
  }

  private async listed(views: readonly JobView[], signal: AbortSignal): Promise<readonly ListedJobJson[]> {
    const { topology, logger } = this.server;
    const jobs = views.map((view) => ({
      view,
      ids: clustersOfJob(view, () => attachmentOf(view, this.jobTypes, logger)),
    }));
    const names = await topology.clusterNames([...new Set(jobs.flatMap(({ ids }) => ids))], signal);
    return jobs.map(({ view, ids }) => ({
      ...jobSummaryJson(view),
      clusters: ids.flatMap((id) => names.find(({ cluster_id: known }) => known === id) ?? []),
    }));
  }

  async one(request: FastifyRequest<{ Params: IdParams }>): Promise<JobJson> {
    return this.json(await this.visible(request, jobId(request.params.id)), request.caller);
  }

  async log(request: FastifyRequest<LogRoute>): Promise<JobLogJson> {
    const { id } = await this.visible(request, jobId(request.params.id));
    const { step } = request.query;
    const lines = await this.server.jobs.log(id);
    return {
      lines: lines
        .filter(({ path }) => step === undefined || path === step)
        .map(({ at, path, source, text }) => ({ at: at.toISOString(), step: path, source, text })),
    };
  }

  async cancel(request: FastifyRequest<{ Params: IdParams }>, reply: FastifyReply): Promise<JobJson> {
    const id = jobId(request.params.id);
    await audited(this.asked(request), { action: 'cancel a job', paras: { job_id: id } }, async () => {
      requireRole(request, 'operator', 'cancel a job');
      const { jobType, paras } = await this.visible(request, id);
      // Such a job changes more than the clusters that it names.
      const touches = this.jobTypes.mission(jobType)?.touches;
      if (touches === 'pair' || touches === 'installation')
        await requireParsedClusters(request, this.jobTypes.find(jobType), { paras, server: this.server });
      requireLeader(this.server.leadership, 'cancel a job');
      await this.server.jobs.cancel(id);
    });
    return this.accepted(id, reply);
  }

  async retry(request: FastifyRequest<{ Params: IdParams }>, reply: FastifyReply): Promise<JobJson> {
    const former = jobId(request.params.id);
    const action = { action: 'submit a job again', paras: { job_id: former } };
    const id = await audited(this.asked(request), action, async (became) => {
      requireRole(request, 'operator', 'submit a job again');
      const { jobType, paras } = await this.visible(request, former);
      // The address of a node may belong to another cluster by now.
      await requireParsedClusters(request, this.jobTypes.find(jobType), { paras, server: this.server });
      requireLeader(this.server.leadership, 'submit a job again');
      const again = await this.server.jobs.retry(former, request.caller.name);
      became(again);
      return again;
    });
    return this.accepted(id, reply);
  }

  /** The last event, `end`, contains the whole job, so the client needs no further request. */
  private async *sse(
    id: JobId,
    after: number,
    caller: Caller,
    signal: AbortSignal,
  ): AsyncGenerator<ServerSentEvent> {
    const shown = (data: object): string => shownJson(JSON.stringify(data), seesValues(caller));
    let last = after;
    for await (const event of this.server.jobs.events(id, { after, signal })) {
      last = event.sequence;
      yield { id: last, event: event.type, data: shown(jobEventJson(event)) };
    }
    if (signal.aborted) return;
    const view = await this.view(id);
    // The next leader continues the job, and the client requests the stream again from its last event on.
    if (view.phase !== 'ended') return;
    const job = this.json(view, caller);
    const data = shown({ sequence: last, at: job.ended_at, type: 'end', job });
    yield { id: last, event: 'end', data };
  }

  async events(request: FastifyRequest<{ Params: IdParams }>, reply: FastifyReply): Promise<FastifyReply> {
    const id = jobId(request.params.id);
    const lastEventId = request.headers['last-event-id'];
    const after = typeof lastEventId === 'string' && /^\d{1,15}$/.test(lastEventId) ? Number(lastEventId) : 0;
    await this.visible(request, id);
    reply.hijack();
    try {
      const signal = this.streams.signalFor(request, reply.raw);
      await streamEvents(reply.raw, this.sse(id, after, request.caller, signal), signal);
    } catch (thrown) {
      logFailure(request, restError(thrown));
    }
    return reply;
  }
}

const tags = ['jobs'];
const errors = schemas.errorResponses;

export function addJobRoutes<Services>(app: FastifyInstance, options: JobRoutesOptions<Services>): void {
  const routes = new JobRoutes(options);
  const { idParams: params, job } = schemas;
  const config = { clusterTokens: true } as const;
  app.post<SubmitRoute>(
    '/jobs',
    {
      config,
      schema: {
        tags,
        summary: 'Start a job, or get the answer to a query',
        description:
          'Types that run as a job return 202 with the job. The others return 200 with the result. ' +
          'With preview=true nothing is changed, and the reply (200) describes what the job would do.',
        querystring: schemas.submitQuery,
        headers: Type.Object({ 'idempotency-key': Type.Optional(Type.String({ maxLength: 128 })) }),
        body: schemas.jobRequest,
        response: { 200: Type.Union([schemas.answer, schemas.preview]), 202: job, ...errors },
      },
    },
    (request, reply) => routes.submit(request, reply),
  );
  app.get<{ Querystring: Type.Static<typeof schemas.jobListQuery> }>(
    '/jobs',
    {
      config,
      schema: {
        tags,
        summary: 'List jobs, newest first',
        querystring: schemas.jobListQuery,
        response: { 200: schemas.jobList, ...errors },
      },
    },
    (request, reply) => routes.list(request, reply),
  );
  app.get<{ Params: IdParams }>(
    '/jobs/:id',
    {
      config,
      schema: { tags, summary: 'One job with its steps', params, response: { 200: job, ...errors } },
    },
    (request) => routes.one(request),
  );
  app.post<{ Params: IdParams }>(
    '/jobs/:id/cancel',
    {
      config,
      schema: {
        tags,
        summary: 'Cancel a job and undo its steps',
        params,
        response: { 202: job, ...errors },
      },
    },
    (request, reply) => routes.cancel(request, reply),
  );
  app.post<{ Params: IdParams }>(
    '/jobs/:id/retry',
    { config, schema: { tags, summary: 'Repeat a failed job', params, response: { 202: job, ...errors } } },
    (request, reply) => routes.retry(request, reply),
  );
  addReportRoutes(app, routes);
}

/** What a job does: as a log, and as events. */
function addReportRoutes<Services>(app: FastifyInstance, routes: JobRoutes<Services>): void {
  const { idParams: params } = schemas;
  const config = { clusterTokens: true } as const;
  app.get<LogRoute>(
    '/jobs/:id/log',
    {
      config,
      schema: {
        tags,
        summary: 'What the manager and the machines have done for a job, oldest first',
        params,
        querystring: schemas.jobLogQuery,
        response: { 200: schemas.jobLog, ...errors },
      },
    },
    (request) => routes.log(request),
  );
  app.get<{ Params: IdParams }>(
    '/jobs/:id/events',
    {
      config,
      schema: {
        tags,
        summary:
          'The events of a job, as server-sent events. Last-Event-ID continues after a lost connection',
        params,
        headers: Type.Object({ 'last-event-id': Type.Optional(Type.String()) }),
        produces: ['text/event-stream'],
        response: errors,
      },
    },
    (request, reply) => routes.events(request, reply),
  );
}
