import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import {
  closePostgres,
  openPostgres,
  PostgresSession,
  type PostgresLink,
} from '../../../base/engines/postgres/connection.ts';
import type { SqlAddress } from '../../../base/engines/sql.ts';
import { pushTopology, pushTopologyIn } from './push-topology.ts';
import type { ShardContext } from './shard-context.ts';

type Context = Pick<ShardContext, 'catalog' | 'comps' | 'access'>;

const connectTimeoutMs = 2000;
const statementTimeoutMs = 2000;

/** One description per compute node. */
interface Rerouted {
  readonly done: readonly string[];
  readonly failed: readonly string[];
}

interface Route {
  readonly comp: ComputeNode;
  readonly address: SqlAddress;
  readonly link: Promise<PostgresLink>;
}

/**
 * Open sessions with all active compute nodes. They are opened before a primary moves, because clients wait
 * for the new route: an open session saves about 50 ms.
 */
export class Rerouting {
  readonly #catalog: ShardContext['catalog'];
  readonly #signal: AbortSignal;
  readonly #routes: readonly Route[];

  /** Starts to connect. The caller must close it. */
  constructor({ catalog, comps, access }: Context, signal: AbortSignal) {
    this.#catalog = catalog;
    this.#signal = signal;
    this.#routes = comps.flatMap((comp) => {
      if (comp.status !== 'active') return [];
      const { hostaddr, port } = comp;
      const superuser = access.account('compute_superuser');
      const address = { hostaddr, port, ...superuser, connectTimeoutMs, statementTimeoutMs };
      const link = openPostgres(address, signal);
      link.catch(() => undefined);
      return [{ comp, address, link }];
    });
  }

  /** Resolves when the connection to each compute node is open or has failed. */
  async ready(): Promise<void> {
    await Promise.allSettled(this.#routes.map(({ link }) => link));
  }

  /**
   * Sets the recorded primary as the route on all compute nodes in parallel, after the primary accepts
   * writes. Earlier sessions would find a closed server and sleep. Compute nodes that do not answer within
   * `milliseconds` are updated later: the health loop finds their stale routes.
   * @returns successes and failures in words
   */
  async reroute(opened: Promise<void>, milliseconds: number): Promise<Rerouted> {
    const done: string[] = [];
    const failed: string[] = [];
    await Promise.all(
      this.#routes.map(async (route) => {
        try {
          await this.#notify(route, opened, milliseconds);
          done.push(route.comp.name);
        } catch (error) {
          failed.push(`route of ${route.comp.name}: ${errorText(error)}`);
        }
      }),
    );
    return { done, failed };
  }

  async #notify({ comp, address, link }: Route, opened: Promise<void>, milliseconds: number): Promise<void> {
    const { database, topologies } = this.#catalog;
    const [wanted] = await Promise.all([
      database.read((sql) => topologies.wanted(sql, comp.id), this.#signal),
      opened,
    ]);
    await withDeadline(milliseconds, this.#signal, async (bounded) => {
      const connected = await link.catch(() => null);
      bounded.throwIfAborted();
      if (connected === null) return pushTopology(this.#catalog, comp.id, bounded);
      const session = new PostgresSession(address, bounded, connected);
      return pushTopologyIn(session, this.#catalog, wanted, bounded);
    });
  }

  close(): void {
    for (const { link } of this.#routes) link.then(closePostgres, () => undefined);
  }
}
