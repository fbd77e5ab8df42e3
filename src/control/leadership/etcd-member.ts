import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import { doubledDelayMs, pause, until } from '../../base/core/timing.ts';
import { urlHost } from '../../base/core/url-host.ts';
import { EngineProcess } from '../../base/engines/engine-process.ts';
import type { EngineUser } from '../../base/system/engine-user.ts';
import { LogWatch } from '../../base/system/bounded-log.ts';
import { anyPeerAddressFlag, findEtcd } from '../../base/engines/installation/etcd-installation.ts';
import { findByArgument, type ProcessIdentity } from '../../base/system/process-identity.ts';
import { cleanEnvironment } from '../../base/system/run-program.ts';
import type { CertificateFiles } from './certificates.ts';
import { EtcdClient, unlessUnreachable } from './etcd-client.ts';
import { anyAborted } from '../../base/core/abort.ts';

export interface EtcdMemberOptions {
  /** Readable only by its owner, because everybody who can open the socket in it can decide who leads. */
  readonly directory: string;
  readonly logFile: string;
  readonly certificates: CertificateFiles;
  /** Name of this manager's member. */
  readonly name: string;
  readonly hostaddr: string;
  /** Port for the connections between the members. */
  readonly peerPort: number;
  /** URL under which the other managers send requests to this one; stored with the member. */
  readonly advertised: string;
  /** The members when this one was added: names with their peer URLs. */
  readonly initialCluster: string;
  readonly initialState: 'new' | 'existing';
  readonly logger: Logger;
}

const heartbeatMs = 100;
/** In ms; short, so that a lost leader of etcd is replaced before the leases of the managers end. */
const electionMs = 700;
const readyMs = 30_000;
const pollMs = 50;
const restarts = { firstDelayMs: 100, maximumDelayMs: 5000 };
const socketName = 'client';
/** The text in etcd's log after its removal by the others. */
const removedText = 'permanently removed from the cluster';

export const peerUrl = (hostaddr: string, port: number): string =>
  `https://${urlHost(hostaddr)}:${String(port)}`;

/**
 * The etcd process of this manager. It continues when the manager ends, and the next manager finds it again.
 * If it ends, it is restarted. It runs as the manager's own user, to which engines and applications have no
 * access.
 */
export class EtcdMember {
  readonly client: EtcdClient;
  readonly #options: EtcdMemberOptions;
  readonly #closing = new AbortController();
  readonly #removed = new AbortController();
  readonly #log: LogWatch;
  #process: EngineProcess | undefined;
  /** What the process has read at its start; undefined if an earlier manager has started it. */
  #authority: string | undefined;
  #supervising: Promise<void> = Promise.resolve();

  private constructor(options: EtcdMemberOptions) {
    this.#options = options;
    // The process runs in its own directory, because socket paths must be short (unix(7)), but the path of a
    // home may be long.
    this.client = new EtcdClient(() => `/proc/${String(this.#process?.pid ?? 0)}/cwd/${socketName}`);
    this.#log = new LogWatch(
      () => [{ path: options.logFile, owner: ownUser() }],
      (path, reason) => options.logger.warn({ path, reason }, 'a log cannot be shortened'),
    );
  }

  /**
   * `alone`: keeps the data, but removes all other members, which are lost.
   * @throws KlusterError engine_missing, instance_start_failed
   */
  static async start(
    options: EtcdMemberOptions,
    { alone = false }: { readonly alone?: boolean } = {},
  ): Promise<EtcdMember> {
    await mkdir(options.directory, { recursive: true, mode: 0o700 });
    const member = new EtcdMember(options);
    const running = etcdOf(options.directory);
    if (alone) await endEtcd(options.directory);
    member.#process =
      running === undefined || alone ? await member.#launch(alone) : EngineProcess.adopt(running);
    member.#supervising = member.#supervise();
    return member;
  }

  /** Aborted when the other managers have removed this one. */
  get removed(): AbortSignal {
    return this.#removed.signal;
  }

  get pid(): number | null {
    return this.#process?.pid ?? null;
  }

  /** Waits until its API answers; there may be no majority yet. */
  async ready(): Promise<void> {
    const deadline = performance.now() + readyMs;
    for (;;) {
      try {
        await this.client.entries({ local: true });
        return;
      } catch (error) {
        if (performance.now() > deadline || this.#closing.signal.aborted) {
          const log = await readFile(this.#options.logFile, 'utf8');
          throw new KlusterError(
            'instance_start_failed',
            `etcd does not answer: ${errorText(error)}; the end of ${this.#options.logFile}:\n${log.slice(-1500)}`,
          );
        }
        await pause(pollMs, this.#closing.signal);
      }
    }
  }

  /**
   * Starts the process again, unless it knows the present authority: it reads the authority only at its start. Returns
   * when it takes part in the consensus.
   */
  async learnAuthority(): Promise<void> {
    const former = this.#process;
    if (this.#authority === (await this.#readAuthority())) return;
    former?.signal('SIGTERM');
    const goal = 'etcd to work with the new authority of the managers';
    await until(this.#closing.signal, readyMs, goal, async () => {
      if (this.#process === former) return 'the former process has not ended';
      return (await unlessUnreachable(this.client.entries({ local: false }))) === undefined
        ? 'it does not answer yet'
        : true;
    });
  }

  #readAuthority(): Promise<string> {
    return readFile(this.#options.certificates.authority, 'utf8');
  }

  /** Ends the supervision; the process continues. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#supervising;
    await this.#log.stop();
    this.#process?.release();
    this.client.close();
  }

  /** Ends the process and deletes its data. */
  async remove(): Promise<void> {
    await this.close();
    await removeEtcd(this.#options);
  }

  async #launch(alone = false): Promise<EngineProcess> {
    const { directory, logFile, certificates, ...options } = this.#options;
    const { program, version } = await findEtcd();
    this.#authority = await this.#readAuthority();
    const peers = peerUrl(options.hostaddr, options.peerPort);
    const args = [
      dataArgument(directory),
      `--name=${options.name}`,
      `--listen-client-urls=unix:///proc/self/cwd/${socketName}`,
      `--advertise-client-urls=${options.advertised}`,
      `--listen-peer-urls=${peers}`,
      `--initial-advertise-peer-urls=${peers}`,
      `--initial-cluster=${options.initialCluster}`,
      `--initial-cluster-state=${options.initialState}`,
      '--peer-client-cert-auth',
      `--peer-trusted-ca-file=${certificates.authority}`,
      `--peer-cert-file=${certificates.certificate}`,
      `--peer-key-file=${certificates.key}`,
      // A manager may use another source address than the one at which others reach it.
      anyPeerAddressFlag(version),
      `--heartbeat-interval=${String(heartbeatMs)}`,
      `--election-timeout=${String(electionMs)}`,
      // With it, etcd takes no member while another one is lost. A new one votes only when it has caught up, and
      // `Membership.remove` removes none that the majority needs.
      '--strict-reconfig-check=false',
      '--auto-compaction-mode=revision',
      '--auto-compaction-retention=1000',
      '--log-level=warn',
      ...(alone ? ['--force-new-cluster'] : []),
    ];
    return EngineProcess.launch({
      command: { file: program, args, env: cleanEnvironment },
      user: ownUser(),
      cwd: directory,
      logFile,
    });
  }

  async #supervise(): Promise<void> {
    const { signal } = this.#closing;
    const closed = anyAborted(signal);
    let failures = 0;
    while (!signal.aborted && this.#process !== undefined) {
      const startedAt = performance.now();
      const exit = await Promise.race([this.#process.exited, closed]);
      if (exit === undefined) return;
      if (await this.#wasRemoved()) {
        this.#removed.abort(new Error('the other managers have removed this one'));
        return;
      }
      failures = performance.now() - startedAt > restarts.maximumDelayMs ? 1 : failures + 1;
      this.#options.logger.warn({ reason: exit.reason }, 'etcd ended and is started again');
      await pause(doubledDelayMs(restarts, failures), signal);
      if (signal.aborted) return;
      this.#process = await this.#launch().catch((error: unknown) => {
        this.#options.logger.error({ reason: errorText(error) }, 'etcd cannot be started');
        return this.#process;
      });
    }
  }

  async #wasRemoved(): Promise<boolean> {
    if (!existsSync(this.#options.logFile)) return false;
    const log = await readFile(this.#options.logFile, 'utf8');
    return log.slice(-4000).includes(removedText);
  }
}

const dataArgument = (directory: string): string => `--data-dir=${join(directory, 'data')}`;

/** The process that uses this data directory, whichever manager has started it. */
export function etcdOf(directory: string): ProcessIdentity | undefined {
  return findByArgument(dataArgument(directory), ownUser().uid)[0];
}

async function endEtcd(directory: string): Promise<void> {
  const running = etcdOf(directory);
  if (running === undefined) return;
  const former = EngineProcess.adopt(running);
  former.kill();
  await former.exited;
}

/**
 * Ends the process, also one of an earlier manager, and deletes all files that a later member could read by
 * mistake.
 */
export async function removeEtcd({
  directory,
  logFile,
}: Pick<EtcdMemberOptions, 'directory' | 'logFile'>): Promise<void> {
  await endEtcd(directory);
  await rm(directory, { recursive: true, force: true });
  // The log shows that the member was removed, so a new member must not find it.
  await rm(logFile, { force: true });
}

function ownUser(): EngineUser {
  const { username, uid, gid } = userInfo();
  return { name: username, uid, gid };
}
