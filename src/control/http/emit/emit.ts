import type { FastifyReply, FastifyRequest } from 'fastify';
import { KlusterError, toKlusterError } from '../../../base/core/errors/kluster-error.ts';
import { askedJobType, auditedJob } from '../audited.ts';
import { answerImmediately } from '../immediate.ts';
import { callerGone } from '../caller-gone.ts';
import { parseJsonBody } from '../json-body.ts';
import type { JobDefinition, JobTypes } from '../job-types.ts';
import { requireLeaderFor } from '../leadership.ts';
import { requestOrigin } from '../request-origin.ts';
import { requireRoleFor } from '../roles.ts';
import { logAccepted, logFailure } from '../request-log.ts';
import type { ServerOptions } from '../options.ts';
import { permittedParas } from '../typed-input.ts';
import { parseEnvelope, readBody, type Envelope } from './envelope.ts';
import { acceptReply, failedReply, fullReply, type ReplyContext } from './replies.ts';
import { StatusReplies } from './status-reply.ts';

export const emitPath = '/HttpService/Emit';

const noContext: ReplyContext = { jobId: '', jobType: '' };

function sendReply(reply: FastifyReply, text: string): void {
  reply.code(200).header('content-type', 'application/json; charset=utf-8').send(text);
}

/** Errors of Emit have HTTP status 200 too, as clients expect. */
export function sendFailure(request: FastifyRequest, reply: FastifyReply, thrown: unknown): void {
  const error = toKlusterError(thrown);
  logFailure(request, error);
  sendReply(reply, failedReply(error, noContext));
}

/** `POST /HttpService/Emit`: all job types of the published API, selected by job_type. */
export class Emit<Services> {
  private readonly options: ServerOptions<Services>;
  private readonly jobTypes: JobTypes<Services>;
  private readonly statusReplies: StatusReplies<Services>;

  constructor(options: ServerOptions<Services>, jobTypes: JobTypes<Services>) {
    this.options = options;
    this.jobTypes = jobTypes;
    this.statusReplies = new StatusReplies(options, jobTypes);
  }

  /**
   * Runs as the onRequest hook of the route. It reads the body itself, because clients send any content type,
   * and Fastify would refuse some.
   */
  async handle(request: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> {
    let context = noContext;
    try {
      if (request.method !== 'POST') {
        throw new KlusterError('bad_request', `${emitPath} takes POST, not ${request.method}`);
      }
      const envelope = parseEnvelope(parseJsonBody(await readBody(request.raw)));
      context = { jobId: '', jobType: envelope.jobType };
      sendReply(reply, await this.answer(envelope, request, reply));
    } catch (thrown) {
      const error = toKlusterError(thrown);
      logFailure(request, error);
      if (request.raw.destroyed && !request.raw.complete) reply.header('connection', 'close');
      sendReply(reply, failedReply(error, context));
    }
    return reply;
  }

  private async answer(envelope: Envelope, request: FastifyRequest, reply: FastifyReply): Promise<string> {
    if (envelope.jobType === 'get_status') {
      request.isAuditDue = false;
      return this.statusReplies.reply(envelope.jobId, request.caller);
    }
    const definition = askedJobType(request, this.jobTypes, envelope.jobType);
    const { paras, userName } = envelope;
    return auditedJob({ request, audit: this.options.audit }, { definition, paras, userName }, (became) =>
      this.done({ envelope, definition, became }, request, reply),
    );
  }

  private async done(
    {
      envelope,
      definition,
      became,
    }: {
      readonly envelope: Envelope;
      readonly definition: JobDefinition<Services>;
      readonly became: (job: number) => void;
    },
    request: FastifyRequest,
    reply: FastifyReply,
  ): Promise<string> {
    requireRoleFor(request, definition);
    const paras = await permittedParas(request, definition, { paras: envelope.paras, server: this.options });
    requireLeaderFor(definition, this.options.leadership);
    if (definition.kind === 'immediate') {
      const attachment = await answerImmediately(definition.job, {
        services: this.options.services,
        paras,
        gone: callerGone(reply),
      });
      const { jobType } = definition.job;
      return fullReply({ attachment, errorCode: '0', errorInfo: '', jobId: '', jobType, status: 'done' });
    }
    const origin = requestOrigin(request);
    const id = await this.options.jobs.submit({
      jobType: definition.mission.jobType,
      paras,
      request: envelope.request,
      userName: envelope.userName === '' ? request.caller.name : envelope.userName,
      ...origin,
    });
    became(id);
    logAccepted(request, { id, jobType: definition.mission.jobType });
    return acceptReply(String(id));
  }
}
