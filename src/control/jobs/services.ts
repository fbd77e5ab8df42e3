import type { Logger } from 'pino';
import type { Catalog } from '../catalog/catalog.ts';
import type { Credential } from '../catalog/trust/credentials.ts';
import type { OperationHost } from '../../base/client/agent-operation.ts';
import type { AgentClients } from '../../base/client/agent-clients.ts';
import type { AgentDescription, InstanceView, MachineRoom } from '../../base/core/agent-protocol.ts';
import type { InstanceId, JobId, ShardId, StorageNodeId } from '../../base/core/ids.ts';
import type { JsonObject } from '../../base/core/json.ts';
import type { AgentPlace, HostPort, StorageNode } from '../../base/core/model.ts';
import type { Carrier } from '../../base/core/pairs/peer.ts';
import type { JobPreview, JobSubmission } from './directory.ts';
import type { Leftovers } from './leftovers.ts';
import type { JobView } from './mission.ts';

/** Everything that missions, queries and the health loop need; created once by the manager. */
export interface Services {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly logger: Logger;
  /** The first secret of the installation, which never changes. Only managers have it. */
  readonly installationSecret: string;
  readonly machineSecret: ReplaceableSecret;
  /** Password rule for application accounts whose requests give none; absent: random passwords. */
  readonly applicationPassword?: 'user name' | undefined;
  /** Absent: nobody has decided how long the audit log is kept. */
  readonly auditDays?: number | undefined;
  /** Names of the administrators' tokens that the configuration contains in plain text. */
  readonly readableTokens: readonly string[];
  readonly liveness: Liveness;
  readonly shards: ShardGate;
  readonly metadata: MetadataHost;
  readonly jobs: JobRunner;
  readonly leftovers: Required<Leftovers<Services>>;
  /** Path of the file with the targets for Prometheus. */
  readonly targetsFile: string;
  /** How clients reach the API. */
  readonly apiScheme: 'http' | 'https';
  readonly managers: ManagerGroup;
  readonly certificates: CertificateKeeper;
  /** Answers the calls that a cluster of this installation gets from the other side of its pair. */
  readonly answerPeer: Carrier;
}

/** Gives machines the certificates with which their database servers prove their identity. */
export interface CertificateKeeper {
  /** Call it before a server is created. It never fails because of a missing certificate. */
  prepare(machine: AgentPlace, signal: AbortSignal): Promise<void>;
  /** Machines that have got no new certificate for some time. */
  readonly problems: readonly CertificateProblem[];
  readonly authority: ReplaceableAuthority;
  /**
   * Gives all machines certificates of the present authority. Returns the machines whose agents do not answer: they
   * get their certificates when the agents are back.
   */
  renewAll(signal: AbortSignal): Promise<readonly SilentMachine[]>;
}

export interface SilentMachine {
  readonly hostaddr: string;
  /** Whether a database server works there, although the agent does not answer. */
  readonly serves: boolean;
}

/** The authority that signs the certificates of database servers. All changes can be repeated. */
interface ReplaceableAuthority {
  readonly id: string;
  /** PEM. Clients verify the servers with these certificates. */
  readonly trusted: string;
  /** Makes a new authority, unless the one with this id has been replaced already. Clients accept both. */
  replace(id: string, signal: AbortSignal): Promise<void>;
  /** Undoes `replace`. */
  restore(id: string, signal: AbortSignal): Promise<void>;
  /** From now on clients accept the present authority only. */
  endFormer(signal: AbortSignal): Promise<void>;
}

/** The secret from which the keys of all machines follow. All changes can be repeated. */
interface ReplaceableSecret {
  readonly present: string;
  readonly id: string;
  /** The secret that replaces the one with this id. Machines must accept its keys before managers use it. */
  choose(id: string, signal: AbortSignal): Promise<string>;
  /** From now on managers use the chosen secret. */
  adopt(id: string, signal: AbortSignal): Promise<void>;
}

export interface CertificateProblem {
  readonly hostaddr: string;
  readonly why: string;
  /** The end of the present certificate; null if the servers of the machine are not verified yet. */
  readonly until: Date | null;
}

/** A manager as the other managers reach it; `port` is the port of its API. */
export interface ManagerPeer extends HostPort {
  readonly channelPort: number;
  readonly consensusPort: number;
}

/** The managers of this installation. Changes can be repeated after an interruption. */
export interface ManagerGroup {
  /** This manager, which leads. */
  readonly self: HostPort;
  /** All managers, including this one. */
  members(): Promise<readonly ManagerPeer[]>;
  /** Where other machines reach the APIs of all managers. */
  apis(): Promise<readonly HostPort[]>;
  /** A manager that waits to be added, found by the port of its API or of its consensus protocol. */
  candidate(named: HostPort): Promise<ManagerPeer | undefined>;
  /** Whether it answers and could lead. */
  isReady(peer: ManagerPeer): Promise<boolean>;
  add(peer: ManagerPeer, signal: AbortSignal): Promise<void>;
  remove(peer: ManagerPeer, signal: AbortSignal): Promise<void>;
  /** Ends this manager's term, including the calling job; the next leader resumes the job. */
  handOver(to: ManagerPeer): Promise<void>;
  /** Lets another manager give up the lead of etcd, so that no election is needed when its machine goes down. */
  relieve(peer: ManagerPeer): Promise<void>;
  /** Makes the open invitations for managers invalid. */
  endInvitations(): Promise<void>;
  readonly authority: ManagersAuthority;
}

/** The authority with which managers recognize each other. All changes can be repeated. */
export interface ManagersAuthority {
  /** Public keys of the managers that answer, by the address of their API. */
  identities(): Promise<ReadonlyMap<string, string>>;
  /**
   * Finishes an earlier `adopt` that has reached only some of the managers. Otherwise these would not accept the authority of
   * the next `prepare`.
   * @throws KlusterError manager_unreachable when a manager does not answer
   */
  finish(signal: AbortSignal): Promise<void>;
  /**
   * Gives all managers certificates of a new authority. They still accept those of the present one.
   * @returns the fingerprint of the new authority; null if the managers have none, because there was only one at any time
   * @throws KlusterError manager_unreachable when a manager does not answer
   */
  prepare(keys: ReadonlyMap<string, string>, signal: AbortSignal): Promise<string | null>;
  /** Undoes `prepare`. */
  keep(): Promise<void>;
  /** Accepts only certificates of the new authority, one manager after the other. */
  adopt(fingerprint: string, signal: AbortSignal): Promise<void>;
}

/**
 * Submits further jobs from within a job. They are like the jobs of clients: visible, and they can be
 * cancelled.
 */
export interface JobRunner {
  submit(submission: JobSubmission): Promise<JobId>;
  preview(submission: Pick<JobSubmission, 'jobType' | 'paras'>): Promise<JobPreview>;
  get(id: JobId): Promise<JobView | undefined>;
  waitFor(id: JobId, signal: AbortSignal): Promise<JobView>;
  waitForChild(id: JobId, parent: JobId | null, signal: AbortSignal): Promise<JobView>;
  cancel(id: JobId): Promise<void>;
}

/** For services that are made before the engine that uses them. */
export const lateRunner = (engine: () => JobRunner): JobRunner => ({
  submit: (submission) => engine().submit(submission),
  preview: (submission) => engine().preview(submission),
  get: (id) => engine().get(id),
  waitFor: (id, signal) => engine().waitFor(id, signal),
  waitForChild: (id, parent, signal) => engine().waitForChild(id, parent, signal),
  cancel: (id) => engine().cancel(id),
});

/** The only metadata server. This manager does the work that agents do for shards. */
export interface MetadataHost {
  readonly operations: OperationHost;
  /** The machine of the manager that runs these operations. */
  readonly hostaddr: string;
  readonly instanceId: InstanceId;
  readonly accounts: { readonly management: Credential; readonly monitor: Credential };
  /** An instance for restores of old metadata; created if there is none. */
  workshop(): Promise<InstanceId>;
  /** Data that an agent needs to take over the server; null if an agent already has it. */
  instanceRecord(): Promise<JsonObject | null>;
  /** Ends the manager's own supervision, because an agent has taken over the server. */
  letGo(): Promise<void>;
  /** The server, and the engines of its machine. */
  server(): Promise<{
    readonly view: InstanceView;
    readonly engines: AgentDescription['engines'];
    /** Absent if a manager of an earlier version runs the server. */
    readonly machine?: MachineRoom;
  }>;
  /**
   * Restarts the server with this version of MySQL, unless it runs it already.
   * @throws KlusterError instance_start_failed, after an attempt to start the former version again
   */
  changeVersion(version: string): Promise<void>;
  /** Gives the server a certificate of the present authority. */
  renewCertificate(signal: AbortSignal): Promise<void>;
}

/** Which machines are online, according to the event streams of their agents. */
export interface Liveness {
  isOnline(hostaddr: string): boolean;
  /** Whether the agent of the machine has missed its heartbeats. False while this is unknown. */
  isSilent(hostaddr: string): boolean;
  /** Last report of the agent about an instance; null if the machine is offline or has no such instance. */
  instance(node: Pick<StorageNode, 'hostaddr' | 'instanceId'>): InstanceView | null;
}

/** Whether work should go to another machine. A heartbeat that is only late is no reason for that. */
export const isAway = (liveness: Liveness, { hostaddr }: Pick<HostPort, 'hostaddr'>): boolean =>
  !liveness.isOnline(hostaddr) && liveness.isSilent(hostaddr);

/** Ensures that either the health loop or a job changes the roles in a shard, never both. */
export interface ShardGate {
  /** Runs `work` while the health loop leaves the shard alone, then checks the shard at once. */
  alone<T>(shard: ShardId, work: () => Promise<T>): Promise<T>;
  /** Result of the last health check of the shard; null before the first one. */
  lastDiagnosis(shard: ShardId): LastDiagnosis | null;
}

export interface ShardDiagnosis {
  /** A state from docs/internals/shards.md. */
  readonly state: string;
  /** One sentence for people. */
  readonly reason: string;
  /** The next action of the health loop. */
  readonly action: { readonly kind: string } | null;
}

export interface LastDiagnosis extends ShardDiagnosis {
  /** The recorded primary at this check. Null if there was none, or if no node was active. */
  readonly primary: StorageNodeId | null;
  /** For each node that was asked, whether it has answered. */
  readonly answers: ReadonlyMap<StorageNodeId, boolean>;
}
