import type { FastifyInstance, FastifyRequest } from 'fastify';
import { toKlusterError, type ReportedError } from '../../base/core/errors/kluster-error.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/core/json.ts';
import { withoutTokens } from '../../base/core/parameters/secrecy.ts';
import { shownParas } from '../jobs/secrets.ts';
import type { JobDefinition, JobTypes } from './job-types.ts';
import type { AuditLog } from './options.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** True until a request has its entry in the audit log, or is known to change nothing. */
    isAuditDue: boolean;
    clientAddress: string;
  }
}

interface Asked {
  readonly request: FastifyRequest;
  readonly audit: AuditLog;
}

interface Action {
  /** The job type, or the name of another action. */
  readonly action: string;
  /** Without secrets. */
  readonly paras: JsonObject;
  /** The user named in the request. */
  readonly userName?: string | undefined;
}

/** Call `became` with the id of the job that the request has created. */
type Work<T> = (became: (job: number) => void) => Promise<T>;

interface Outcome {
  readonly job: number | null;
  readonly error: ReportedError | null;
}

/** In characters. With these limits every entry can be stored, whatever its request contains. */
const longest = { text: 4000, paras: 250_000 };

const shortened = (text: string): string =>
  text.length > longest.text ? `${text.slice(0, longest.text)}…` : text;

/** Keeps all members, so that no padding can push the id of a cluster out. */
function limited(paras: JsonObject): JsonObject {
  if (JSON.stringify(paras).length <= longest.paras) return paras;
  return Object.fromEntries(
    Object.entries(paras).map(([name, value = null]) => {
      const json = JSON.stringify(value);
      return [shortened(name), json.length > longest.text ? shortened(json) : value];
    }),
  );
}

/** Writes the entry of a request: who, from where, and the result. */
export function record(
  { request, audit }: Asked,
  action: Action,
  { job, error }: Outcome,
  at = new Date(),
): Promise<void> {
  const { caller } = request;
  request.isAuditDue = false;
  return audit.record({
    at: at.toISOString(),
    caller: caller.name,
    role: caller.role,
    from: request.clientAddress,
    user_name: shortened(withoutTokens(action.userName ?? '')),
    action: action.action,
    paras: limited(action.paras),
    job_id: job,
    error: error && { kind: error.kind, message: shortened(withoutTokens(error.message)) },
  });
}

/**
 * Records each request of a known caller that may change something, unless its route has done so. So the log also has what is
 * refused before the route, and no route can forget it. Call it after the hooks that find the caller and pass requests on.
 */
export function addAuditing(app: FastifyInstance, audit: AuditLog): void {
  app.decorateRequest('isAuditDue', false);
  app.decorateRequest('clientAddress', '');
  app.addHook('onRequest', (request, _reply, done) => {
    const reads = ['GET', 'HEAD', 'OPTIONS'].includes(request.method);
    request.isAuditDue = !reads && !request.is404 && request.routeOptions.config.public !== true;
    // A socket that its client has closed no longer tells the address.
    request.clientAddress = request.caller.from ?? request.ip;
    done();
  });
  app.addHook('onSend', (request, _reply, payload, done) => {
    // Not an async hook: it would delay every reply, and handlers rely on `reply.sent`.
    const send = (): void => done(null, payload);
    if (!request.isAuditDue) return send();
    const { method, routeOptions, params, failure } = request;
    const action = {
      action: `${method} ${routeOptions.url ?? ''}`,
      paras: shownParas({}, isJsonObject(params) ? params : {}),
    };
    record({ request, audit }, action, { job: null, error: failure }).then(send, send);
  });
}

/** Runs `work`, and records it with a name and parameters of its own. */
export async function audited<T>(asked: Asked, action: Action, work: Work<T>): Promise<T> {
  const at = new Date();
  let job: number | null = null;
  try {
    const result = await work((id) => {
      job = id;
    });
    await record(asked, action, { job, error: null }, at);
    return result;
  } catch (thrown) {
    await record(asked, action, { job, error: toKlusterError(thrown) }, at);
    throw thrown;
  }
}

const changes = <Services>(definition: JobDefinition<Services>): boolean =>
  definition.kind === 'mission' || definition.job.changes;

/** Finds a job type. One that only reads, or does not exist, gets no entry: consoles ask for these all the time. */
export function askedJobType<Services>(
  request: FastifyRequest,
  jobTypes: JobTypes<Services>,
  name: string,
): JobDefinition<Services> {
  request.isAuditDue = false;
  const definition = jobTypes.find(name);
  request.isAuditDue = changes(definition);
  return definition;
}

/** `audited` for a job type. Job types that only read are not recorded. */
export function auditedJob<Services, T>(
  asked: Asked,
  job: {
    readonly definition: JobDefinition<Services>;
    readonly paras: Json | undefined;
    readonly userName: string | undefined;
  },
  work: Work<T>,
): Promise<T> {
  const { definition, paras, userName } = job;
  if (!changes(definition)) return work(() => undefined);
  const { jobType, paras: schema } = definition.kind === 'mission' ? definition.mission : definition.job;
  return audited(asked, { action: jobType, paras: shownParas(schema, paras), userName }, work);
}
