import { hasCode } from '../../core/errors/has-code.ts';
import { exporterPortOffset } from '../../core/exporter-port.ts';
import { instanceId, type InstanceId } from '../../core/ids.ts';
import { sleep, within } from '../../core/timing.ts';
import { generatePassword } from '../../core/trust/seal.ts';
import type { EngineCommand, EngineExporter, EngineInstance, HeartbeatSession } from '../engine.ts';
import type { EngineInstallation } from '../installation/engine-installation.ts';
import type { InstanceInput } from '../engine-kind.ts';
import type { EngineUser } from '../../system/engine-user.ts';
import type { CertificateFiles } from '../machine-certificate.ts';
import { withAgentSession } from '../postgres/agent-session.ts';
import { postgresLayout } from '../postgres/layout.ts';
import { readPlainFile } from '../../system/plain-file.ts';
import { findByArgument, isAlive, sendSignal } from '../../system/process-identity.ts';
import { replaceFile } from '../../system/replace-file.ts';
import { cleanEnvironment } from '../../system/run-program.ts';
import type { SqlRow } from '../sql.ts';
import { consoleLogin, pgbouncerConfiguration, pgbouncerUsers } from './configuration.ts';
import { pgbouncerLayout, type PgbouncerInstanceSpec, type PgbouncerLayout } from './spec.ts';
import { readPgbouncerMetrics } from './metrics.ts';

type PgbouncerInstanceInput = InstanceInput<PgbouncerInstanceSpec> & {
  /** @throws KlusterError engine_missing */
  installation(): Promise<EngineInstallation>;
  version(): string;
};

const connectMs = 1000;
/** In ms; PgBouncer disconnects clients that wait for longer (query_wait_timeout). */
const longestHoldMs = 110_000;
/** In ms; PAUSE takes effect at once, but answers only when all transactions have ended. */
const pauseAnswerMs = 200;

/** In ms; time for open transactions before the pooler ends. Those of a compute node that drains get as much. */
const lastTransactionsMs = 33_000;
const pollMs = 20;

type Ask = (command: string) => Promise<readonly SqlRow[]>;

const isPaused = async (ask: Ask): Promise<boolean> =>
  (await ask('SHOW STATE')).some((row) => row['key'] === 'paused' && row['value'] === 'yes');

/** A pooler: PgBouncer in front of the compute node beside it. It keeps no data. */
export class PgbouncerInstance implements EngineInstance {
  readonly engine = 'pgbouncer';
  readonly user: EngineUser;
  readonly directories: readonly string[];
  readonly datadir: string;
  readonly logFile: string;
  readonly hostaddr: string;
  readonly ports: readonly number[];
  readonly wildcardPorts: readonly number[] = [];
  readonly mark: string;
  /** Ends all connections, as PostgreSQL's fast shutdown does. */
  readonly stopSignal = 'SIGQUIT';
  readonly lastTransactionsMs = lastTransactionsMs;
  readonly keepsNoData = true;
  readonly passesTo: InstanceId;
  readonly exporter: EngineExporter;
  readonly #input: PgbouncerInstanceInput;
  readonly #layout: PgbouncerLayout;
  /** Fingerprint of the certificate that the process has read; null if it is unknown. */
  #certificate: string | null = null;
  /** Ends a hold whose manager does not. */
  #holdTimer: NodeJS.Timeout | undefined;

  constructor(input: PgbouncerInstanceInput) {
    const { id, spec, user } = input;
    this.#input = input;
    this.#layout = pgbouncerLayout(id, spec.datadir);
    this.user = user;
    this.datadir = this.#layout.directory;
    this.directories = [this.datadir];
    this.logFile = this.#layout.log;
    this.hostaddr = spec.hostaddr;
    this.ports = [spec.port];
    this.mark = this.#layout.configuration;
    this.passesTo = instanceId(spec.server.instanceId);
    this.exporter = {
      port: spec.port + exporterPortOffset.computer,
      upName: 'pgbouncer_up',
      read: (signal) => this.#console(signal, readPgbouncerMetrics),
    };
  }

  get version(): string {
    return this.#input.version();
  }

  /** Everything is written before each start. */
  async populate(): Promise<void> {
    await this.#input.installation();
  }

  async configure(): Promise<void> {
    const certificate = await this.#input.certificate();
    await this.#writeConfiguration(certificate);
    // Last, because `probe` writes everything again while this file is missing or old.
    await replaceFile(this.#layout.users, pgbouncerUsers(generatePassword()), this.user);
    this.#certificate = certificate?.fingerprint ?? null;
  }

  async #writeConfiguration(certificate: CertificateFiles | null): Promise<void> {
    const { spec, user } = this.#input;
    const { sockets } = postgresLayout(this.passesTo, spec);
    const text = pgbouncerConfiguration({ spec, layout: this.#layout, sockets, certificate });
    await replaceFile(this.#layout.configuration, text, user);
  }

  readonly useCertificate = async (signal: AbortSignal): Promise<void> => {
    const certificate = await this.#input.certificate();
    if (certificate !== null && certificate.fingerprint !== this.#certificate) await this.#reload(signal);
  };

  readonly useSize = (signal: AbortSignal): Promise<void> => this.#reload(signal);

  async #reload(signal: AbortSignal): Promise<void> {
    const certificate = await this.#input.certificate();
    await this.#writeConfiguration(certificate);
    await this.#console(signal, (ask) => ask('RELOAD'));
    this.#certificate = certificate?.fingerprint ?? null;
  }

  readonly holdClients = async (isHeld: boolean, signal: AbortSignal): Promise<void> => {
    if (isHeld) this.#resumeLater(longestHoldMs);
    await this.#console(signal, async (ask) => {
      if (isHeld === (await isPaused(ask))) return;
      await (isHeld ? within(pauseAnswerMs, ask('PAUSE')) : ask('RESUME'));
    });
    if (!isHeld) clearTimeout(this.#holdTimer);
  };

  readonly reconnect = async (signal: AbortSignal): Promise<void> => {
    await this.#console(signal, (ask) => ask('RECONNECT'));
  };

  #resumeLater(delayMs: number): void {
    clearTimeout(this.#holdTimer);
    const resume = (): void => {
      this.holdClients(false, AbortSignal.timeout(5 * connectMs)).catch(() => {
        // A process that starts later is not paused.
        if (findByArgument(this.mark, this.user.uid).length > 0) this.#resumeLater(connectMs);
      });
    };
    this.#holdTimer = setTimeout(resume, delayMs).unref();
  }

  /** After SIGINT it closes its port, refuses each next transaction with an error, and ends with the last open one. */
  async mayEndInOrder(signal: AbortSignal): Promise<boolean> {
    const processes = findByArgument(this.mark, this.user.uid);
    for (const process of processes) sendSignal(process, 'SIGINT');
    const deadline = performance.now() + lastTransactionsMs;
    while (processes.some(isAlive) && performance.now() < deadline) await sleep(pollMs, signal);
    return true;
  }

  async command(): Promise<EngineCommand> {
    const { file, args } = (await this.#input.installation()).command('pgbouncer', [this.mark]);
    return { file, args, env: cleanEnvironment };
  }

  /** Does not need the compute node, which may start later. */
  async probe(signal: AbortSignal): Promise<void> {
    if ((await this.#login()) === undefined) await this.configure();
    try {
      // An agent that has ended may have held the clients.
      await this.holdClients(false, signal);
    } catch (error) {
      // An earlier version has started it, with other files. The next probe succeeds.
      if (!hasCode(error, 'ECONNREFUSED')) this.#readFilesAgain();
      throw error;
    }
  }

  /** A new session each time, which costs little and is not logged. */
  readonly openHeartbeat = (): Promise<HeartbeatSession> => {
    const closed = new AbortController();
    const beat = async (): Promise<{ readonly hearsSource: null }> => {
      try {
        await this.#console(closed.signal, (ask) => ask('SHOW VERSION'));
      } catch (error) {
        // A refusal, as when all its connections are in use, is an answer too.
        if (!(error instanceof Error && 'severity' in error)) throw error;
      }
      return { hearsSource: null };
    };
    return Promise.resolve({ beat, close: () => closed.abort(new Error('the heartbeat has ended')) });
  };

  #readFilesAgain(): void {
    for (const process of findByArgument(this.mark, this.user.uid)) sendSignal(process, 'SIGHUP');
  }

  diagnose(log: string): 'port_busy' | null {
    return /Address already in use/i.test(log) ? 'port_busy' : null;
  }

  async #login(): Promise<ReturnType<typeof consoleLogin>> {
    return consoleLogin(await readPlainFile(this.#layout.users));
  }

  /** Its admin console looks like a database, but knows only its own commands. */
  async #console<Result>(signal: AbortSignal, work: (ask: Ask) => Promise<Result>): Promise<Result> {
    const { spec } = this.#input;
    const login = await this.#login();
    if (login === undefined) throw new Error(`${this.#layout.users} has no password for the admin console`);
    const server = {
      host: spec.hostaddr,
      port: spec.port,
      ...login,
      database: 'pgbouncer',
      connectionTimeoutMillis: connectMs,
    };
    return withAgentSession(server, signal, (session) =>
      work(async (command) => (await session.query<SqlRow>(command)).rows),
    );
  }
}
