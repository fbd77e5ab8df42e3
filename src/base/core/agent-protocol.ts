import type { ReportedError } from './errors/kluster-error.ts';
import type { CpuLimit } from './model.ts';
import type { InstanceId } from './ids.ts';
import type { Json, JsonObject } from './json.ts';

/**
 * The agent's API: an allow-list of verbs over HTTP/JSON, spoken by `src/base/client/agent.ts`, answered by `src/agent`.
 *
 *   GET    /v1/health                          { status: 'ok' }
 *   GET    /v1/about                           AgentDescription
 *   GET    /v1/stats                           MachineStats
 *   GET    /v1/instances                       { instances: InstanceView[] }
 *   GET    /v1/instances/:id                   InstanceView
 *   PUT    /v1/instances/:id                   InstanceSpec → InstanceView, ready to serve; idempotent by id
 *   POST   /v1/instances/take-over             { record } → InstanceView: supervises what another process of the machine has made
 *   POST   /v1/instances/:id/start             → InstanceView, ready
 *   POST   /v1/instances/:id/stop              StopRequest → InstanceView, stopped
 *   POST   /v1/instances/:id/restart           RestartRequest → InstanceView, ready
 *   POST   /v1/instances/:id/definitions       {application} → {sealed}: a DefinitionSnapshot of a compute node
 *   POST   /v1/instances/:id/snapshot-trial    {sealed}: a SnapshotTrial, with gzip and base64 → {failure: string | null}
 *   POST   /v1/instances/:id/remake            RemakeRequest → InstanceView: all data removed, made again from the template
 *   PUT    /v1/instances/:id/version           { version } → InstanceView: a stopped instance opens its data with it from now on
 *   POST   /v1/instances/:id/save-transactions SaveTransactionsRequest → SavedTransactions
 *   POST   /v1/instances/:id/restore-setting   FormerSetting → {}; refused while the process runs
 *   GET    /v1/instances/:id/table-file?name=&offset=  the next bytes of the file of a table, none at its end
 *   GET    /v1/instances/:id/disk-use          DiskUse of a storage node; its server need not answer
 *   POST   /v1/instances/:id/exporter          → ExporterView: its metrics are served anew, and read once
 *   PUT    /v1/instances/:id/cpu-limit         { limit: CpuLimit | null } → { limit } as read back from the kernel
 *   PUT    /v1/instances/:id/size              InstanceSize → {}: for the next start; a pooler uses it at once
 *   PUT    /v1/instances/:id/held              { isHeld } → {}: the clients of a pooler wait, for two minutes at most
 *   PUT    /v1/instances/:id/accounts          { sealedAccounts } → InstanceView: the accounts for data that it gets in future
 *   DELETE /v1/instances/:id                   process stopped, every directory removed; 200 also when unknown
 *   POST   /v1/ports/check                     PortCheck → { busy: number[] }
 *   POST   /v1/reach                           { targets: HostPort[] } → { reached: HostPort[] }: those that take a connection
 *   POST   /v1/paths/space                     { paths: string[] } → { spaces: PathSpace[] }; makes missing directories
 *   POST   /v1/paths/check                     { paths: string[] } → { refused: RefusedPath[] }: where no instance may be
 *   POST   /v1/paths/strays                    { paths: string[] } → Strays below these base directories
 *   POST   /v1/vaults/probe                    { sealedAddress } → {}: a place for backups could be used from the machine
 *   GET    /v1/certificate                     → { sealed: MachineIdentity }: the key that a manager may certify
 *   PUT    /v1/keys                            { letter } → {}: accepts other keys of managers too (`certificate-routes.ts`)
 *   PUT    /v1/certificate                     { certificate, authority } → {}: for all servers of the machine, without a restart
 *   PUT    /v1/operations/:key                 OperationRequest → OperationView: begins what may take hours, or finds it
 *   GET    /v1/operations/:key?waitMs=         → OperationView when it ends or after this time, or operation_not_found
 *   POST   /v1/operations/:key/messages        anything → { answer }, which is null unless the operation runs and listens
 *   DELETE /v1/operations/:key                 ends and forgets it; 200 also when unknown
 *   POST   /v1/series                          SeriesRequest → { series: RecordedSeries[] }: figures of the last 24 hours
 *   POST   /v1/series/live                     { of: string[] } → { series: LiveSeries[] }: figures of the last second
 *   GET    /v1/diagnostics                     → { files: MachineFile[] }: the logs and settings of the machine and its instances
 *   POST   /v1/diagnostics/file                FileRequest → FileContent: one of them, without secrets
 *   GET    /v1/events                          newline-delimited JSON of AgentEvent, a heartbeat every 500 ms
 *
 * Other machines use TLS (`agent-tls.ts`). Every request but /v1/health is signed (`request-signature.ts`) and carries
 * the header `x-kluster-epoch`; a lower epoch than the highest seen is refused with `stale_epoch`.
 * Errors: { error: { kind, code, message, hint } }.
 */
export const epochHeader = 'x-kluster-epoch';

export const defaultAgentPort = 35_002;

/** The purpose of an account; src/base/engines defines its privileges. */
export type AccountPurpose =
  /** Used by the manager: replication, variables, accounts, and schema changes. */
  | 'management'
  /** Used by replicas, group recovery and clone. */
  | 'replication'
  /** Used by compute nodes: all data outside of the system schemas, and XA. */
  | 'compute'
  /** Used by consoles: status, variables and replication state, but no data. */
  | 'monitor'
  /** Used by proxies: the roles of the servers of a shard. */
  | 'proxy';

export interface Account {
  readonly purpose: AccountPurpose;
  readonly user: string;
  readonly password: string;
}

/** The parameter dbcfg: `small` keeps a storage node below 250 MiB of resident memory. */
export type MemoryProfile = 'normal' | 'small';

/** Common data of every instance. Each engine adds its own: `src/base/engines/<engine>/spec.ts`. */
export interface InstanceSpec {
  /** Name of an engine in `src/base/engines/registry.ts`. */
  readonly engine: string;
  readonly hostaddr: string;
  readonly port: number;
  /** Base directory on the machine, in which the instance creates a directory with its id as name. */
  readonly datadir: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly cpuLimit?: CpuLimit;
  /** The version of the engine at the creation; of PostgreSQL only the major version counts. Default: the newest. */
  readonly version?: string;
  /** Account[] as encrypted JSON. */
  readonly sealedAccounts: string;
}

/** The members of a specification that a resize changes. An absent one has the default of the profile. */
export interface InstanceSize {
  readonly maxConnections?: number;
  readonly bufferPoolMb?: number;
  readonly redoMb?: number;
  readonly sharedBuffersMb?: number;
  readonly poolSize?: number;
}

export type InstanceState = 'creating' | 'starting' | 'running' | 'stopping' | 'stopped' | 'failed';

/** Result of the agent's health check, which runs twice a second. */
export interface InstanceHealth {
  /** False after two checks in a row without an answer. */
  readonly answers: boolean;
  /** Why there was no answer. */
  readonly reason: string | null;
  /**
   * For a replica: whether it has contact with its source. Null if it has no source or the engine does not
   * report it.
   */
  readonly hearsSource: boolean | null;
}

/** In ms; after this time on one transaction, the manager looks for reads of compute nodes that block a replica. */
export const slowApplyMs = 5000;

/**
 * Replication state of a storage node, which its agent reads once a second. Changes are reported at once. The
 * manager uses it only to decide when to check a shard; before an action it reads the state itself.
 */
export interface InstanceStanding {
  readonly superReadOnly: boolean;
  /** `ip:port` of its source; null if it has none. */
  readonly source: string | null;
  readonly receives: boolean;
  readonly applies: boolean;
  /** Whether it has been applying one transaction for `slowApplyMs`. Agents of earlier versions do not say. */
  readonly appliesSlowly?: boolean;
  /** Whether it acknowledges received transactions. */
  readonly acknowledges: boolean;
  /** Number of acknowledgements that its commits wait for. */
  readonly acknowledgements: number;
  /** Number of replicas that can acknowledge. */
  readonly acknowledgers: number;
  /** The members of its group with their states, as it sees them; empty without a group. */
  readonly group: readonly string[];
  /** Whether commits have waited for some seconds without any acknowledgement. */
  readonly stalled: boolean;
  /** Number of branches of transactions over several shards that have been prepared for some seconds. */
  readonly lingering: number;
}

/** The disk in the worst state among the disks of an instance. */
export interface DiskReport {
  /**
   * `low`: little free space. `full`: too little for an engine. `frozen`: a write has hung for five seconds.
   * `failing`: writes fail.
   */
  readonly state: 'room' | 'low' | 'full' | 'frozen' | 'failing';
  /** Free space for engines in MiB at the last check. */
  readonly availableMb: number | null;
  readonly reason: string | null;
}

export interface InstanceView {
  readonly instanceId: InstanceId;
  readonly engine: string;
  /** The version that runs, or to which a stopped instance is pinned. */
  readonly engineVersion: string;
  readonly hostaddr: string;
  readonly port: number;
  readonly state: InstanceState;
  /** The desired state: a `running` instance is restarted when its process ends. */
  readonly desired: 'running' | 'stopped';
  readonly pid: number | null;
  /** The file that its process was started from. Absent without a process; agents of earlier versions do not say. */
  readonly program?: string;
  /** The instance's own data directory. */
  readonly datadir: string;
  readonly logFile: string;
  /** Number of automatic restarts since the last explicit start. */
  readonly restarts: number;
  readonly lastExit: { readonly at: string; readonly reason: string } | null;
  /** Key of the last request that has created its data again. */
  readonly remadeBy: string | null;
  /** Only during a long start or shutdown. Grows while the server reads or writes its files. */
  readonly advances?: number;
  readonly labels: Readonly<Record<string, string>>;
  /** The requested limit. If the kernel does not apply it, there is a warning. Null: no limit. */
  readonly cpuLimit: CpuLimit | null;
  /** Of the machine's processor, as `uname -m` prints it. Agents of earlier versions do not say. */
  readonly architecture?: string;
  /** The size with which it starts. Agents of earlier versions do not say. */
  readonly size?: InstanceSize;
  /** Problems that do not prevent the instance from running, e.g. a missing cgroup controller. */
  readonly warnings: readonly string[];
  /** Absent while the process is not ready, and for engines without a health check. */
  readonly health?: InstanceHealth;
  /** Absent while it is unknown, and for engines without replication. */
  readonly standing?: InstanceStanding;
  /** Absent before its directories are created, and for engines without disk checks. */
  readonly disk?: DiskReport;
}

export interface StopRequest {
  /** `fast`: normal shutdown; `immediate`: SIGKILL. */
  readonly mode: 'fast' | 'immediate';
}

export interface RestartRequest {
  /** With a known key the instance is not restarted again. */
  readonly operationKey: string;
  /** How the process is ended; default `fast`. */
  readonly mode?: StopRequest['mode'];
}

export interface RemakeRequest {
  /** With a known key the data is not deleted again. */
  readonly operationKey: string;
  /** Of the engine for the new data; default: as before. Agents of earlier versions ignore it. */
  readonly version?: string;
}

/** A former setting to restore before the next start of a server. */
export interface FormerSetting {
  readonly name: string;
  /** Null if it was not set. */
  readonly value: string | null;
}

/** Requests the transactions in a storage node's binary and relay logs that other nodes do not have. */
export interface SaveTransactionsRequest {
  /** Part of the file names; a known key returns the same files. `[A-Za-z0-9-]+` */
  readonly operationKey: string;
  /** GTID set of transactions that need not be saved. */
  readonly known: string;
  /** Whether the branches (XA) that `known` prepares have ended already. Then the files do not end them again. */
  readonly hasEndedBranches?: boolean;
}

export interface SavedTransactions {
  /** Files for the `mysql` client, below the machine's log directory; empty if nothing had to be saved. */
  readonly files: readonly string[];
  /** GTID set of the saved transactions. */
  readonly gtids: string;
  /**
   * Why the end of a log could not be read, e.g. because of a crash during a write; null if everything was
   * read.
   */
  readonly torn: string | null;
}

/**
 * Long-running work of an agent. It runs once per key and continues after a restart of the agent. The result
 * is kept until it is deleted, or for some days.
 */
export interface OperationRequest {
  /** A kind from the `agent.ts` of a feature. */
  readonly kind: string;
  /** Parameters of this kind; secrets are encrypted. */
  readonly request: JsonObject;
}

export interface OperationView {
  readonly key: string;
  readonly kind: string;
  readonly state: 'running' | 'done' | 'failed';
  /** Null until the progress is known. */
  readonly progress: OperationProgress | null;
  /** Grows while the operation makes progress, or one that it waits for. Agents of earlier versions do not say. */
  readonly advances?: number;
  /** The result of a finished operation. */
  readonly result: Json;
  /** The error of a failed operation; the same request starts it again. */
  readonly error: ReportedError | null;
}

export interface OperationProgress {
  /** Current activity, for people. */
  readonly doing: string;
  /** In bytes. */
  readonly done: number;
  readonly total: number;
  /** Additional data of this kind of operation. */
  readonly facts?: JsonObject;
}

export interface ExporterView {
  /** Port of the metrics endpoint. */
  readonly port: number;
  /** Whether the engine has returned metrics. */
  readonly isUp: boolean;
}

/** The machine's own series in a SeriesRequest. No instance can have this name. */
export const machineSeries = '_machine';

/** Requests recorded figures, thinned out to the given number of points. */
export interface SeriesRequest {
  /** Ids of instances, or `machineSeries`. */
  readonly of: readonly string[];
  /** In ms since 1970; a multiple of 10 s. */
  readonly from: number;
  /** Time for one point in ms; a multiple of 10 s. */
  readonly stepMs: number;
  readonly points: number;
  /** Names from `core/figures.ts`; empty: all. */
  readonly figures: readonly string[];
}

export interface RecordedSeries {
  readonly of: string;
  /** One value per point; null if there is none. */
  readonly figures: Readonly<Record<string, readonly (number | null)[]>>;
  readonly gaps: readonly RecordedGap[];
}

/** The present figures of an instance. */
export interface LiveSeries {
  readonly of: string;
  /** Empty if the server does not answer. */
  readonly figures: Readonly<Record<string, number | null>>;
}

export interface RecordedGap {
  /** In ms since 1970. */
  readonly from: number;
  readonly to: number;
  /** `down`: the server did not answer. `not_recorded`: the agent did not run, or there was no server. */
  readonly reason: 'down' | 'not_recorded';
}

export interface PortCheck {
  readonly hostaddr: string;
  readonly ports: readonly number[];
}

export interface PathSpace {
  readonly path: string;
  readonly totalMb: number;
  readonly usedMb: number;
  readonly availableMb: number;
  /** Equal for the paths on one file system of a machine. Absent if the agent cannot tell, or is of an earlier version. */
  readonly fileSystem?: string;
}

/** The sizes of the files of a storage node. */
export interface DiskUse {
  /** What a copy of the node gets: no logs, and no temporary tables. */
  readonly dataBytes: number;
  /** What the deletion of the data frees in each directory of the node. Without the redo log, which new data need again. */
  readonly directories: readonly { readonly path: string; readonly bytes: number }[];
}

/** Directories and processes below base directories that belong to no instance of the agent. */
export interface Strays {
  /** Directories that an agent has created for an instance. */
  readonly directories: readonly string[];
  readonly processes: readonly StrayProcess[];
  /** Older agents do not report them. */
  readonly saved?: readonly SavedFiles[];
}

/** A directory with transactions that rebuilds have saved. */
export interface SavedFiles {
  readonly directory: string;
  readonly count: number;
  readonly bytes: number;
  /** Of the first few files. */
  readonly names: readonly string[];
}

export interface StrayProcess {
  readonly pid: number;
  /** The instance directory that the process uses. */
  readonly directory: string;
}

export interface EngineVersion {
  readonly version: string;
  readonly directory: string;
  /** Of the extension in PostgreSQL: the sources and the version that it was built from. */
  readonly extension?: string;
}

/** An engine on a machine, with the version that new instances get by default. */
export interface InstalledEngine extends EngineVersion {
  /** All versions, the newest first. Missing for agents of earlier versions, which cannot choose one. */
  readonly installed?: readonly EngineVersion[];
}

/** A directory that cannot be used for instances, with the violated rule. */
export interface RefusedPath {
  readonly path: string;
  readonly rule: string;
}

export interface AgentDescription {
  readonly hostaddr: string;
  readonly pid: number;
  readonly version: string;
  readonly startedAt: string;
  /** The installed engines by name. */
  readonly engines: Readonly<Record<string, InstalledEngine>>;
  /** Of the machine's processor, as `uname -m` prints it. Agents of earlier versions do not say. */
  readonly architecture?: string;
  /** The cgroup version in use, if any. */
  readonly cgroup: 'v1' | 'v2' | 'none';
}

export interface MachineStats {
  readonly totalMemoryMb: number;
  readonly availableMemoryMb: number;
  readonly cpuCores: number;
  /** Busy part of all cores since the last request, 0..1. */
  readonly cpuBusy: number;
  readonly paths: readonly PathSpace[];
}

export type AgentEvent =
  | { readonly type: 'hello'; readonly at: string; readonly instances: readonly InstanceView[] }
  | {
      readonly type: 'heartbeat';
      readonly at: string;
      readonly cpuBusy: number;
      readonly availableMemoryMb: number;
    }
  /** Every change of an instance's state. The end of a process is reported immediately. */
  | { readonly type: 'instance'; readonly at: string; readonly instance: InstanceView }
  | { readonly type: 'removed'; readonly at: string; readonly instanceId: InstanceId };

export type MachineRoom = Pick<MachineStats, 'totalMemoryMb' | 'paths'>;
