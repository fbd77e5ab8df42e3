import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { HostPort } from '../../base/core/model.ts';
import { withMysql, withMysqlEach } from '../../base/engines/mysql/session/connection.ts';
import { withPostgres } from '../../base/engines/postgres/connection.ts';
import type { SqlAddress, SqlSession } from '../../base/engines/sql.ts';
import type { Credential } from './trust/credentials.ts';

/** Options for work that does not fit the defaults. */
export type SqlLimits = Pick<
  SqlAddress,
  'connectTimeoutMs' | 'reachTimeoutMs' | 'statementTimeoutMs' | 'tlsOf' | 'database'
>;

/** The accounts of one cluster. The manager opens all sessions with the cluster's servers here. */
export class NodeAccess {
  readonly #accounts: ReadonlyMap<string, Credential>;

  /** @param accounts the accounts of the cluster by purpose */
  constructor(accounts: ReadonlyMap<string, Credential>) {
    this.#accounts = accounts;
  }

  /** Opens a session with a storage node as the manager and closes it after `work`. */
  async mysql<T>(
    node: HostPort,
    signal: AbortSignal,
    work: (session: SqlSession) => Promise<T>,
    limits: SqlLimits = {},
  ): Promise<T> {
    return withMysql(this.#address('management', node, limits), signal, work);
  }

  /** Opens sessions with several nodes in parallel. `work` must handle the ones that failed. */
  async mysqlEach<T>(
    nodes: readonly HostPort[],
    signal: AbortSignal,
    work: (sessions: readonly PromiseSettledResult<SqlSession>[]) => Promise<T>,
    limits: SqlLimits = {},
  ): Promise<T> {
    const addresses = nodes.map((node) => this.#address('management', node, limits));
    return withMysqlEach(addresses, signal, work);
  }

  /** Like `mysql`, with a compute node as its superuser. */
  async postgres<T>(
    comp: HostPort,
    signal: AbortSignal,
    work: (session: SqlSession) => Promise<T>,
    limits: SqlLimits = {},
  ): Promise<T> {
    return withPostgres(this.#address('compute_superuser', comp, limits), signal, work);
  }

  /** Users of the storage nodes that are not clients. */
  get serviceUsers(): readonly string[] {
    const purposes = ['management', 'replication', 'monitor'];
    return [
      'kluster_agent',
      'kluster_standby',
      ...purposes.flatMap((purpose) => this.#accounts.get(purpose)?.user ?? []),
    ];
  }

  /** The user of compute nodes on the storage nodes. The metadata cluster has none. */
  get computeUser(): string | undefined {
    return this.#accounts.get('compute')?.user;
  }

  /** @throws KlusterError metadata when the cluster has no account for this purpose */
  account(purpose: string): Credential {
    const account = this.#accounts.get(purpose);
    if (account !== undefined) return account;
    throw new KlusterError('metadata', `the cluster has no ${purpose} account in the catalog`);
  }

  #address(purpose: string, { hostaddr, port }: HostPort, limits: SqlLimits): SqlAddress {
    return { hostaddr, port, ...this.account(purpose), ...limits };
  }
}
