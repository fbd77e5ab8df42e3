import { stat } from 'node:fs/promises';
import { pino, type Logger } from 'pino';
import type { Metric } from 'prom-client';
import { Catalog } from '../catalog/catalog.ts';
import { clustersOf } from '../catalog/nodes/clusters-of.ts';
import { namedClusters } from '../catalog/named-clusters.ts';
import type { MachineSecret } from '../catalog/trust/machine-secret.ts';
import { MetadataCluster } from '../catalog/nodes/metadata-cluster.ts';
import { hasCode } from '../../base/core/errors/has-code.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { references } from '../../base/core/parameters/references.ts';
import { EventLoopLimit } from '../ha/watch/load-limit.ts';
import { ArchiveStates } from '../queries/archive-states.ts';
import { WatchMetrics } from '../ha/watch/watch-metrics.ts';
import { checkAccess } from '../http/access.ts';
import type { PairCalls, ServerOptions } from '../http/options.ts';
import { logRedaction } from '../http/request-log.ts';
import { createServer } from '../http/server.ts';
import type { Services } from '../jobs/services.ts';
import { clusterMetrics } from '../queries/cluster-metrics.ts';
import { countJobs } from '../queries/count-jobs.ts';
import { SqlConsole } from '../queries/sql/sql-console.ts';
import { SeriesReader } from '../queries/series.ts';
import { LiveTopology } from '../queries/topology.ts';
import { managerDiagnostics } from './diagnostics/manager-diagnostics.ts';
import { channelKeyOf } from '../../base/core/pairs/channel-key.ts';
import type { ManagerParts } from './feature.ts';
import { newestEvents, newestJobs, newestServices } from './newest-term.ts';
import { Peers } from './peers.ts';
import { ensureHome, homeAt, type Home } from './home.ts';
import { ApiCertificate } from './api-certificate.ts';
import { apiScheme, defaultPorts, readHomeConfig, type HomeConfig } from './home-config.ts';
import { Invitations } from './invitations.ts';
import { JobMetrics, managerMetrics } from './manager-metrics.ts';
import { openMachineSecret } from './machine-secret.ts';
import { MetadataAccess } from './metadata/metadata-access.ts';
import { LeaderElector } from './leader-elector.ts';
import { recordListening, recordThisProcess } from './process-file.ts';
import { Resources } from '../../base/system/resources.ts';
import { catalogKey, installationSecret } from './secrets.ts';
import { alarmDirectory } from './alarms/alarm-directory.ts';
import { auditLog } from './audit-log.ts';
import { openKnownServers, serverAuthority } from './server-authority.ts';
import { tokenDirectory } from './token-directory.ts';

export interface ManagerOptions {
  /** Home directory of the installation: see `home.ts`. */
  readonly home: string;
  /** Default: JSON lines on standard output. */
  readonly logger?: Logger;
}

export interface Manager {
  /** URL of the API. */
  readonly url: string;
  /** Stops serving and interrupts the jobs; the next start resumes them. Engine processes keep running. */
  close(): Promise<void>;
}

/** Used without a configuration file: only this machine reaches the API. */
const defaultConfig: HomeConfig = {
  bind: '127.0.0.1',
  port: defaultPorts.manager,
  agentPort: defaultPorts.agent,
  hostaddr: '127.0.0.1',
  tokens: [],
};

/**
 * Starts the manager of one installation: metadata server, schema, a new term (`term.ts`), and at last the
 * API. The API keeps running when the term ends. If a part fails, the parts before it are stopped.
 * @throws KlusterError configuration, already_running, port_busy, metadata
 */
export async function serveManager(options: ManagerOptions, given: ManagerParts): Promise<Manager> {
  const logger = options.logger ?? pino({ name: 'manager', redact: logRedaction });
  const home = homeAt(options.home);
  await ensureHome(home);
  const config = (await readHomeConfig(home)) ?? defaultConfig;
  checkAccess(config);
  const resources = new Resources();
  try {
    const forget = await recordThisProcess(home.managerPidFile, 'manager');
    resources.add('process record', forget);
    const url = await assemble({ home, config, logger, resources }, given);
    await recordListening(home.managerPidFile, config.port);
    logger.info({ url }, 'manager serves');
    return { url, close: () => resources.release() };
  } catch (error) {
    await resources.release();
    throw error;
  }
}

interface Assembly {
  readonly home: Home;
  readonly config: HomeConfig;
  readonly logger: Logger;
  readonly resources: Resources;
}

async function assemble(assembly: Assembly, given: ManagerParts): Promise<string> {
  const { home, config, logger, resources } = assembly;
  // The key first: an agent that finds it knows that this home needs the secret.
  const key = await catalogKey(home);
  const secret = await installationSecret(home);
  const certificate = await keptCertificate(assembly);
  const onAuthority = async (): Promise<void> => certificate?.refresh();
  const peers = await Peers.open({ home, config, logger, onAuthority });
  resources.add('other managers', () => peers.close());
  const outside = peers.record('metadata');
  const authority = await serverAuthority(home, {
    secret,
    catalogKey: key,
    outside: peers.record('server-authority'),
  });
  const known = await openKnownServers(home, authority);
  const machines = await openMachineSecret(
    home,
    { secret, catalogKey: key, outside: peers.record('machine-secret') },
    () => access.logInAnew(),
  );
  const cluster = new MetadataCluster(outside, key, known.tlsOf);
  const access = new MetadataAccess({
    agentFeatures: given.agentFeatures,
    home,
    config,
    secret,
    authority,
    machineSecret: machines,
    known,
    logger,
    cluster,
    peers,
  });
  resources.add('metadata', () => access.close());
  peers.setMetadataHost(async () => (await access.open()).metadata.backups);
  // The only manager cannot start without the metadata server. One of several serves the API before.
  if (peers.exist) access.openSoon();
  const metrics = new WatchMetrics();
  const jobMetrics = new JobMetrics();
  const archives = new ArchiveStates();
  const loadLimit = new EventLoopLimit();
  resources.add('load limit', () => Promise.resolve(loadLimit.close()));
  const openMetadata = () => access.openForTerm();
  const common = {
    home,
    openMetadata,
    outside,
    config,
    secret,
    logger,
    metrics,
    jobMetrics,
    archives,
    loadLimit,
    peers,
    authority,
    machineSecret: machines,
    known,
  };
  const elector = await LeaderElector.take({ ...common, ...given, catalogKey: key });
  resources.add('leadership', () => elector.close());

  const services = newestServices(elector);
  /** Also works in a manager that has never led. */
  const reading = {
    get catalog() {
      return elector.isLeader() ? services.catalog : new Catalog(access.database, key, outside, known.tlsOf);
    },
  };
  return serve(assembly, {
    ...given,
    elector,
    peers,
    access,
    archives,
    services,
    reading,
    certificate,
    machines,
    pairs: { tlsKeyOf: (identity) => channelKeyOf(key, identity), answer: services.answerPeer },
    metrics: [...metrics.all, ...jobMetrics.all],
  });
}

interface Parts extends ManagerParts {
  readonly elector: LeaderElector;
  readonly peers: Peers;
  readonly access: MetadataAccess;
  readonly archives: ArchiveStates;
  readonly services: Services;
  readonly reading: Pick<Services, 'catalog'>;
  readonly certificate: Awaited<ReturnType<typeof keptCertificate>>;
  readonly machines: MachineSecret;
  readonly pairs: PairCalls;
  readonly metrics: readonly Metric[];
}

/** Starts the API. @returns its URL */
async function serve({ home, config, logger, resources }: Assembly, parts: Parts): Promise<string> {
  const { elector, peers, access, archives, services, reading, certificate, machines, metrics } = parts;
  const { features, jobTypes } = parts;
  const gauges = features.flatMap((feature) => feature.metrics ?? []);
  const sql = new SqlConsole(services);
  const sources = {
    services,
    jobs: newestJobs(elector),
    events: newestEvents(elector),
    topology: new LiveTopology(services, { metadataPid: () => access.pid, archives }),
  };
  const server = await createServer<Services>({
    ...sources,
    diagnostics: managerDiagnostics({
      ...sources,
      home,
      hostaddr: config.hostaddr,
      doctor: jobTypes.doctor,
      collectors: features.flatMap(({ diagnostics = [] }) => diagnostics),
    }),
    ...jobTypes,
    routes: features.flatMap(({ routes = [] }) => routes),
    config: { access: { ...config, ownerUid: (await stat(home.directory)).uid }, certificate },
    logger,
    leadership: elector,
    series: new SeriesReader(services),
    others: peers,
    pairs: parts.pairs,
    invitations: new Invitations({
      home,
      config,
      peers,
      onShared: () => {
        access.openSoon();
        return elector.share();
      },
      forgetKey: (hostaddr) =>
        services.catalog.database.write((sql) => services.catalog.knownKeys.forget(sql, hostaddr)),
    }),
    sql,
    alarms: alarmDirectory(services),
    probeMetadata: async (signal) => {
      const { database } = await access.open();
      await database.read((sql) => services.catalog.metadataNodes.mode(sql), signal);
    },
    metrics: [
      ...managerMetrics(() => elector.isLeader()),
      ...metrics,
      ...clusterMetrics(services, archives, () => elector.isLeader(), gauges),
    ],
    ...clusterLookups(reading),
    countJobs: (signal) => (elector.isLeader() ? countJobs(services.catalog, signal) : Promise.resolve([])),
    tokens: tokenDirectory(reading),
    audit: auditLog(services, logger),
    agents: {
      secret: () => machines.present,
      register: (agent) =>
        services.catalog.database.write((sql) => services.catalog.agents.register(sql, agent)),
    },
  });
  resources.add('SQL sessions', async () => sql.close());
  resources.add('API', () => server.close());
  await server.ready();
  peers.serve((request, response) => server.routing(request, response));
  const url = await listen(server, config);
  await elector.announce();
  return url;
}

const clusterLookups = (source: {
  readonly catalog: Catalog;
}): Pick<ServerOptions<Services>, 'clustersNamed' | 'namedClusters'> => ({
  clustersNamed: (schema, paras, touches) =>
    source.catalog.database.read(async (sql) => {
      const named = await clustersOf(sql, references(schema, paras));
      if (touches !== 'pair') return named;
      // A job for a pair can close or replace both of its clusters.
      const sides = (await source.catalog.sides.list(sql)).filter(({ cluster }) => named.includes(cluster));
      return [...named, ...sides.flatMap(({ isLocal, peer }) => (isLocal ? [peer.cluster] : []))];
    }),
  namedClusters: () => source.catalog.database.read((sql) => namedClusters(source.catalog, sql)),
});

/** The certificate of the API, which is read again until the manager ends; undefined with plain HTTP. */
async function keptCertificate({ resources, ...options }: Assembly): Promise<ApiCertificate | undefined> {
  const certificate = await ApiCertificate.open(options);
  certificate?.start();
  resources.add('certificate of the API', async () => certificate?.stop());
  return certificate;
}

async function listen(server: Awaited<ReturnType<typeof createServer>>, config: HomeConfig): Promise<string> {
  const { bind, port } = config;
  // Fastify does not know that the server uses TLS.
  const withScheme = (address: string): string => address.replace(/^http:/, `${apiScheme(config)}:`);
  try {
    const listenTextResolver = (address: string): string => `the API listens at ${withScheme(address)}`;
    return withScheme(await server.listen({ host: bind, port, listenTextResolver }));
  } catch (error) {
    if (!hasCode(error, 'EADDRINUSE')) throw error;
    throw new KlusterError(
      'port_busy',
      `The API's address ${bind}:${String(port)} is taken by another program`,
      {
        cause: error,
      },
    );
  }
}
