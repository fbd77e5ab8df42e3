import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import fastify, { type FastifyError, type FastifyInstance } from 'fastify';
import { pino, type Logger } from 'pino';
import { defaultAgentPort } from '../base/core/agent-protocol.ts';
import { agentTls, tlsKeyOf } from '../base/core/trust/agent-tls.ts';
import { hasCode } from '../base/core/errors/has-code.ts';
import { KlusterError, errorText, toKlusterError } from '../base/core/errors/kluster-error.ts';
import { markOf } from '../base/core/trust/machine-keys.ts';
import { colonAddress, type HostPort } from '../base/core/model.ts';
import type { AgentFeature } from './feature.ts';
import { AcceptedKeys } from './trust/accepted-keys.ts';
import { requireSignatures } from './trust/authentication.ts';
import { addCertificateRoutes } from './trust/certificate-routes.ts';
import { certificateWatch } from './trust/certificate-watch.ts';
import type { CgroupDriver } from './cgroup/driver.ts';
import { ServerRoutine, type RoutineWork } from './server-routine.ts';
import { EpochGuard } from './epoch-guard.ts';
import { EventStreams } from './event-stream.ts';
import { Instances } from './instances/instances.ts';
import { Exporters } from './monitoring/exporters.ts';
import { MachineMetrics } from './monitoring/machine-metrics.ts';
import { MetricAccess } from './monitoring/metric-access.ts';
import { addMetricRoutes } from './monitoring/routes.ts';
import { Operations } from './operations/operations.ts';
import { addOperationRoutes } from './operations/routes.ts';
import { readKeys } from './trust/read-keys.ts';
import { addRoutes } from './routes.ts';
import { LiveFigures } from './series/live-figures.ts';
import { SeriesRecorder } from './series/recorder.ts';
import { addSeriesRoutes } from './series/routes.ts';
import { TlsServer, type ServerIdentity } from '../base/system/tls-server.ts';
import { addDiagnosticsRoutes } from './diagnostics/routes.ts';
import type { HomeFiles } from './diagnostics/local-files.ts';

export interface AgentOptions {
  /** The address on which the agent and all its engines listen. */
  readonly hostaddr: string;
  /** Default 35002; 0: any free port. */
  readonly port?: number;
  readonly stateDirectory: string;
  /**
   * File with the keys of this machine, or with the installation's secret if the machine runs a manager;
   * surrounding white space is ignored.
   */
  readonly secretFile: string;
  /** Its files are part of diagnostics. */
  readonly home?: HomeFiles;
  readonly templateDirectory?: string;
  /** Directories of the engines by name. Default: the usual places. */
  readonly engineDirectories?: Readonly<Record<string, string>>;
  /** Default: detected; null: no cgroup support. */
  readonly cgroup?: CgroupDriver | null;
  readonly logger?: Logger;
  /** Called at the first request of a manager that has the key of managers (`machine-keys.ts`). */
  readonly onManager?: () => void;
  /** Version of Kluster, reported by /v1/about. */
  readonly version?: string;
}

export interface Agent {
  readonly address: HostPort;
  /** The present key that its machine shares with the managers. */
  readonly key: string;
  /** Sets who may read metrics. The manager's answer to the registration contains this. */
  learnReaders(sealed: string): Promise<void>;
  /** Stops serving and supervising; the engines keep running. */
  close(): Promise<void>;
}

const bodyLimitBytes = 256 * 1024;
/** In ms; idle connections are closed after this time. */
const keepAliveMs = 72_000;

const optionsUpdate: RoutineWork = {
  intervalMs: 10_000,
  serverMs: 5_000,
  failure: 'the server does not have the options of this version yet',
  run: async (engine, signal) => engine.updateOptions?.(signal),
};

/**
 * Also serves clients without TLS: readers of the metrics, managers on the same machine, and those of earlier versions.
 */
function openServer(keys: AcceptedKeys): FastifyInstance {
  const identity: ServerIdentity = {
    secureContext: createSecureContext(agentTls),
    pskCallback: (_socket, name) =>
      tlsKeyOf(
        keys.all.map(({ keys: { own } }) => own),
        name,
      ),
  };
  const limits = { keepAliveTimeout: keepAliveMs };
  return fastify({
    bodyLimit: bodyLimitBytes,
    forceCloseConnections: true,
    serverFactory: (handler) => new TlsServer(limits, handler, () => identity),
  });
}

/** Converts every error of a request into the protocol's format. */
function answerErrors(server: FastifyInstance, logger: Logger): void {
  server.setErrorHandler(async (thrown: FastifyError | Error, request, reply) => {
    const error = describeThrown(thrown);
    const { kind, code, message, hint, status } = error;
    // Managers also ask for operations that may not exist.
    const level = status >= 500 ? 'error' : status === 404 ? 'info' : 'warn';
    logger[level](
      { method: request.method, url: request.url, kind, reason: errorText(thrown) },
      'request failed',
    );
    return reply.status(status).send({ error: { kind, code, message, hint } });
  });
  server.setNotFoundHandler((request) => {
    throw new KlusterError('bad_request', `The agent knows no ${request.method} ${request.url}`);
  });
}

/** Fastify's own errors (body too large, wrong content type) have an HTTP status below 500. */
function describeThrown(thrown: FastifyError | Error): KlusterError {
  if (thrown instanceof KlusterError) return thrown;
  const status = 'statusCode' in thrown ? thrown.statusCode : undefined;
  if (status === 413) return new KlusterError('body_too_large', thrown.message, { cause: thrown });
  if (status !== undefined && status < 500)
    return new KlusterError('bad_request', thrown.message, { cause: thrown });
  return toKlusterError(thrown);
}

/**
 * Starts the agent of this machine: resumes the supervision of its instances, then serves the protocol of
 * `src/base/core/agent-protocol.ts`.
 * @throws KlusterError port_busy, internal (state directory in use), configuration (keys unreadable)
 */
export async function serveAgent(options: AgentOptions, features: readonly AgentFeature[]): Promise<Agent> {
  const { hostaddr, stateDirectory } = options;
  const logger = options.logger ?? pino({ level: 'silent' });
  const { keys: given, installationSecret } = await readKeys(options.secretFile, hostaddr);
  const keys = await AcceptedKeys.open(join(stateDirectory, 'keys'), given);
  const former = installationSecret === undefined ? {} : { formerSecret: installationSecret };
  const secrets = { secret: keys.storage, localPassword: given.localPassword, ...former };
  const instances = await Instances.open({ ...options, ...secrets, logger });
  await keys.store();
  for (const reason of instances.engines.missing) logger.warn({ reason }, 'an engine is missing');
  const epochs = await EpochGuard.open(join(stateDirectory, 'epoch'));
  const operations = await Operations.open({
    directory: join(stateDirectory, 'operations'),
    kinds: features.flatMap((feature) => feature.operations),
    instances,
    ...secrets,
    logger,
  });
  const streams = new EventStreams(instances);
  const watch = new ServerRoutine(certificateWatch, instances, logger);
  const works = [optionsUpdate, ...features.flatMap((feature) => feature.routines ?? [])];
  const routines = works.map((work) => new ServerRoutine(work, instances, logger));
  const access = await MetricAccess.open({
    file: join(stateDirectory, 'figure-readers'),
    secret: keys.storage,
    logger,
  });
  const exporters = new Exporters({ instances, access, logger });
  const machine = new MachineMetrics();
  const recorder = await SeriesRecorder.open({ instances, machine, stateDirectory, logger });
  const server = openServer(keys);
  const release = async (): Promise<void> => {
    streams.close();
    await exporters.close();
    await server.close();
    await recorder.close();
    await operations.close();
    await watch.stop();
    for (const routine of routines) await routine.stop();
    await instances.close();
  };
  let address: HostPort = { hostaddr, port: options.port ?? defaultAgentPort };
  try {
    answerErrors(server, logger);
    requireSignatures(server, {
      keys,
      // Not after the secret was replaced: somebody may have stolen the first one.
      formerSecret: markOf(keys.present.own) === '' ? installationSecret : undefined,
      onManager: () => options.onManager?.(),
      epochs,
      target: () => colonAddress(address),
    });
    const about = { hostaddr, version: options.version ?? 'unknown', startedAt: new Date(), stateDirectory };
    addRoutes(server, { ...about, instances, exporters, streams, secret: keys.storage });
    addCertificateRoutes(server, { machine: instances.engines.certificate, watch, keys });
    for (const add of features.flatMap(({ routes = [] }) => routes)) add(server, keys.storage);
    addOperationRoutes(server, operations);
    addMetricRoutes(server, { instances, access, machine, hostaddr, stateDirectory });
    addSeriesRoutes(server, { recorder, live: new LiveFigures(instances) });
    addDiagnosticsRoutes(server, options);
    address = { hostaddr, port: await listen(server, address) };
  } catch (error) {
    await release();
    throw error;
  }
  logger.info({ address: colonAddress(address) }, 'agent serves');
  return {
    address,
    get key() {
      return keys.present.own;
    },
    learnReaders: (sealed) => access.learn(keys.readableText(sealed)),
    close: release,
  };
}

async function listen(server: FastifyInstance, { hostaddr, port }: HostPort): Promise<number> {
  try {
    await server.listen({ host: hostaddr, port });
  } catch (error) {
    if (!hasCode(error, 'EADDRINUSE')) throw error;
    throw new KlusterError('port_busy', `The agent's address ${hostaddr}:${String(port)} is taken`, {
      cause: error,
    });
  }
  const bound = server.server.address();
  return typeof bound === 'object' && bound !== null ? bound.port : port;
}
