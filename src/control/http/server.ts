import { createServer as createHttpServer, type RequestListener, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import swagger from '@fastify/swagger';
import Fastify, {
  LogController,
  type FastifyInstance,
  type FastifyReply,
  type FastifyRequest,
} from 'fastify';
import { addPeerCalls } from './peer-calls.ts';
import { agentTls } from '../../base/core/trust/agent-tls.ts';
import { TlsServer, transportOf, type ServerIdentity } from '../../base/system/tls-server.ts';
import { bearerToken } from '../../base/core/trust/bearer-tokens.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { metadataKeyword } from '../../base/core/parameters/fields.ts';
import { checkAccess, tokenReader, type Caller } from './access.ts';
import { addAuditing } from './audited.ts';
import { Emit, emitPath, sendFailure } from './emit/emit.ts';
import { addClusterLimits } from './cluster-limits.ts';
import { addConsole } from './console.ts';
import { addHealth, healthPath } from './health.ts';
import { JobTypes } from './job-types.ts';
import { bodyLimit, parseJsonBody } from './json-body.ts';
import { LocalCallers } from './local-callers.ts';
import { addMetrics } from './metrics.ts';
import { completeDocument } from './openapi.ts';
import type { PairCalls, ServerCertificate, ServerOptions, TokenDirectory } from './options.ts';
import { originGuard } from './origin-guard.ts';
import { addPassingOn } from './pass-on.ts';
import { addAgentRoutes } from './rest/agents.ts';
import { addAlarmRoutes } from './rest/alarms.ts';
import { addAuditRoutes } from './rest/audit.ts';
import { addDiagnosticsRoute } from './rest/diagnostics.ts';
import { OpenStreams } from './rest/event-stream.ts';
import { addEventRoutes } from './rest/events.ts';
import { addJobRoutes } from './rest/jobs.ts';
import { addManagerRoutes } from './rest/managers.ts';
import { sendProblem } from './rest/problem.ts';
import { addSeriesRoutes } from './rest/series.ts';
import { addTlsCheck } from './require-tls.ts';
import { addSessionRoutes } from './rest/session.ts';
import { TokenAttempts } from './token-attempts.ts';
import { addSqlRoutes } from './rest/sql.ts';
import { addTokenRoutes } from './rest/tokens.ts';
import { addScrapeTargets } from './rest/scrape-targets.ts';
import { addTableRoutes } from './rest/tables.ts';
import { addTopologyRoutes } from './rest/topology.ts';
import { Sessions, type Session } from './sessions.ts';
import { addTypedInput } from './typed-input.ts';
import { addUserValues } from './user-values.ts';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** True if the route needs no authentication; `unless tokens`: only while no tokens are configured. */
    readonly public?: boolean | 'unless tokens';
    /**
     * True if the route needs no TLS when the API has a certificate: its content is public, or encrypted and
     * authenticated in itself.
     */
    readonly plainHttp?: true;
    /** True if the route answers tokens for certain clusters, with nothing of other clusters. */
    readonly clusterTokens?: true;
  }
  interface FastifyRequest {
    /** The unchanged body, to check signatures. */
    rawBody: Buffer | null;
  }
}

const openApiPath = '/api/openapi.json';
/** In ms; time for receiving a whole request, so that slow senders do not occupy connections forever. */
const requestTimeoutMs = 60_000;
/** In ms; idle connections are closed after this time. */
const keepAliveMs = 72_000;
const defaultCloseDeadlineMs = 5000;

function isEmit(request: FastifyRequest): boolean {
  const [path = ''] = request.url.split('?', 1);
  return path.replace(/\/$/, '') === emitPath;
}

/** Emit has its own format for errors; all other routes use problem+json. */
function addErrorHandling(app: FastifyInstance): void {
  app.setErrorHandler((error, request, reply) => {
    if (isEmit(request)) sendFailure(request, reply, error);
    else sendProblem(request, reply, error);
  });
  app.setNotFoundHandler((request, reply) => {
    const [path = ''] = request.url.split('?', 1);
    const error = new KlusterError('no_such_resource', `There is no ${request.method} ${path}`);
    if (isEmit(request)) sendFailure(request, reply, error);
    else sendProblem(request, reply, error);
  });
}

/** Configuration of the authentication. */
interface Callers {
  readonly localCallers: LocalCallers;
  readonly sessions: Sessions;
  readonly tokenAttempts: TokenAttempts;
}

/** A session ends when its token is revoked. */
async function stillValid(session: Session | undefined, tokens: TokenDirectory): Promise<Caller | undefined> {
  const revocable = session?.caller.revocable;
  return revocable === undefined ? session?.caller : tokens.find(revocable);
}

function addAccessChecks<Services>(
  app: FastifyInstance,
  options: ServerOptions<Services>,
  { localCallers, sessions, tokenAttempts }: Callers,
): void {
  const { auth, tokens = [], names = [] } = options.config.access;
  const checkOrigin = originGuard({ names, checkHost: tokens.length === 0 });
  /**
   * Local users are identified by their connection. Web pages in their browser use the same kind of
   * connection, so the origin is checked too.
   */
  const checkLocalOrigin = originGuard({ names, checkHost: true });
  const isOpen = ({ routeOptions: { config, url } }: FastifyRequest): boolean =>
    config.public === true ||
    url === healthPath ||
    (config.public === 'unless tokens' && tokens.length === 0);
  app.decorateRequest('failure', null);
  app.decorateRequest('caller');
  app.decorateRequest('rawBody', null);
  /** With `none`, everybody is an administrator. */
  const nobody: Caller = { name: '', role: auth === 'none' ? 'admin' : 'viewer' };
  app.addHook('onRequest', async (request) => {
    const passed = options.others?.callerOf(request.raw);
    request.caller = passed ?? nobody;
    // The other manager has checked the request already.
    if (passed !== undefined) return;
    checkOrigin(request.headers);
    if (auth === 'none' || isOpen(request)) return;
    const { authorization, cookie } = request.headers;
    // If a request has a token, nothing else is checked, so a revoked token never gives access.
    if (authorization !== undefined && (tokens.length > 0 || bearerToken(authorization) !== undefined)) {
      request.caller = await tokenAttempts.callerOf(authorization, request.ip);
      return;
    }
    const session = await stillValid(sessions.find(cookie), options.tokens);
    if (session !== undefined) {
      request.caller = session;
      return;
    }
    request.caller = { name: await localCallers.userOf(transportOf(request.raw.socket)), role: 'admin' };
    checkLocalOrigin(request.headers);
  });
}

/** One parser for all JSON bodies of the REST interface, with the same limits and messages as Emit. */
function addJsonParser(app: FastifyInstance): void {
  app.removeAllContentTypeParsers();
  // Fastify refuses malformed parameters, such as the common `application/json; utf-8`. JSON needs none.
  app.addHook('onRequest', async ({ raw: { headers } }) => {
    if (/^application\/json\s*;/iu.test(headers['content-type'] ?? ''))
      headers['content-type'] = 'application/json';
  });
  app.addContentTypeParser('application/json', { parseAs: 'buffer' }, (request, body, done) => {
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    request.rawBody = bytes;
    try {
      done(null, bytes.length === 0 ? undefined : parseJsonBody(bytes));
    } catch (error) {
      done(error instanceof Error ? error : new Error(String(error)));
    }
  });
}

const apiInfo = {
  title: 'Kluster manager',
  version: '1.0',
  description: 'Creates distributed SQL clusters on stock MySQL and PostgreSQL, and keeps them running.',
};

function addOpenApi<Services>(app: FastifyInstance, jobTypes: JobTypes<Services>): void {
  let document: string | undefined;
  app.get(
    openApiPath,
    { config: { clusterTokens: true }, schema: { hide: true } },
    async (_request, reply) => {
      document ??= JSON.stringify(completeDocument(app.swagger(), jobTypes));
      return reply.header('content-type', 'application/json; charset=utf-8').send(document);
    },
  );
}

/** When the server closes, streams end and running requests can finish until a deadline. */
function addGracefulClose<Services>(app: FastifyInstance, options: ServerOptions<Services>): OpenStreams {
  const streams = new OpenStreams(options.tokens);
  const deadlineMs = options.config.closeDeadlineMs ?? defaultCloseDeadlineMs;
  let timer: NodeJS.Timeout | undefined;
  app.addHook('preClose', (done) => {
    streams.end();
    timer = setTimeout(() => app.server.closeAllConnections(), deadlineMs);
    done();
  });
  app.addHook('onClose', (_instance, done) => {
    clearTimeout(timer);
    done();
  });
  return streams;
}

/** `onAccepted` gets each new TCP connection. */
function openServer(
  handler: RequestListener,
  {
    certificate,
    pairs,
    onAccepted,
  }: {
    readonly certificate: ServerCertificate | undefined;
    readonly pairs: PairCalls | undefined;
    readonly onAccepted: (socket: Socket) => void;
  },
): Server {
  const limits = { requestTimeout: requestTimeoutMs, keepAliveTimeout: keepAliveMs };
  if (certificate === undefined && pairs === undefined)
    return createHttpServer(limits, handler).on('connection', onAccepted);
  const withoutCertificate = createSecureContext(agentTls);
  const identity = (): ServerIdentity => ({
    secureContext: certificate?.context ?? withoutCertificate,
    pskCallback: (_socket, name) => pairs?.tlsKeyOf(name) ?? null,
  });
  return new TlsServer(limits, handler, identity).on('accepted', onAccepted);
}

function addRestRoutes<Services>(
  rest: FastifyInstance,
  options: ServerOptions<Services>,
  {
    jobTypes,
    streams,
    callers,
  }: { readonly jobTypes: JobTypes<Services>; readonly streams: OpenStreams; readonly callers: Callers },
): void {
  addTypedInput(rest, options);
  addJobRoutes(rest, { server: options, jobTypes, streams });
  addTopologyRoutes(rest, options);
  addTableRoutes(rest, options);
  addScrapeTargets(rest, options);
  addSeriesRoutes(rest, options);
  addEventRoutes(rest, { server: options, streams });
  addAgentRoutes(rest, options);
  addSessionRoutes(rest, callers);
  addTokenRoutes(rest, options);
  addAuditRoutes(rest, options);
  addDiagnosticsRoute(rest, options);
  const { invitations, audit, sql, routes = [] } = options;
  for (const add of routes) add(rest, options);
  if (sql !== undefined) addSqlRoutes(rest, { server: options, console: sql });
  if (options.alarms !== undefined) addAlarmRoutes(rest, options, options.alarms);
  if (invitations !== undefined) addManagerRoutes(rest, { invitations, audit });
}

/**
 * Creates the manager's HTTP server with Emit, REST /api/v1, OpenAPI, metrics and health. It does not listen
 * yet.
 * @throws KlusterError `configuration` when it would be open to other machines without authentication.
 */
export async function createServer<Services>(options: ServerOptions<Services>): Promise<FastifyInstance> {
  checkAccess(options.config.access);
  const {
    config: { access, certificate },
    pairs,
  } = options;
  const localCallers = await LocalCallers.of(access);
  const sessions = new Sessions(() => options.agents.secret(), access);
  const tokenAttempts = new TokenAttempts(
    tokenReader(access.tokens ?? [], (sha256) => options.tokens.find(sha256)),
  );
  const callers = { localCallers, sessions, tokenAttempts };
  const jobTypes = new JobTypes(options.missions, options.immediateJobs);
  const app: FastifyInstance = Fastify({
    serverFactory: (handler) =>
      openServer(handler, { certificate, pairs, onAccepted: (socket) => localCallers.accepted(socket) }),
    loggerInstance: options.logger,
    logController: new LogController({ disableRequestLogging: true }),
    bodyLimit,
    forceCloseConnections: 'idle',
    return503OnClosing: true,
    routerOptions: { ignoreTrailingSlash: true },
    ajv: { customOptions: { allErrors: true, keywords: [metadataKeyword] } },
  });
  app.setSerializerCompiler(() => (value: unknown) => JSON.stringify(value));
  if (certificate !== undefined) addTlsCheck(app);
  addAccessChecks(app, options, callers);
  if (options.others !== undefined)
    addPassingOn(app, { leadership: options.leadership, others: options.others });
  addAuditing(app, options.audit);
  addClusterLimits(app);
  addUserValues(app);
  addErrorHandling(app);
  addJsonParser(app);
  await app.register(swagger, {
    convertConstToEnum: false,
    openapi: {
      openapi: '3.1.0',
      info: apiInfo,
      components: { securitySchemes: { token: { type: 'http', scheme: 'bearer' } } },
      security: [{ token: [] }],
    },
  });
  const streams = addGracefulClose(app, options);
  const emit = new Emit(options, jobTypes);
  await app.register(async (scope) => {
    addMetrics(scope, options);
    scope.all(
      emitPath,
      {
        config: { clusterTokens: true },
        schema: { hide: true },
        onRequest: (request, reply) => emit.handle(request, reply),
      },
      (_request: FastifyRequest, reply: FastifyReply) => reply,
    );
    addHealth(scope, options);
    addConsole(scope);
    if (pairs !== undefined) addPeerCalls(scope, pairs, options.audit);
    addOpenApi(scope, jobTypes);
    await scope.register(async (rest) => addRestRoutes(rest, options, { jobTypes, streams, callers }), {
      prefix: '/api/v1',
    });
  });
  return app;
}
