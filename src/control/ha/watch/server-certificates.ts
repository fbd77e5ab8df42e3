import { X509Certificate } from 'node:crypto';
import type { Catalog } from '../../catalog/catalog.ts';
import type { ServerToProve } from '../../catalog/trust/certificates.ts';
import type { Credential } from '../../catalog/trust/credentials.ts';
import type { InstallationAuthority } from '../../catalog/trust/installation-authority.ts';
import { verifiedBy, type KnownServers } from '../../catalog/trust/known-servers.ts';
import type { AgentClients } from '../../../base/client/agent-clients.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, type ShardId } from '../../../base/core/ids.ts';
import type { AgentPlace } from '../../../base/core/model.ts';
import { dueCertificate, endOf } from '../../../base/core/trust/server-certificates.ts';
import { doubledDelayMs } from '../../../base/core/timing.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import type { SqlSession, VerifiedTls } from '../../../base/engines/sql.ts';
import { KeyedMutex } from '../../jobs/keyed-mutex.ts';
import type { CertificateKeeper, CertificateProblem, ShardGate, SilentMachine } from '../../jobs/services.ts';
import { eachMachine } from '../act/each-machine.ts';
import { verifySources } from '../act/verify-sources.ts';
import type { NextCheck } from './check-queue.ts';
import { spread, WatchLoop, type WatchContext } from './watch-loop.ts';

export interface ServerCertificatesOptions extends WatchContext {
  readonly catalog: Catalog;
  readonly agents: AgentClients;
  readonly shards: ShardGate;
  readonly authority: InstallationAuthority;
  readonly known: KnownServers;
  /** The manager's account on metadata servers. */
  readonly metadataAccount: Credential;
}

const refreshMs = 5000;
const intervalMs = 3_600_000;
const retryDelays = { firstDelayMs: 1000, maximumDelayMs: 60_000 };
const deadlineMs = 300_000;
/** In ms; a new node does not wait longer for the certificate of its machine. */
const patienceMs = 10_000;
/** In ms; a shorter failure is normal while agents and servers start. */
const reportedMs = 60_000;

const answers = async (session: SqlSession): Promise<void> => {
  await session.query('SELECT 1');
};

/**
 * Gives each machine a certificate for its database servers, and renews it in time. When all servers of the machine
 * have proved that they use it, every client verifies them from then on.
 */
export class ServerCertificates implements CertificateKeeper {
  readonly #options: ServerCertificatesOptions;
  readonly #loop: WatchLoop<string>;
  readonly #turns = new KeyedMutex();
  readonly #machines = new Map<string, AgentPlace>();
  readonly #failures = new Map<string, { readonly since: number; count: number; why: string }>();

  constructor(options: ServerCertificatesOptions) {
    this.#options = options;
    this.#loop = new WatchLoop<string>(options, {
      subject: 'certificates',
      limits: { routine: 4, urgent: 4 },
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (hostaddr, { signal }) => this.#check(hostaddr, signal),
      failed: (hostaddr, error) => this.#failed(hostaddr, error),
    });
  }

  start(): void {
    this.#loop.start();
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
  }

  get problems(): readonly CertificateProblem[] {
    const before = performance.now() - reportedMs;
    return [...this.#failures].flatMap(([hostaddr, { since, why }]) =>
      since < before ? [{ hostaddr, why, until: this.#options.known.until(hostaddr) ?? null }] : [],
    );
  }

  /**
   * Prepares a machine for its first server, so that every client verifies the server from the beginning. A failure
   * does not prevent the new server: the watch tries again.
   */
  async prepare(machine: AgentPlace, signal: AbortSignal): Promise<void> {
    const { known, logger } = this.#options;
    const { hostaddr } = machine;
    try {
      await withDeadline(patienceMs, signal, async (bounded) => {
        const until = await this.#certify(machine, bounded);
        if (known.until(hostaddr) !== undefined) return;
        const servers = await this.#serversOn(hostaddr, bounded);
        // The replication of existing nodes must be changed too, which the watch does.
        if (servers.every(({ clusterId }) => clusterId === metadataClusterId))
          await this.#accept({ hostaddr, until, servers }, bounded);
      });
    } catch (error) {
      signal.throwIfAborted();
      logger.info({ hostaddr, reason: errorText(error) }, 'the machine gets its certificate later');
    }
  }

  get authority(): InstallationAuthority {
    return this.#options.authority;
  }

  /** The watch tries again until the silent machines answer. */
  renewAll(signal: AbortSignal): Promise<readonly SilentMachine[]> {
    return eachMachine(this.#options.catalog, signal, (machine, servers) =>
      this.#loop.without(machine.hostaddr, async () => {
        const until = await this.#certify(machine, signal);
        await this.#accept({ hostaddr: machine.hostaddr, until, servers }, signal);
      }),
    );
  }

  #list(signal: AbortSignal): Promise<readonly AgentPlace[]> {
    const { database, machines } = this.#options.catalog;
    return database.read((sql) => machines.list(sql), signal);
  }

  #serversOn(hostaddr: string, signal: AbortSignal): Promise<readonly ServerToProve[]> {
    const { database, certificates } = this.#options.catalog;
    return database.read((sql) => certificates.serversOn(sql, hostaddr), signal);
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const all = await this.#list(signal);
    for (const machine of all) {
      this.#machines.set(machine.hostaddr, machine);
      this.#loop.add(machine.hostaddr);
    }
    for (const gone of this.#loop.removeOthers(new Set(all.map(({ hostaddr }) => hostaddr)))) {
      this.#machines.delete(gone);
      this.#failures.delete(gone);
    }
  }

  async #check(hostaddr: string, signal: AbortSignal): Promise<NextCheck> {
    const { known } = this.#options;
    const machine = this.#machines.get(hostaddr);
    if (machine === undefined) return spread(intervalMs);
    await withDeadline(deadlineMs, signal, async (bounded) => {
      const until = await this.#certify(machine, bounded).catch(async (error: unknown) => {
        const hasExpired = known.until(hostaddr) !== undefined && known.tlsOf(hostaddr) === undefined;
        if (hasExpired) await this.#verifySources(hostaddr, bounded);
        throw error;
      });
      if (known.until(hostaddr)?.getTime() === until.getTime()) return;
      await this.#accept({ hostaddr, until, servers: await this.#serversOn(hostaddr, bounded) }, bounded);
    });
    this.#failures.delete(hostaddr);
    return spread(intervalMs);
  }

  #failed(hostaddr: string, error: unknown): NextCheck {
    const why = errorText(error);
    const failure = this.#failures.get(hostaddr) ?? { since: performance.now(), count: 0, why };
    if (failure.count === 0 || failure.why !== why)
      this.#options.logger.info({ hostaddr, reason: why }, 'the machine gets its certificate later');
    failure.count += 1;
    failure.why = why;
    this.#failures.set(hostaddr, failure);
    return spread(doubledDelayMs(retryDelays, failure.count));
  }

  /** Renews the certificate if it is due. @returns its end */
  #certify(machine: AgentPlace, signal: AbortSignal): Promise<Date> {
    const { agents, authority, catalog } = this.#options;
    return this.#turns.run(machine.hostaddr, async () => {
      const agent = agents.of(machine);
      const identity = await agent.identity({ signal });
      // Long before a theft, so that new secrets can be encrypted for the machine afterwards.
      await catalog.database.write(
        (sql) => catalog.knownKeys.remember(sql, machine.hostaddr, identity.publicKey),
        signal,
      );
      const due = await dueCertificate(authority, machine.hostaddr, identity);
      if (due !== null) await agent.certify(due, { signal });
      return endOf(new X509Certificate(due?.certificate ?? identity.certificate ?? ''));
    });
  }

  /** From now on all clients verify the servers of the machine, after each server has proved its identity once. */
  async #accept(
    {
      hostaddr,
      until,
      servers,
    }: { readonly hostaddr: string; readonly until: Date; readonly servers: readonly ServerToProve[] },
    signal: AbortSignal,
  ): Promise<void> {
    const { authority, catalog, known } = this.#options;
    // Not the former authority, whose certificates are refused soon.
    const tls = verifiedBy(authority.certificate);
    await Promise.all(servers.map((server) => this.#prove(server, tls, signal)));
    const before = known.until(hostaddr);
    if (before?.getTime() === until.getTime()) return;
    const wasVerified = known.tlsOf(hostaddr) !== undefined;
    await known.set(hostaddr, until);
    try {
      if (!wasVerified) await this.#verifySources(hostaddr, signal);
      await catalog.database.write((sql) => catalog.certificates.put(sql, hostaddr, until), signal);
    } catch (error) {
      // Otherwise the next check would find nothing to do.
      await known.set(hostaddr, before);
      throw error;
    }
  }

  async #prove(
    { clusterId, engine, ...at }: ServerToProve,
    tls: VerifiedTls,
    signal: AbortSignal,
  ): Promise<void> {
    const { catalog, metadataAccount } = this.#options;
    const verified = { tlsOf: () => tls };
    if (clusterId === metadataClusterId)
      return withMysql({ ...at, ...metadataAccount, ...verified }, signal, answers);
    const access = await catalog.nodeAccess(clusterId, signal);
    return access[engine](at, signal, answers, verified);
  }

  async #shardsOn(hostaddr: string, signal: AbortSignal): Promise<readonly ShardId[]> {
    const nodes = await this.#options.catalog.shardRecords.nodes(signal);
    return [...new Set(nodes.flatMap((node) => (node.hostaddr === hostaddr ? [node.shardId] : [])))];
  }

  /** Also ends the verification when the certificate has expired: replication must never stop because of it. */
  async #verifySources(hostaddr: string, signal: AbortSignal): Promise<void> {
    const { catalog, shards } = this.#options;
    for (const shard of await this.#shardsOn(hostaddr, signal))
      await shards.alone(shard, async () => {
        const record = await catalog.shardRecords.find(shard, signal);
        if (record !== undefined) await verifySources(record, signal);
      });
  }
}
