import { existsSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { Client, ClientConfig } from 'pg';
import type { DefinitionSnapshot, SnapshotTrial } from '../../core/definition-snapshot.ts';
import { unlessMissing } from '../../core/errors/has-code.ts';
import { KlusterError, errorText } from '../../core/errors/kluster-error.ts';
import { exporterPortOffset } from '../../core/exporter-port.ts';
import { pause } from '../../core/timing.ts';
import type { EngineCommand, EngineExporter, EngineInstance, KeptSettings } from '../engine.ts';
import { copyTree, makeOwnDirectory, removeTree } from '../../system/file-tree.ts';
import type { InstanceInput } from '../engine-kind.ts';
import type { EngineUser, PostgresInstallation } from '../installation/installation.ts';
import type { CertificateFiles } from '../machine-certificate.ts';
import { hasStatementsLibrary, requireExtension } from '../installation/postgres-extension.ts';
import { speaksTls } from '../installation/postgres-installation.ts';
import { findByDirectory, identityOf, sendSignal } from '../../system/process-identity.ts';
import { withAgentSession } from './agent-session.ts';
import { HealthProbe } from './health-probe.ts';
import { sessionOptions } from './session-settings.ts';
import { restoreAltered } from './altered-settings.ts';
import { readPlainFile, removeFiles } from '../../system/plain-file.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { cleanEnvironment, runProgram } from '../../system/run-program.ts';
import { localRole, postgresConfiguration, postgresHostAccess, postgresIdentities } from './configuration.ts';
import { postgresFigureSources } from './metrics/figures.ts';
import { readPostgresMetrics } from './metrics/read-metrics.ts';
import { postgresLayout, type PostgresLayout } from './layout.ts';
import { quoteIdentifier, quoteText } from './quote.ts';
import { takeSnapshot } from './snapshots/take-snapshot.ts';
import { trySnapshot } from './snapshots/try-snapshot.ts';
import type { PostgresInstanceSpec } from './spec.ts';
import { postgresTemplate } from './template.ts';

export interface PostgresInstanceInput extends InstanceInput<PostgresInstanceSpec> {
  /**
   * The PostgreSQL for new data directories.
   * @throws KlusterError engine_missing
   */
  forNewData(): Promise<PostgresInstallation>;
  /**
   * The PostgreSQL for a data directory of this major version.
   * @throws KlusterError engine_missing
   */
  ofMajor(major: number): Promise<PostgresInstallation>;
  /** Version of the newest installation at the last check. */
  version(): string;
}

const connectMs = 1_000;
/** In ms; long, because the server has just become ready, and a failure here would fail the whole job. */
const bootstrapConnectMs = 30_000;
const orphanPollMs = 20;
const orphanWaitMs = 5_000;
const checkMs = 10_000;

/** A compute node. */
export class PostgresInstance implements EngineInstance {
  readonly engine = 'postgres';
  readonly user: EngineUser;
  readonly directories: readonly string[];
  readonly datadir: string;
  readonly logFile: string;
  readonly hostaddr: string;
  readonly ports: readonly number[];
  readonly wildcardPorts: readonly number[] = [];
  readonly mark: string;
  /** Fast shutdown (PostgreSQL manual, 19.5): disconnects the sessions, then flushes everything. */
  readonly stopSignal = 'SIGINT';
  readonly settings: KeptSettings = {
    restore: (former) => restoreAltered(this.#layout.data, former),
  };
  readonly exporter?: EngineExporter;
  readonly #input: PostgresInstanceInput;
  readonly #layout: PostgresLayout;
  readonly #health: HealthProbe;
  /** The installation that has created or started this instance; null before this agent has done either. */
  #used: PostgresInstallation | null = null;
  /** Fingerprint of the certificate that the server has read; null if it is unknown. */
  #certificate: string | null = null;
  /** Settles when the last trial of a snapshot has ended and is removed. Undefined: a killed agent may have left one. */
  #trials: Promise<unknown> | undefined;

  constructor(input: PostgresInstanceInput) {
    this.#input = input;
    this.user = input.user;
    this.#layout = postgresLayout(input.id, input.spec);
    this.directories = this.#layout.directories;
    this.datadir = this.#layout.directories[0];
    this.logFile = this.#layout.log;
    this.hostaddr = input.spec.hostaddr;
    this.ports = [input.spec.port];
    this.mark = `--config-file=${this.#layout.configuration}`;
    this.#health = new HealthProbe(this.#server);
    if (input.spec.labels['cluster'] !== undefined) {
      this.exporter = {
        port: input.spec.port + exporterPortOffset.computer,
        upName: 'pg_up',
        read: (signal, selection) =>
          this.#withSession({ signal, connectMs }, (session) => readPostgresMetrics(session, selection)),
        figures: { kind: 'compute', sources: postgresFigureSources },
      };
    }
  }

  get version(): string {
    return this.#used?.version ?? this.#input.pinned() ?? this.#input.version();
  }

  async populate(signal: AbortSignal): Promise<void> {
    this.#used = await this.#input.forNewData();
    const { data, sockets } = this.#layout;
    if (!this.directories.includes(sockets)) await makeOwnDirectory(sockets, this.user);
    await this.#copyTemplate(this.#used, data, signal);
  }

  async #copyTemplate(installation: PostgresInstallation, to: string, signal: AbortSignal): Promise<void> {
    const { templates, user } = this.#input;
    const extensionBuild = await requireExtension(installation);
    const template = await templates.directory(postgresTemplate({ installation, extensionBuild, user }));
    await copyTree({ from: template, to, user, signal });
  }

  async configure(): Promise<void> {
    const certificate = await this.#findCertificate();
    await this.#writeFiles(certificate);
    this.#certificate = certificate?.fingerprint ?? null;
    await this.#clearAfterCrash();
  }

  async #writeFiles(certificate: CertificateFiles | null): Promise<void> {
    const { spec, user } = this.#input;
    const hasStatements = await hasStatementsLibrary(await this.#installation());
    const files: readonly (readonly [string, string])[] = [
      [this.#layout.configuration, postgresConfiguration(spec, this.#layout, { certificate, hasStatements })],
      [this.#layout.hostAccess, postgresHostAccess()],
      [this.#layout.identities, postgresIdentities({ agent: userInfo().username, engine: user.name })],
    ];
    for (const [path, text] of files) await replaceFile(path, text, user);
  }

  /** Null for a PostgreSQL without TLS, too. */
  async #findCertificate(): Promise<CertificateFiles | null> {
    const certificate = await this.#input.certificate();
    return certificate !== null && (await speaksTls(await this.#installation())) ? certificate : null;
  }

  readonly useCertificate = async (signal: AbortSignal): Promise<void> => {
    const certificate = await this.#findCertificate();
    if (certificate === null || certificate.fingerprint === this.#certificate) return;
    // All files, because an earlier version may have written them.
    await this.#writeFiles(certificate);
    await this.#withSession({ signal, connectMs }, (session) => session.query('SELECT pg_reload_conf()'));
    this.#certificate = certificate.fingerprint;
  };

  /**
   * Deletes the lock files of a killed server. Its pid may be a zombie or belong to another process now; the
   * next server would then refuse to start. Backend processes may still run for a moment, so the files are
   * deleted only when no process uses the data directory any more.
   */
  async #clearAfterCrash(): Promise<void> {
    const { data, sockets } = this.#layout;
    await this.#endProcessesIn(await realpath(data));
    const socket = join(sockets, `.s.PGSQL.${String(this.#input.spec.port)}`);
    await removeFiles([join(data, 'postmaster.pid'), socket, `${socket}.lock`]);
  }

  /**
   * A child does not notice the end of the postmaster while it computes, and waits for ever for a lock of a killed
   * process. It keeps its sessions in the shards meanwhile. A shutdown leaves neither children nor the lock file.
   */
  async endOrphans(): Promise<void> {
    const { data } = this.#layout;
    const lock = join(data, 'postmaster.pid');
    if (!existsSync(lock)) return;
    // Negative for a server in single-user mode.
    const pid = Math.abs(Number.parseInt((await readPlainFile(lock)) ?? '', 10));
    if (pid > 0 && identityOf(pid) === null) await this.#endProcessesIn(await realpath(data));
  }

  readonly beforeRemoval = async (): Promise<void> => {
    await Promise.allSettled([this.#removeTrial()]);
    await this.#freeSharedMemory(this.#layout.data, () => this.#installation());
  };

  /** PostgreSQL frees the shared memory of a killed server at its next start. `--check` goes just that far, without recovery. */
  async #freeSharedMemory(data: string, find: () => Promise<PostgresInstallation>): Promise<void> {
    if (!existsSync(join(data, 'postmaster.pid'))) return;
    try {
      const installation = await find();
      await runProgram('postgres --check', {
        ...installation.command('postgres', ['--check', '-D', data, '-c', 'shared_buffers=1MB']),
        user: this.user,
        cwd: data,
        signal: AbortSignal.timeout(checkMs),
        deadlineMs: checkMs,
      });
    } catch {
      // Damaged data or a missing PostgreSQL must not prevent the removal.
    }
  }

  async #endProcessesIn(directory: string): Promise<void> {
    const remaining = () => findByDirectory(directory, this.#input.user.uid);
    for (const orphan of remaining()) sendSignal(orphan, 'SIGKILL');
    for (let waited = 0; remaining().length > 0; waited += orphanPollMs) {
      if (waited >= orphanWaitMs) {
        throw new KlusterError(
          'instance_start_failed',
          `Processes of an earlier run do not end in ${directory}`,
        );
      }
      await pause(orphanPollMs);
    }
  }

  async command(): Promise<EngineCommand> {
    const installation = await this.#installation();
    this.#used = installation;
    const { file, args } = installation.command('postgres', [this.mark]);
    return { file, args, env: cleanEnvironment };
  }

  /** The installation for the version of the data. */
  async #installation(): Promise<PostgresInstallation> {
    const { data } = this.#layout;
    const made = await readPlainFile(join(data, 'PG_VERSION'));
    if (made === null) {
      throw new KlusterError(
        'instance_start_failed',
        `${data} has no file PG_VERSION: it is not a data directory`,
      );
    }
    return this.#input.ofMajor(Number.parseInt(made, 10));
  }

  readonly snapshotDefinitions = async (
    application: string,
    signal: AbortSignal,
  ): Promise<DefinitionSnapshot> => {
    const login = { host: this.#layout.sockets, port: this.#input.spec.port, user: localRole };
    try {
      return await takeSnapshot({ installation: await this.#installation(), login, application, signal });
    } catch (error) {
      throw new KlusterError(
        'definitions_not_applied',
        `the definitions of ${this.#input.id} cannot be read: ${errorText(error)}`,
        { cause: error },
      );
    }
  };

  readonly trySnapshot = (trial: SnapshotTrial, signal: AbortSignal): Promise<string | null> => {
    const result = this.#try(this.#trials, trial, signal);
    this.#trials = Promise.allSettled([result]);
    return result;
  };

  async #try(
    former: Promise<unknown> | undefined,
    trial: SnapshotTrial,
    signal: AbortSignal,
  ): Promise<string | null> {
    await former;
    await this.#removeTrial();
    const installation = await this.#input.forNewData();
    const directory = this.#layout.trial;
    const superusers = this.#input.accounts.map(({ user }) => user);
    const authority = (await this.#findCertificate())?.authority;
    try {
      await this.#copyTemplate(installation, directory, signal);
      return await trySnapshot(
        { installation, directory, user: this.user, superusers, authority, signal },
        trial,
      );
    } finally {
      await this.#removeTrial();
    }
  }

  async #removeTrial(): Promise<void> {
    const directory = await unlessMissing(realpath(this.#layout.trial));
    if (typeof directory !== 'string') return;
    await this.#endProcessesIn(directory);
    await this.#freeSharedMemory(directory, () => this.#input.forNewData());
    await removeTree(this.#layout.trial);
  }

  async probe(signal: AbortSignal): Promise<void> {
    // If this fails, the next trial reports it.
    this.#trials ??= Promise.allSettled([this.#removeTrial()]);
    await this.#withSession({ signal, connectMs }, (session) => session.query('SELECT 1'));
  }

  readonly serves = (): Promise<boolean> => this.#health.serves();

  async bootstrap(signal: AbortSignal): Promise<void> {
    try {
      await this.#withSession({ signal, connectMs: bootstrapConnectMs }, async (session) => {
        for (const { user, password } of this.#input.accounts) {
          const found = await session.query('SELECT FROM pg_roles WHERE rolname = $1', [user]);
          const verb = found.rowCount === 0 ? 'CREATE' : 'ALTER';
          const role = quoteIdentifier(user);
          await session.query(`${verb} ROLE ${role} LOGIN SUPERUSER PASSWORD ${quoteText(password)}`);
        }
      });
    } catch (error) {
      // The statement contains a password, so it is not part of the message.
      throw new KlusterError(
        'instance_start_failed',
        `Accounts of ${this.#input.id} could not be created: ${errorText(error)}`,
      );
    }
  }

  diagnose(log: string): 'port_busy' | null {
    return /could not bind .*: Address already in use/.test(log) ? 'port_busy' : null;
  }

  #withSession<Result>(
    {
      signal,
      connectMs: connectionTimeoutMillis,
    }: { readonly signal: AbortSignal; readonly connectMs: number },
    work: (session: Client) => Promise<Result>,
  ): Promise<Result> {
    return withAgentSession({ ...this.#server, connectionTimeoutMillis }, signal, work);
  }

  get #server(): ClientConfig {
    const { port } = this.#input.spec;
    return {
      host: this.#layout.sockets,
      port,
      user: localRole,
      database: 'postgres',
      // A function of an application must not take the place of a built-in one.
      options: `${sessionOptions} -c search_path=pg_catalog,pg_temp`,
    };
  }
}
