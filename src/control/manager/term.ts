import type { Logger } from 'pino';
import { fallbackMs } from '../../base/system/periodic.ts';
import { Catalog } from '../catalog/catalog.ts';
import { Remembered } from '../catalog/database/changes.ts';
import type { MetadataDatabase } from '../catalog/database/database.ts';
import { listenForChanges } from '../catalog/database/listener.ts';
import { giveMissingAccess } from '../catalog/missing-access.ts';
import type { OutsideRecord } from '../catalog/outside-record.ts';
import { AgentClients } from '../../base/client/agent-clients.ts';
import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import { colonAddress, sameAddress, type HostPort, type Shard } from '../../base/core/model.ts';
import type { Topology } from '../../base/core/api/replay-topology.ts';
import { whenAborted } from '../../base/core/timing.ts';
import type { InstallationAuthority } from '../catalog/trust/installation-authority.ts';
import type { KnownServers } from '../catalog/trust/known-servers.ts';
import type { MachineSecret } from '../catalog/trust/machine-secret.ts';
import { PhaseClock } from '../ha/act/phase-clock.ts';
import { allLeftovers } from '../jobs/leftovers.ts';
import type { ArchiveStates } from '../queries/archive-states.ts';
import type { EventLoopLimit } from '../ha/watch/load-limit.ts';
import type { WatchMetrics } from '../ha/watch/watch-metrics.ts';
import { JobEngine } from '../jobs/engine.ts';
import { isStaleEpoch, type JobChange } from '../jobs/environment.ts';
import { type Services, type ShardDiagnosis, lateRunner } from '../jobs/services.ts';
import type { LeaderLease } from '../leadership/leader-lease.ts';
import { knownManagers } from '../missions/raft/known-managers.ts';
import { readTopology, recordedTopology } from '../queries/cluster-map.ts';
import { managementNow } from '../queries/management.ts';
import { startReplicaRights } from './replica-rights.ts';
import { startAlarmMessages } from './alarms/alarm-messages.ts';
import { startAlarms } from './alarms/alarm-watch.ts';
import { startLogPurging } from './binary-logs.ts';
import { DefinitionWatch } from './definition-watch.ts';
import { EventLog } from './events/event-log.ts';
import { jobChanges } from './events/topology-changes.ts';
import { TopologyWatch } from './events/topology-watch.ts';
import { type ManagerParts, type TermContext } from './feature.ts';
import type { Home } from './home.ts';
import type { JobMetrics } from './manager-metrics.ts';
import { apiScheme, type HomeConfig } from './home-config.ts';
import { startMetadataSizing } from './metadata-sizing.ts';
import type { Peers } from './peers.ts';
import type { MetadataServer } from './metadata/metadata-server.ts';
import { openMetadataReading } from './metadata/metadata-reading.ts';
import { MetadataUpkeep } from './metadata/metadata-upkeep.ts';
import { Resources } from '../../base/system/resources.ts';
import { startWatches } from './repeat-in-term.ts';
import { snapshotIntervalMs, startRetention } from './retention.ts';
import { withStartRetries } from './start-retries.ts';
import { makeWatches, type Watches } from './watches.ts';
import { startAccountLimits } from './limit-accounts.ts';

export interface TermOptions extends ManagerParts {
  readonly home: Home;
  /** The connections of this process; each term takes its own handle. */
  readonly database: MetadataDatabase;
  readonly metadata: MetadataServer;
  /** The record of the metadata cluster. */
  readonly outside: OutsideRecord;
  /** Upgrades the schema of the metadata database; called when the database accepts writes. */
  readonly prepareDatabase: () => Promise<void>;
  readonly config: HomeConfig;
  readonly secret: string;
  /** Encrypts the passwords in the catalog. */
  readonly catalogKey: string;
  readonly logger: Logger;
  readonly metrics: WatchMetrics;
  readonly jobMetrics: JobMetrics;
  readonly archives: ArchiveStates;
  readonly loadLimit: EventLoopLimit;
  readonly peers: Peers;
  /** Signs the certificates of database servers. */
  readonly authority: InstallationAuthority;
  readonly machineSecret: MachineSecret;
  /** The servers that must prove their identity. */
  readonly known: KnownServers;
  /**
   * The lease of this manager. Undefined: it is the only manager, and the metadata server decides who leads.
   */
  readonly leaderLease?: LeaderLease;
}

/**
 * One term of this manager as leader: its epoch, jobs, health checks and retention. Each term has its own
 * handles for the catalog and the agents, which carry its epoch. So late work of an old term cannot change
 * anything in a newer one. After its end a term can still read.
 */
export class Term {
  readonly services: Services;
  readonly jobs: JobEngine<Services>;
  readonly events: EventLog;
  readonly #options: TermOptions;
  readonly #at: HostPort;
  readonly #watches: Watches;
  readonly #upkeep: MetadataUpkeep;
  /** Used until the metadata database has assigned the epoch. */
  #reservedEpoch = 0;
  readonly #topologyWatch: TopologyWatch;
  readonly #resources = new Resources();
  readonly #lost = new AbortController();
  readonly #jobListeners: ((change: JobChange) => void)[] = [];
  readonly #clock = new PhaseClock();
  #beginning: Promise<void> = Promise.resolve();

  private constructor(options: TermOptions) {
    const { config, secret, logger } = options;
    this.#options = options;
    this.#at = { hostaddr: config.hostaddr, port: config.port };
    const database = options.database.forAnotherTerm();
    const { tlsOf } = options.known;
    const catalog = new Catalog(database, options.catalogKey, options.outside, tlsOf);
    const agents = new AgentClients({
      secret: () => options.machineSecret.present,
      epoch: () => {
        // Also checked here because a suspended process does not know yet that its lease has expired.
        if (options.leaderLease?.isValid() === false) throw options.leaderLease.lost.reason;
        return database.epoch ?? this.#reservedEpoch;
      },
    });
    this.events = new EventLog({ catalog, logger, onLostLeadership: (error) => this.#lose(error) });
    this.#topologyWatch = this.#newTopologyWatch(catalog);
    this.#watches = makeWatches({
      ...options,
      catalog,
      agents,
      changes: database.layoutChanges,
      failover: config.failover,
      lostMachine: options.leaderLease?.formerLeader,
      metadataAccount: options.metadata.management,
      submit: async (submission) => (await this.openJobs()).submit(submission),
      onLostLeadership: (error) => this.#lose(error),
      onDiagnosis: (shard, diagnosis) => this.#logShardEvent(shard, diagnosis),
      onReport: () => this.#topologyWatch.ring(),
    });
    this.#upkeep = new MetadataUpkeep({
      ...options,
      catalog,
      watch: this.#watches.metadataWatch,
      computeWatch: this.#watches.computeWatch,
    });
    this.services = {
      catalog,
      agents,
      logger,
      installationSecret: secret,
      machineSecret: options.machineSecret,
      applicationPassword: config.applicationPassword,
      auditDays: config.retention?.auditDays,
      readableTokens: config.tokens.flatMap((token) => ('token' in token ? [token.name] : [])),
      liveness: this.#watches.agentWatch,
      shards: this.#watches.shardWatch,
      metadata: options.metadata.backups,
      targetsFile: options.home.targetsFile,
      apiScheme: apiScheme(options.config),
      managers: options.peers,
      certificates: this.#watches.certificates,
      answerPeer: (...call) => options.answerPeer(this.services, ...call),
      leftovers: allLeftovers(options.jobTypes.missions),
      jobs: lateRunner(() => this.jobs),
    };
    this.jobs = new JobEngine<Services>({
      database,
      services: this.services,
      servicesFor: (report) => ({ ...this.services, agents: agents.reporting(report) }),
      rehearsal: () => ({
        ...this.services,
        catalog: new Catalog(database.forRehearsal(), options.catalogKey, options.outside, tlsOf),
      }),
      missions: options.jobTypes.missions,
      secret,
      logger,
      onChange: (change) => this.#noteJob(change),
      onLostLeadership: () => {
        this.#lose(new KlusterError('stale_epoch', 'another manager has become the leader'));
      },
    });
  }

  /**
   * Takes over from any other leader and resumes the unfinished jobs.
   * @param onLeading called earlier, as soon as nobody else leads and the catalog can be read
   */
  static async begin(options: TermOptions, onLeading?: (term: Term) => void): Promise<Term> {
    const term = new Term(options);
    term.#beginning = term.#begin(() => onLeading?.(term));
    try {
      await term.#beginning;
      return term;
    } catch (error) {
      term.#lose(error);
      await term.end();
      throw error;
    }
  }

  /** The jobs, as soon as this term accepts new ones. */
  async openJobs(): Promise<JobEngine<Services>> {
    await this.#beginning;
    return this.jobs;
  }

  /** Aborted when another manager has taken over. */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** The topology as collected from events; read from the catalog when this manager no longer leads. */
  async topology(signal: AbortSignal): Promise<Topology> {
    const picture = this.lost.aborted ? null : await this.#topologyWatch.latest();
    return picture ?? (await readTopology(this.services, signal));
  }

  /** How long its start has taken, in words. */
  get startText(): string {
    return this.#clock.text();
  }

  /** Publishes this manager as the leader. Call it when the API accepts connections. */
  async announce(): Promise<void> {
    const { catalog } = this.services;
    await this.#withStartRetries(async (signal) => {
      const members = await this.#options.peers.members();
      const others = members.filter((member) => !sameAddress(member, this.#at));
      await catalog.database.write((sql) => catalog.managers.setAll(sql, [this.#at, ...others]), signal);
      await knownManagers(this.services, signal);
    });
  }

  /** Interrupts the jobs; the next term resumes them. */
  async end(): Promise<void> {
    await this.#resources.release();
  }

  #newTopologyWatch(catalog: Catalog): TopologyWatch {
    const { database } = catalog;
    const recorded = new Remembered(
      database.layoutChanges,
      (_: null, signal) => recordedTopology(catalog, signal),
      fallbackMs,
    );
    return new TopologyWatch({
      log: this.events,
      logger: this.#options.logger,
      read: async (signal) => readTopology(this.services, signal, await recorded.get(null, signal)),
      keep: (topology, signal) =>
        database.write((sql) => catalog.topologySnapshots.add(sql, { at: new Date(), topology }), signal),
    });
  }

  async #begin(onLeading: () => void): Promise<void> {
    const { metadata, leaderLease } = this.#options;
    const { catalog } = this.services;
    const holder = `${colonAddress(this.#at)} pid ${String(process.pid)}`;
    if (leaderLease !== undefined) {
      this.#reservedEpoch = leaderLease.epoch;
      this.#resources.add(
        'leaderLease',
        onceAborted(leaderLease.lost, () => this.#lose(leaderLease.lost.reason)),
      );
    }
    // Closed after the watches, whose last events it stores.
    this.#resources.add('log of events', () => this.events.stop());
    await this.#openMetadata();
    const epoch = await this.#withStartRetries((signal) =>
      catalog.database.beginTerm(holder, signal, this.#reservedEpoch),
    );
    await leaderLease?.raise(epoch);
    this.#clock.mark('epoch taken');
    // Before everything else, because applications wait if a machine was lost with the leader and the primary of a shard.
    this.#watches.agentWatch.start();
    for (const work of this.#options.features.flatMap(({ beforeRepairs = [] }) => beforeRepairs))
      await this.#withStartRetries(() => work({ services: this.services, signal: this.lost }));
    startWatches([['shard watch', this.#watches.shardWatch]], this.#resources);
    this.#listen();
    this.#resources.add('watch of the topology', () => this.#topologyWatch.stop());
    onLeading();
    await Promise.all([
      this.#withStartRetries(async (signal) => {
        if ((await this.#upkeep.mirror(signal)) === undefined)
          await recordMetadataServer(catalog, metadata, signal);
      }),
      this.#giveMissingAccess(),
      this.#withStartRetries((signal) => this.events.begin(signal)),
      this.#withStartRetries((signal) => openMetadataReading(catalog.database, metadata.monitor, signal)),
    ]);
    this.#clock.mark('records updated');
    const { computeWatch, inDoubtWatch, proxyWatch, certificates } = this.#watches;
    startWatches(
      [
        ['compute watch', computeWatch],
        ['watch of prepared transactions', inDoubtWatch],
        ['watch of proxies', proxyWatch],
        ['watch of certificates', certificates],
      ],
      this.#resources,
    );
    startAccountLimits(this.services, this.#resources);
    startReplicaRights(this.services, this.#resources);
    this.#topologyWatch.start();

    await this.jobs.start();
    this.#clock.mark('jobs resumed');
    this.#resources.add('jobs', () => this.jobs.stop());
    this.#startLoops();
  }

  async #giveMissingAccess(): Promise<void> {
    const { catalog, logger } = this.services;
    const clusters = await this.#withStartRetries((signal) => giveMissingAccess(catalog, signal));
    if (clusters.length > 0)
      logger.info({ clusters }, 'compute nodes were given access to the metadata server');
  }

  /** Nothing else can start before the metadata database accepts writes. */
  async #openMetadata(): Promise<void> {
    const { agentWatch } = this.#watches;
    this.#resources.add('agent watch', () => agentWatch.stop());
    this.#resources.add('upkeep of the metadata', () => this.#upkeep.end());
    const epoch = await this.#upkeep.begin(this.#reservedEpoch);
    if (epoch !== undefined) {
      this.#reservedEpoch = epoch;
      agentWatch.start();
      await this.#upkeep.untilOpen(this.lost);
    }
    this.#clock.mark('metadata open');
    await this.#options.prepareDatabase();
    this.#clock.mark('schema checked');
    const { database, certificates } = this.services.catalog;
    await this.#options.known.learn(await database.read((sql) => certificates.list(sql), this.lost));
  }

  /** Stops when another manager takes over during the start. */
  #withStartRetries<T>(part: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withStartRetries(this.#options.logger, part, this.lost);
  }

  #startLoops(): void {
    const { services } = this;
    const { features } = this.#options;
    const term: TermContext = {
      ...this.#options,
      services,
      resources: this.#resources,
      changes: services.catalog.database.changes,
      onLostLeadership: (error) => this.#lose(error),
      onJobChange: (listener) => this.#jobListeners.push(listener),
    };
    startRetention(term);
    startMetadataSizing(term);
    const heldLogs = startLogPurging(
      term,
      features.flatMap(({ logReaders = [] }) => logReaders),
    );
    startAlarms(
      {
        services,
        checks: [heldLogs, ...features.flatMap(({ alarms = [] }) => alarms)],
        readTopology: (signal) => this.topology(signal),
        readManagers: (signal) => managementNow(services, () => null, signal),
      },
      this.#resources,
    );
    startAlarmMessages(services, this.#resources);
    startWatches(
      [['watch of definitions', new DefinitionWatch(term, services, snapshotIntervalMs(term))]],
      this.#resources,
    );
    for (const start of features.flatMap(({ loops = [] }) => loops)) start(term);
  }

  #noteJob(change: JobChange): void {
    this.#options.jobMetrics.note(change);
    if (change.events.some(({ type }) => type === 'job')) this.services.catalog.database.changes.ring();
    this.events.add(jobChanges(change));
    this.#topologyWatch.ring();
    for (const listener of this.#jobListeners) listener(change);
  }

  #logShardEvent({ id, clusterId, name }: Shard, { state, reason }: ShardDiagnosis): void {
    this.events.add([
      { type: 'shard', cluster_id: clusterId, shard_id: id, shard_name: name, state, reason },
    ]);
    this.#topologyWatch.ring();
  }

  #listen(): void {
    const listener = listenForChanges(this.services.catalog.database, (error) => {
      if (isStaleEpoch(error)) this.#lose(error);
    });
    this.#resources.add('listener for changes', () => listener.stop());
  }

  #lose(reason: unknown): void {
    if (this.#lost.signal.aborted) return;
    this.#options.logger.error(
      { reason: errorText(reason) },
      'this manager is not the leader any more; it only reads until it is the leader again',
    );
    this.#lost.abort(reason);
    // At once, because they change replication without asking the catalog first. `end` waits for jobs before.
    void this.#watches.shardWatch.stop();
  }
}

function onceAborted(signal: AbortSignal, act: () => void): () => Promise<void> {
  const stopListening = whenAborted(signal, act);
  return () => Promise.resolve(stopListening());
}

async function recordMetadataServer(
  catalog: Catalog,
  { at, monitor }: MetadataServer,
  signal: AbortSignal,
): Promise<void> {
  await catalog.database.write(async (sql) => {
    await catalog.metadataNodes.put(sql, at, monitor);
    await catalog.metadataNodes.setPrimary(sql, at);
    // Remove the address that this server had before another program took its port.
    for (const node of await catalog.metadataNodes.list(sql)) {
      if (!sameAddress(node, at)) await catalog.metadataNodes.remove(sql, node);
    }
    await catalog.metadataNodes.setMode(sql, 'no_rep');
  }, signal);
}
