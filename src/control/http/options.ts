import type { FastifyInstance } from 'fastify';
import type { Readable } from 'node:stream';
import type { SecureContext } from 'node:tls';
import type { FastifyBaseLogger } from 'fastify';
import type { Metric } from 'prom-client';
import type Type from 'typebox';
import type { Json } from '../../base/core/json.ts';
import type { AuditEntryJson, AuditVerdictJson } from '../../base/core/api/rest-types.ts';
import type { NamedCluster } from '../../base/core/parameters/names.ts';
import type { Touched } from '../../base/core/parameters/references.ts';
import type { ImmediateJob } from '../jobs/immediate.ts';
import type { JobDirectory } from '../jobs/directory.ts';
import type { AnyMission } from '../jobs/mission.ts';
import type { JobCount } from '../queries/count-jobs.ts';
import type { SqlConsole } from '../queries/sql/sql-console.ts';
import type { SeriesReader } from '../queries/series.ts';
import type { AlarmFilter } from '../catalog/history/alarms.ts';
import type { AlarmJson } from '../../base/core/api/alarm-json.ts';
import type { AuditEntry } from '../catalog/history/audit.ts';
import type { NewToken, Token } from '../catalog/trust/tokens.ts';
import type { AccessConfig, Caller } from './access.ts';
import type { EventDirectory } from './event-directory.ts';
import type { Leadership, ManagerInvitations, OtherManagers } from './leadership.ts';
import type { TopologyDirectory } from './topology.ts';
import type { Carrier } from '../../base/core/pairs/peer.ts';
import type { DiagnosticsRequest } from '../../base/core/api/diagnostics-json.ts';

/** The certificate of the API with its key. It can change while the server runs. */
export interface ServerCertificate {
  readonly context: SecureContext;
}

export interface HttpConfig {
  readonly access: AccessConfig;
  /** Without it the API uses plain HTTP. */
  readonly certificate?: ServerCertificate | undefined;
  /** In ms; time for running requests when the server closes; default 5000. */
  readonly closeDeadlineMs?: number;
}

/** Everything that the HTTP server needs. `Services` is the type that missions and queries use. */
export interface ServerOptions<Services> {
  readonly jobs: JobDirectory;
  readonly missions: readonly AnyMission<Services>[];
  readonly immediateJobs: readonly ImmediateJob<Services>[];
  readonly services: Services;
  readonly config: HttpConfig;
  readonly logger: FastifyBaseLogger;
  readonly leadership: Leadership;
  /** Missing if this can only be a single manager. */
  readonly others?: OtherManagers;
  readonly invitations?: ManagerInvitations;
  /** Missing if no cluster can be in a pair with one of another installation. */
  readonly pairs?: PairCalls;
  readonly topology: TopologyDirectory;
  /** Missing if nobody can run SQL statements. */
  readonly sql?: Pick<SqlConsole, 'run' | 'end'>;
  /** Those of features, below `/api/v1`. */
  readonly routes?: readonly RestRoutes<Services>[];
  /** Missing if there are no alarms. */
  readonly alarms?: AlarmDirectory;
  readonly events: EventDirectory;
  readonly series: Pick<SeriesReader, 'read' | 'live'>;
  /**
   * Begins an archive of logs, settings and findings.
   * @throws KlusterError cluster_not_found
   */
  readonly diagnostics?: (request: DiagnosticsRequest) => Promise<Readable>;
  /** Throws if the metadata database does not answer. */
  readonly probeMetadata: (signal: AbortSignal) => Promise<void>;
  /**
   * Ids of the clusters that parameters name, with their schema. Null stands for a reference to something that belongs
   * to no cluster.
   */
  readonly clustersNamed: (
    schema: Type.TObject,
    paras: Json,
    touches: Touched,
  ) => Promise<readonly (number | null)[]>;
  /** What has a name that may stand for its id. */
  readonly namedClusters: () => Promise<readonly NamedCluster[]>;
  /** For /metrics. */
  readonly countJobs: (signal: AbortSignal) => Promise<readonly JobCount[]>;
  /** Further metrics. */
  readonly metrics?: readonly Metric[];
  readonly agents: AgentRegistration;
  readonly tokens: TokenDirectory;
  readonly audit: AuditLog;
}

/** Calls from the other sides of pairs. They use TLS with pre-shared keys, also if the API has no certificate. */
export interface PairCalls {
  /** The key that a client with this identity must have; null if there is none. */
  tlsKeyOf(identity: string): Uint8Array | null;
  readonly answer: Carrier;
}

export interface AlarmDirectory {
  /** Newest first. */
  list(filter: AlarmFilter, signal: AbortSignal): Promise<readonly AlarmJson[]>;
  find(id: number): Promise<AlarmJson | undefined>;
  /** Has no effect on an alarm that is handled already, or has ended. */
  markHandled(id: number, by: string): Promise<void>;
}

/** Records who has requested which change. */
export interface AuditLog {
  /** Returns when the entry is stored. A failure is only logged. */
  record(entry: AuditEntry): Promise<void>;
  /** Entries older than `before`, newest first. */
  list(query: { readonly limit: number; readonly before: number }): Promise<readonly AuditEntryJson[]>;
  verify(signal: AbortSignal): Promise<AuditVerdictJson>;
}

/** Tokens that were created by `kluster token`; tokens in the configuration are separate. */
export interface TokenDirectory {
  /** Undefined if the token is unknown or was revoked. `sha256` is hexadecimal. */
  find(sha256: string): Promise<Caller | undefined>;
  list(): Promise<readonly Token[]>;
  /** @throws KlusterError token_name_taken */
  create(token: NewToken): Promise<void>;
  /** @throws KlusterError token_not_found */
  revoke(name: string): Promise<void>;
}

/** Registration of agents, which send their address. */
export interface AgentRegistration {
  /** The secret from which the keys of the agents' machines are derived. It can be replaced at any time. */
  secret(): string;
  register(agent: { readonly hostaddr: string; readonly port: number }): Promise<void>;
}

export type RestRoutes<Services> = (rest: FastifyInstance, server: ServerOptions<Services>) => void;
