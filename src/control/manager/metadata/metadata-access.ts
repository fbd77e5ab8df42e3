import type { Logger } from 'pino';
import type { AgentFeature } from '../../../agent/feature.ts';
import { Certificates } from '../../catalog/trust/certificates.ts';
import { MetadataDatabase, metadataDatabaseName } from '../../catalog/database/database.ts';
import type { InstallationAuthority } from '../../catalog/trust/installation-authority.ts';
import { metadataPrimary, type MetadataCluster } from '../../catalog/nodes/metadata-cluster.ts';
import { createMetadataDatabase, migrate } from '../../catalog/database/migrate.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { KnownServers } from '../../catalog/trust/known-servers.ts';
import type { MachineSecret } from '../../catalog/trust/machine-secret.ts';
import { pause } from '../../../base/core/timing.ts';
import type { Peers } from '../peers.ts';
import type { Home } from '../home.ts';
import type { HomeConfig } from '../home-config.ts';
import { metadataElsewhere } from './metadata-elsewhere.ts';
import { storeMetadataNodes } from '../metadata-nodes.ts';
import { openMetadataServer, type MetadataServer } from './metadata-server.ts';
import { Resources } from '../../../base/system/resources.ts';
import { readMetadataCredentials } from '../secrets.ts';
import { withStartRetries } from '../start-retries.ts';

export interface MetadataAccessOptions {
  readonly agentFeatures: readonly AgentFeature[];
  readonly home: Home;
  readonly config: HomeConfig;
  readonly secret: string;
  readonly authority: InstallationAuthority;
  readonly machineSecret: MachineSecret;
  readonly known: KnownServers;
  readonly logger: Logger;
  /** The record of the metadata servers, when there are several. */
  readonly cluster: MetadataCluster;
  readonly peers: Peers;
}

export interface OpenedMetadata {
  readonly metadata: MetadataServer;
  readonly database: MetadataDatabase;
  /** Upgrades the schema of the metadata database; called when the database accepts writes. */
  readonly prepareDatabase: () => Promise<void>;
}

const againMs = 1000;
const learnMs = 60_000;

/** The metadata servers and this manager's connections to them. */
export class MetadataAccess {
  readonly #options: MetadataAccessOptions;
  readonly #resources = new Resources();
  readonly #closing = new AbortController();
  #opening: Promise<OpenedMetadata> | undefined;
  #opened: OpenedMetadata | undefined;
  #openingSoon: Promise<void> | undefined;
  #learnAt = 0;

  constructor(options: MetadataAccessOptions) {
    this.#options = options;
  }

  /** Opens the connections once. After a failure the next call tries again. */
  open(): Promise<OpenedMetadata> {
    this.#opening ??= this.#open().catch(async (error: unknown) => {
      this.#opening = undefined;
      await this.#resources.release();
      throw error;
    });
    return this.#opening;
  }

  /**
   * Opens the metadata for a new term. Another manager may have added replicas to the only server in the
   * meantime, or replaced secrets.
   */
  async openForTerm(): Promise<OpenedMetadata> {
    await this.#refreshSecrets();
    if (this.#opened?.metadata.isElsewhere === true && (await this.#hasReplicas())) {
      this.#opening = undefined;
      await this.#resources.release();
    }
    return this.open();
  }

  /** New connections use the present password of the administrator. */
  logInAnew(): void {
    if (this.#opened !== undefined) this.#opened.database.logInAs(this.#opened.metadata.management);
  }

  /** A read-only view of the metadata database. */
  get database(): MetadataDatabase {
    if (this.#opened !== undefined) return this.#opened.database.forAnotherTerm();
    throw new KlusterError('metadata', 'this manager has no connection to the metadata server yet');
  }

  /** Process id of the metadata server, if this manager runs it. */
  get pid(): number | null {
    return this.#opened?.metadata.pid() ?? null;
  }

  /**
   * Opens the metadata in the background, and follows what other managers change: the leader may need the server of
   * this manager, and this manager can take over faster. Further calls change nothing.
   */
  openSoon(): void {
    this.#openingSoon ??= this.#openSoon();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#openingSoon;
    await this.#opening?.catch(() => undefined);
    await this.#resources.release();
  }

  async #openSoon(): Promise<void> {
    const { signal } = this.#closing;
    for (let told = ''; !signal.aborted; await pause(againMs, signal)) {
      // This manager learns whether agents run the server now as soon as a majority of the managers answers.
      await this.#follow().catch((error: unknown) => {
        const reason = errorText(error);
        if (reason !== told) this.#options.logger.warn({ reason }, 'the metadata server is not reached yet');
        told = reason;
      });
    }
  }

  async #refreshSecrets(): Promise<void> {
    const { authority, machineSecret } = this.#options;
    await authority.refresh(this.#closing.signal);
    await machineSecret.refresh(this.#closing.signal);
  }

  /** Connects to the current primary, which another manager may have changed. */
  async #follow(): Promise<void> {
    const { home, cluster } = this.#options;
    await this.#refreshSecrets();
    const { database } = await this.open();
    const record = await cluster.read(this.#closing.signal);
    if (record !== undefined) {
      database.lead(metadataPrimary(record));
      await storeMetadataNodes(home, cluster, record);
    }
    await this.#learnServers(database);
  }

  /** This manager may lead next, and then verifies the servers from its first connection on. */
  async #learnServers(database: MetadataDatabase): Promise<void> {
    if (performance.now() < this.#learnAt) return;
    this.#learnAt = performance.now() + learnMs;
    const certified = await database.read((sql) => new Certificates().list(sql), this.#closing.signal);
    for (const [hostaddr, until] of certified) await this.#options.known.set(hostaddr, until);
  }

  async #hasReplicas(): Promise<boolean> {
    return (await this.#options.cluster.read(this.#closing.signal)) !== undefined;
  }

  /** Whether another manager runs the only metadata server. */
  async #isElsewhere(): Promise<boolean> {
    const { home, config, peers } = this.#options;
    if (!peers.exist) return false;
    const known = await readMetadataCredentials(home);
    return known?.nodes.every(({ hostaddr }) => hostaddr !== config.hostaddr) ?? false;
  }

  async #open(): Promise<OpenedMetadata> {
    const { logger } = this.#options;
    const isElsewhere = (await this.#isElsewhere()) && !(await this.#hasReplicas());
    const metadata = await (isElsewhere
      ? metadataElsewhere(this.#options)
      : openMetadataServer(this.#options));
    this.#resources.add('metadata server', () => metadata.close());
    const options = { ...metadata.at, ...metadata.management, database: metadataDatabaseName };
    if (!metadata.hasReplicas)
      await withStartRetries(logger, (signal) => createMetadataDatabase(options, signal));
    const database = MetadataDatabase.open(options);
    this.#resources.add('metadata connections', () => database.close());
    this.#opened = {
      metadata,
      database,
      prepareDatabase: () => bringUpToDate(database, logger),
    };
    return this.#opened;
  }
}

async function bringUpToDate(database: MetadataDatabase, logger: Logger): Promise<void> {
  const applied = await withStartRetries(logger, (signal) => migrate(database, { signal }));
  if (applied.length > 0) logger.info({ applied }, 'the metadata schema was brought up to date');
}
