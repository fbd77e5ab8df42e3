import { join } from 'node:path';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { KlusterError, errorText } from '../../../core/errors/kluster-error.ts';
import { exporterPortOffset } from '../../../core/exporter-port.ts';
import { changeRefusal } from '../../../core/versions/mysql-versions.ts';
import type {
  DataCopies,
  EngineCommand,
  EngineExporter,
  EngineInstance,
  EngineBeat,
  EngineVersions,
  KeptSettings,
  HeartbeatSession,
  Replication,
} from '../../engine.ts';
import { copyTree } from '../../../system/file-tree.ts';
import type { TableFiles } from '../../table-files.ts';
import type { EngineUser, MysqlInstallation } from '../../installation/installation.ts';
import { requireVersion } from '../../installation/pinned-mysql.ts';
import { removeFiles } from '../../../system/plain-file.ts';
import { replaceFile } from '../../../system/replace-file.ts';
import { cleanEnvironment } from '../../../system/run-program.ts';
import type { InstanceInput } from '../../engine-kind.ts';
import { bootstrapStatements, localAccount } from '../accounts/accounts.ts';
import { contactStatement, hearsSource } from '../replication/channel.ts';
import { dropStaleDoublewrite } from '../clone-leftovers.ts';
import { MysqlCopies } from '../copies/data-copies.ts';
import { versionOfData } from '../data-version.ts';
import { mysqlDialect } from '../dialect.ts';
import { SourceContact } from '../replication/source-contact.ts';
import { mysqlFigureSources } from '../metrics/figures.ts';
import { readMysqlMetrics } from '../metrics/read-metrics.ts';
import { logIn } from '../session/log-in.ts';
import { makePlaces, mysqlLayout, type MysqlLayout, queryLogs } from '../layout.ts';
import { takeNativeAio } from '../native-aio.ts';
import { awaitsNothing, closeBeforeEnd } from '../orderly-end.ts';
import { certificateOptions, mysqlOptionFile } from '../options.ts';
import {
  forgetTracking,
  installTrackingStatements,
  trackingComponentQuery,
} from '../copies/page-tracking.ts';
import { dropForbiddenPersisted, restorePersisted } from '../variables/persisted-variables.ts';
import { profileEnvironment } from '../profile.ts';
import { markRelayLoss, secureRelayLogs } from '../replication/relay-loss.ts';
import { accountLocked, isLoginDenied, serverErrorNumber, withLocalSession } from '../session/session.ts';
import { readStanding } from '../replication/standing.ts';
import type { MysqlInstanceSpec } from '../spec.ts';
import { hideCopies } from '../hide-copies.ts';
import { tableFiles } from '../table-files.ts';
import { saveTransactions } from '../replication/save-transactions.ts';
import { mysqlTemplate, redoDirectory } from '../template.ts';
import { applyLiveOptions } from '../live-options.ts';

export interface MysqlInstanceInput extends InstanceInput<MysqlInstanceSpec> {
  /**
   * The installation for the data of this instance.
   * @throws KlusterError engine_missing
   */
  installation(): Promise<MysqlInstallation>;
  installed(): Promise<readonly MysqlInstallation[]>;
  /** The newest version at the last search. */
  version(): string;
}

/** The server ends with this code for RESTART and after a clone (MySQL manual, "RESTART Statement"). */
const restartExitCode = 16;
/** ER_TABLEACCESS_DENIED_ERROR: the account was created by an older agent and lacks this privilege. */
const readingDenied = 1142;
/** In ms; a starting server accepts connections, but sends its greeting only when it is ready. */
const greetingMs = 1_000;
/** In ms; long, because the server has just become ready, and a failure here would fail the whole job. */
const bootstrapConnectMs = 30_000;
/** In ms; for a server that has answered before. */
const heartbeatConnectMs = 400;

/** A storage node, or a node of the metadata cluster. */
export class MysqlInstance implements EngineInstance {
  readonly engine = 'mysql';
  readonly user: EngineUser;
  readonly directories: readonly string[];
  readonly datadir: string;
  readonly logFile: string;
  readonly otherLogs: readonly string[];
  readonly hostaddr: string;
  readonly ports: readonly number[];
  /** Group communication listens on all addresses, regardless of group_replication_local_address. */
  readonly wildcardPorts: readonly number[];
  readonly mark: string;
  readonly stopSignal = 'SIGTERM';
  readonly restartExitCode = restartExitCode;
  readonly copies: DataCopies;
  readonly tableFiles: TableFiles;
  readonly exporter?: EngineExporter;
  readonly #input: MysqlInstanceInput;
  readonly #layout: MysqlLayout;
  /** Fingerprint of the certificate that the server has read; null if it is unknown. */
  #certificate: string | null = null;
  #started: string | null = null;
  #hasLiveOptions = false;

  constructor(input: MysqlInstanceInput) {
    const { spec } = input;
    this.#input = input;
    this.user = input.user;
    this.#layout = mysqlLayout(input.id, spec);
    this.directories = this.#layout.directories;
    this.datadir = this.#layout.directories[0];
    this.logFile = this.#layout.errorLog;
    this.otherLogs = Object.values(queryLogs(this.#layout));
    this.hostaddr = spec.hostaddr;
    this.wildcardPorts = spec.groupName === undefined ? [] : [spec.groupReplicationPort];
    this.ports = [spec.port, ...this.wildcardPorts];
    this.mark = `--defaults-file=${this.#layout.optionFile}`;
    this.copies = new MysqlCopies({ ...input, layout: this.#layout });
    this.tableFiles = tableFiles(this.#layout.data, input.user);
    if (spec.labels['cluster'] !== undefined)
      this.exporter = this.#exporter(spec.port + exporterPortOffset.storage);
  }

  get version(): string {
    return this.#started ?? this.#input.pinned() ?? this.#input.version();
  }

  async populate(signal: AbortSignal): Promise<void> {
    const { templates, user } = this.#input;
    const template = await templates.directory(mysqlTemplate(await this.#input.installation(), user));
    const { redo, data } = this.#layout;
    await makePlaces(this.#layout, user);
    const skip = redoDirectory;
    await Promise.all([
      copyTree({ from: template, to: data, user, signal, skip }),
      copyTree({ from: join(template, skip), to: join(redo, skip), user, signal }),
    ]);
  }

  async configure(): Promise<void> {
    const { spec, user } = this.#input;
    const installation = await this.#input.installation();
    const certificate = await this.#input.certificate();
    const nativeAio = await takeNativeAio();
    const text = mysqlOptionFile({ spec, layout: this.#layout, installation, certificate, nativeAio });
    await replaceFile(this.#layout.optionFile, text, user);
    this.#certificate = certificate?.fingerprint ?? null;
    await dropForbiddenPersisted(this.#layout.data);
    await markRelayLoss(this.#layout, user);
    await dropStaleDoublewrite(this.#layout.data);
    await forgetTracking(this.#layout.data);
    await hideCopies(this.#layout.data);
    // Stale files of an ended server. If another process has its pid now, mysqld would not start.
    const { pidFile, socket } = this.#layout;
    await removeFiles([pidFile, socket, `${socket}.lock`]);
  }

  afterEnd(): Promise<void> {
    return secureRelayLogs(this.#layout, this.user);
  }

  async command(): Promise<EngineCommand> {
    const installation = await this.#input.installation();
    this.#started = installation.version;
    const { file, args } = installation.command('mysqld', [this.mark]);
    // RESTART and clone need a parent process that starts the server again.
    const supervised = { MYSQLD_PARENT_PID: String(process.pid) };
    return {
      file,
      args,
      env: { ...cleanEnvironment, ...profileEnvironment(this.#input.spec.profile), ...supervised },
    };
  }

  /** Login of the agent's own account. */
  get #login() {
    const { user } = localAccount;
    return { socket: this.#layout.socket, user, password: this.#input.localPassword, connectMs: greetingMs };
  }

  async probe(signal: AbortSignal): Promise<void> {
    try {
      await withLocalSession(this.#login, signal, (session) => session.query('DO 1'));
    } catch (error) {
      // This account does not exist before the bootstrap, but the refusal shows that the server is ready.
      if (!isLoginDenied(serverErrorNumber(error))) throw error;
    }
  }

  async mayEndInOrder(signal: AbortSignal): Promise<boolean> {
    try {
      return await withLocalSession(this.#login, signal, closeBeforeEnd);
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      return awaitsNothing(this.#layout.data);
    }
  }

  readonly useCertificate = async (signal: AbortSignal): Promise<void> => {
    const certificate = await this.#input.certificate();
    if (certificate === null || certificate.fingerprint === this.#certificate) return;
    await withLocalSession(this.#login, signal, async (session) => {
      for (const [name, value] of Object.entries(certificateOptions(certificate)))
        await session.execute(`SET GLOBAL ${name} = ?`, [value]);
      await session.query('ALTER INSTANCE RELOAD TLS');
    });
    this.#certificate = certificate.fingerprint;
  };

  readonly updateOptions = async (signal: AbortSignal): Promise<void> => {
    if (this.#hasLiveOptions) return;
    await withLocalSession(this.#login, signal, applyLiveOptions);
    this.#hasLiveOptions = true;
  };

  readonly openHeartbeat = async (signal: AbortSignal): Promise<HeartbeatSession | null> => {
    const session = await this.#openSession(signal);
    if (session === null) return null;
    const contact = new SourceContact();
    return { beat: () => beat(session, contact), close: () => session.destroy() };
  };

  readonly replication: Replication = {
    openStanding: async (signal) => {
      const session = await this.#openSession(signal);
      if (session === null) return null;
      return { read: () => readStanding(session, this.#input.spec), close: () => session.destroy() };
    },
    saveTransactions: async (request) => {
      const { id, spec, user } = this.#input;
      const installation = await this.#input.installation();
      const { binlog } = this.#layout;
      return saveTransactions({ id, logdir: spec.logdir, binlog, installation, user }, request);
    },
  };

  readonly versions: EngineVersions = {
    ofData: () => versionOfData(this.#layout.data),
    requireInstalled: async (version) => {
      requireVersion('MySQL', version, await this.#input.installed());
    },
    refusal: changeRefusal,
  };

  readonly settings: KeptSettings = {
    restore: (former) => restorePersisted(this.#layout.data, former),
  };

  #exporter(port: number): EngineExporter {
    return {
      port,
      upName: 'mysql_up',
      read: (signal, selection) =>
        withLocalSession(this.#login, signal, (session) => readMysqlMetrics(session, selection)),
      figures: { kind: 'storage', sources: mysqlFigureSources },
    };
  }

  /** Null if the server refuses the session. */
  async #openSession(signal: AbortSignal): Promise<Connection | null> {
    signal.throwIfAborted();
    const session = await logIn({
      socketPath: this.#layout.socket,
      user: localAccount.user,
      password: this.#input.localPassword,
      connectTimeout: heartbeatConnectMs,
    }).catch((error: unknown) => {
      if ((serverErrorNumber(error) ?? 0) > 0) return null;
      throw error;
    });
    // The running statement fails with the same error.
    session?.on('error', () => {
      session.destroy();
    });
    return session;
  }

  async bootstrap(signal: AbortSignal): Promise<void> {
    const { accounts, localPassword } = this.#input;
    const { socket } = this.#layout;
    const root = { socket, user: 'root', password: '', connectMs: bootstrapConnectMs };
    const installation = await this.#input.installation();
    const dialect = mysqlDialect(installation.version);
    try {
      await withLocalSession(root, signal, async (session) => {
        const [installed] = await session.query<RowDataPacket[]>(trackingComponentQuery);
        const components = installed.length > 0 ? [] : installTrackingStatements(installation);
        for (const statement of bootstrapStatements({ accounts, localPassword, dialect, components }))
          await session.query(statement);
      });
    } catch (error) {
      if (serverErrorNumber(error) === accountLocked) return;
      // The statement contains a password, so it is not part of the message.
      throw new KlusterError(
        'instance_start_failed',
        `Accounts of ${this.#input.id} could not be created: ${errorText(error)}`,
      );
    }
  }

  diagnose(log: string): 'port_busy' | null {
    return /Bind on TCP\/IP port: Address already in use|Do you already have another mysqld server running on port/.test(
      log,
    )
      ? 'port_busy'
      : null;
  }
}

async function beat(session: Connection, contact: SourceContact): Promise<EngineBeat> {
  try {
    const [rows] = await session.query<RowDataPacket[]>(contactStatement);
    return { hearsSource: hearsSource(rows, contact) };
  } catch (error) {
    if (serverErrorNumber(error) !== readingDenied) throw error;
    return { hearsSource: null };
  }
}
