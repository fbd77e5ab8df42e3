import type {
  DiskUse,
  FormerSetting,
  InstanceStanding,
  SavedTransactions,
  SaveTransactionsRequest,
} from '../core/agent-protocol.ts';
import type { DefinitionSnapshot, SnapshotTrial } from '../core/definition-snapshot.ts';
import type { ErrorName } from '../core/errors/catalogue.ts';
import type { MysqlFigure, PostgresFigure } from '../core/figures.ts';
import type { InstanceId } from '../core/ids.ts';
import type { Metric } from '../core/metrics.ts';
import type { MetricSelection } from './collectors.ts';
import type { EngineUser } from '../system/engine-user.ts';
import type { FigureSources } from './figure-meter.ts';
import type { TableFiles } from './table-files.ts';
import type { SqlSession } from './sql.ts';
import type { LogSource } from './log-source.ts';
import type { UnchangedBlocks } from './unchanged-blocks.ts';

/** Starts an engine without a shell. The process gets exactly this environment. */
export interface EngineCommand {
  readonly file: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** The answer of an engine to a heartbeat check. */
export interface EngineBeat {
  /**
   * Whether the server has contact with its replication source; null if it has no source or the state is
   * unknown.
   */
  readonly hearsSource: boolean | null;
}

/** An open session for repeated checks of whether an engine answers. */
export interface HeartbeatSession {
  /** Returns when the engine has executed a statement. */
  beat(): Promise<EngineBeat>;
  close(): void;
}

/** The replication state of a storage node at one moment. */
export interface StandingSample {
  readonly role: Omit<InstanceStanding, 'stalled' | 'lingering'>;
  /** Number of sessions whose commit waits for acknowledgements. */
  readonly commitsWaiting: number;
  /** GTID set in the notation of the server. */
  readonly executed: string;
  /** Names of the prepared branches (XA). */
  readonly prepared: readonly string[];
}

/** An open session for repeated readings of this state. */
export interface StandingSession {
  read(): Promise<StandingSample>;
  close(): void;
}

/** A complete copy of the data of a server. */
export interface DataCopy {
  /** Unique for each copy. */
  readonly id: string;
  /** Directory of the files, which no longer change. */
  readonly directory: string;
  /** Version of the engine. */
  readonly version: string;
  /** ISO 8601; transactions committed later are not in the copy. */
  readonly takenAt: string;
  /** GTID set of the transactions in the copy. */
  readonly gtids: string;
}

/** A copy whose files may still change. */
export interface UntestedCopy {
  readonly directory: string;
  /** Undefined if no part is known to be unchanged. */
  readonly unchanged?: UnchangedBlocks | undefined;
  /** Starts a server on the copy once, which recovers it and may write to any file. */
  test(): Promise<DataCopy>;
}

/** An engine that runs on the files of a copy and that only the caller can use. */
export interface OpenedCopy {
  readonly session: SqlSession;
  /** `fill` writes files into a directory that the engine can read until `work` ends. */
  withFiles<Files, T>(
    fill: (directory: string) => Promise<Files>,
    work: (directory: string, files: Files) => Promise<T>,
  ): Promise<T>;
}

/** A copy that is only opened to look into it. */
export interface CopyTrial<T> {
  /** May refuse the trial. The copy of an interrupted one is deleted by then, and nothing is written yet. */
  readonly begins: () => Promise<void>;
  /** Writes the files into the directory. */
  readonly fill: (directory: string) => Promise<void>;
  /**
   * A test of a backup checks all files before the engine opens them, and has time. A restore does not wait for it: both can
   * run beside the same data.
   */
  readonly purpose: 'test' | 'restore';
  /** Of the engine that wrote the files. */
  readonly version: string;
  /** Whether the copy comes from the shard of this instance, whose version can then also apply its later logs. */
  readonly isOwn: boolean;
  readonly work: (engine: OpenedCopy) => Promise<T>;
}

/** A file of an engine's data. */
export interface DataFile {
  /** Its path in a copy, with `/`. */
  readonly path: string;
  /** Its path on this machine. */
  readonly file: string;
  readonly bytes: number;
}

/** What happens to a copy while it is made. */
export interface CopyWatch {
  /** True if the copy may be slow while applications write. */
  readonly canWait: boolean;
  /** Called with the size of the data before a new copy. Its error prevents the copy. */
  readonly begins: (bytes: number) => Promise<void>;
  /** Receives copied and expected bytes. */
  readonly report: (done: number, total: number) => void;
}

export interface Receiving {
  /** PEM: the CAs of the server that sends the data. */
  readonly authority: string;
  /** Lets the engine that serves create `directory` with the data. It can read `authorityFile`. */
  readonly fill: (paths: { readonly directory: string; readonly authorityFile: string }) => Promise<void>;
  /** Works on the data, with no other clients. */
  readonly open: (session: SqlSession) => Promise<void>;
}

/** Data of another cluster. The engine serves its own data until `adopt`. */
export interface ReceivedCopy {
  /** A directory on the disk that gets the data. */
  readonly place: string;
  /** The accounts of this instance replace those of the other cluster's services. Call `remove` before, and after an error. */
  receive(receiving: Receiving, signal: AbortSignal): Promise<void>;
  /**
   * Makes them the data of the instance.
   * @param refill deletes the data of the instance, calls `fill`, and starts the engine
   * @throws KlusterError standby_copy_lost
   */
  adopt(refill: (fill: (signal: AbortSignal) => Promise<void>) => Promise<unknown>): Promise<void>;
  remove(): Promise<void>;
}

/** Creates and uses copies of all data of an engine, for backups. */
export interface DataCopies {
  readonly received: ReceivedCopy;
  /** Every change since the first copy. Together with a copy they restore any later moment. */
  readonly logs: LogSource;
  /** What a replica has received from its source, and may not have executed yet. */
  readonly relayLogs: LogSource;
  /** Copies the data while the engine runs. A repeated call with the same key returns the copy, if it was tested. */
  take(key: string, watch: CopyWatch, signal: AbortSignal): Promise<UntestedCopy>;
  /** Deletes the copy, also an incomplete one. */
  remove(): Promise<void>;
  /** Stops tracking changes if the last copy is too old to be compared with the next one. The engine must run. */
  forgetExpired(signal: AbortSignal): Promise<void>;
  /** A session on the engine that serves. */
  ask<T>(work: (session: SqlSession) => Promise<T>, signal: AbortSignal): Promise<T>;
  /** The data themselves, in the layout of a copy. The engine must not run. It need not be able to start. */
  files(): Promise<readonly DataFile[]>;
  /** Measures the files without the engine, so that none of its locks can block it. */
  diskUse(): Promise<DiskUse>;
  /**
   * Creates the data of an instance from a copy, instead of `populate` and the first start. `fill` writes the
   * files of the copy into the given directory. Then `open` can work on the engine, which has only the
   * accounts of this instance and no other clients.
   */
  install(
    fill: (directory: string) => Promise<void>,
    open: (engine: OpenedCopy) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Runs an engine on a copy beside the data, without changing the data, and deletes everything afterwards.
   * @throws KlusterError backup_damaged when the check finds damaged files, engine_missing when no version opens them
   */
  tryOut<T>(trial: CopyTrial<T>, signal: AbortSignal): Promise<T>;
}

/** For engines whose servers form shards. */
export interface Replication {
  /** Null if the server refuses the session. */
  openStanding(signal: AbortSignal): Promise<StandingSession | null>;
  /** Saves transactions from the logs on disk that are not in the known set. The server need not run. */
  saveTransactions(request: SaveTransactionsRequest): Promise<SavedTransactions>;
}

/** The figures that the agent records, calculated from metrics. */
export type RecordedFigures =
  | { readonly kind: 'storage'; readonly sources: FigureSources<MysqlFigure> }
  | { readonly kind: 'compute'; readonly sources: FigureSources<PostgresFigure> };

/** Metrics of an engine, with the names of its usual Prometheus exporter. */
export interface EngineExporter {
  /** Port for the metrics; one of the ports reserved for the instance. */
  readonly port: number;
  /** Name of the metric that is 1 while the engine answers. */
  readonly upName: string;
  /** Runs all queries in sequence over one session. The engine itself limits the time of each. */
  read(signal: AbortSignal, selection: MetricSelection): Promise<readonly Metric[]>;
  /** Missing if the agent records none. */
  readonly figures?: RecordedFigures;
}

/** Settings that a server applies at its next start. */
export interface KeptSettings {
  /**
   * Sets a variable or setting back to its former value while the server is down, e.g. because it cannot
   * start with the new value.
   */
  restore(former: FormerSetting): Promise<void>;
}

/** For engines of which a machine can have several versions, and whose instances can change from one to another. */
export interface EngineVersions {
  /** The version that has last opened the data; null if it is unknown, or if there are no data. */
  ofData(): Promise<string | null>;
  /** @throws KlusterError engine_missing */
  requireInstalled(version: string): Promise<void>;
  /** Why a server cannot open data of another version; null if it can. */
  refusal(data: string, server: string): string | null;
}

/** Optional features of an engine. Nobody uses a feature that is missing here. */
export interface EngineCapabilities {
  /**
   * Opens a session for heartbeat checks; the disks are then checked too. Without it, only the process is
   * checked. Null if the server refuses the session, for example because all connections are used, which also
   * shows that it runs.
   */
  readonly openHeartbeat?: (signal: AbortSignal) => Promise<HeartbeatSession | null>;
  /** For a server without data: its heartbeat is slow and patient, and its disks are not checked. */
  readonly keepsNoData?: true;
  readonly replication?: Replication;
  readonly settings?: KeptSettings;
  readonly versions?: EngineVersions;
  /** Missing if the engine has no data for a backup. */
  readonly copies?: DataCopies;
  /** Missing if tables cannot be copied as files. */
  readonly tableFiles?: TableFiles;
  /**
   * Lets the running server prove its identity with the present certificate of the machine. Has no effect if it uses
   * this certificate already.
   */
  readonly useCertificate?: (signal: AbortSignal) => Promise<void>;
  /** Gives a running server that an earlier version has started the new options that need no restart. Can be repeated. */
  readonly updateOptions?: (signal: AbortSignal) => Promise<void>;
  /**
   * For a server that passes clients on. True: their next transactions wait, and they stay connected. This ends by itself
   * after some time, and when another agent takes over.
   */
  readonly holdClients?: (isHeld: boolean, signal: AbortSignal) => Promise<void>;
  /** For a server that passes clients on: replaces its connections to the server behind it. No client is disconnected. */
  readonly reconnect?: (signal: AbortSignal) => Promise<void>;
  /** Lets the running server use the size of its specification. Missing if the manager does this, or a restart. */
  readonly useSize?: (signal: AbortSignal) => Promise<void>;
  /** For a compute node. `application`: the manager's role for applications. */
  readonly snapshotDefinitions?: (application: string, signal: AbortSignal) => Promise<DefinitionSnapshot>;
  /** Loads a snapshot into an empty server beside the compute node. Returns why it does not load, or null. */
  readonly trySnapshot?: (trial: SnapshotTrial, signal: AbortSignal) => Promise<string | null>;
  /** For a compute node: whether it would serve an application now. Answers within a second, and never fails. */
  readonly serves?: () => Promise<boolean>;
  /** For a server that passes clients on: the compute node on this machine that gets them. */
  readonly passesTo?: InstanceId;
  /** Missing if the engine has no metrics. */
  readonly exporter?: EngineExporter;
}

/**
 * One instance of an engine, as the supervisor uses it. Everything specific to an engine is behind this
 * interface. It has no state, and every method can be repeated.
 */
export interface EngineInstance extends EngineCapabilities {
  readonly engine: string;
  /** The processes run as this user, who owns the files. */
  readonly user: EngineUser;
  /** The version of the last `command`. Before it, `unknown` if the machine has no usable installation. */
  readonly version: string;
  /** The directories that this instance owns: created and removed together with it. None contains another. */
  readonly directories: readonly string[];
  /** The first of `directories`. */
  readonly datadir: string;
  readonly logFile: string;
  /** The agent limits their size too, if they exist. */
  readonly otherLogs?: readonly string[];
  readonly hostaddr: string;
  /** All TCP ports that the process opens on `hostaddr`. */
  readonly ports: readonly number[];
  /** The ports that it opens on all addresses of the machine. */
  readonly wildcardPorts: readonly number[];
  /** An argument in the command line that only the process of this instance has. */
  readonly mark: string;
  /** The signal for an orderly shutdown. */
  readonly stopSignal: NodeJS.Signals;
  /**
   * Called before `stopSignal`, so that running commits can end. Returns false if an orderly shutdown could
   * confirm a commit that is not safe yet: the process must then be killed. If missing, an orderly shutdown
   * is always safe.
   */
  mayEndInOrder?(signal: AbortSignal): Promise<boolean>;
  /** In ms; how long `mayEndInOrder` lets clients end their transactions. */
  readonly lastTransactionsMs?: number;
  /** Exit code with which the process asks for an immediate restart. */
  readonly restartExitCode?: number;
  /**
   * Fills the empty directories, so that the process can start.
   * @throws KlusterError engine_missing
   */
  populate(signal: AbortSignal): Promise<void>;
  /**
   * Called before every start, while no process runs: writes the configuration and removes leftovers of a
   * crash.
   */
  configure(): Promise<void>;
  /** Called when the agent has seen the process end, before the next start. Not called if the data will be deleted. */
  afterEnd?(): Promise<void>;
  /**
   * Kills the children that have outlived a killed process. Does nothing while a server runs there, or after a shutdown.
   * @throws KlusterError instance_start_failed if they do not end
   */
  endOrphans?(): Promise<void>;
  /** Before the data are deleted: frees what a killed process has left outside of its directories. Never fails. */
  beforeRemoval?(): Promise<void>;
  /** @throws KlusterError engine_missing */
  command(): Promise<EngineCommand>;
  /** Returns when the engine accepts clients; throws before. Waits about a second at most. */
  probe(signal: AbortSignal): Promise<void>;
  /** Creates the accounts. Called at the first start, after `probe` has succeeded. */
  bootstrap?(signal: AbortSignal): Promise<void>;
  /** Finds a known cause in the last lines of the log after a failed start; null if there is none. */
  diagnose(log: string): ErrorName | null;
}
