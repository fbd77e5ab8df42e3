import type { Catalog } from '../../catalog/catalog.ts';
import { keepVariables, withoutSecrets } from '../../catalog/nodes/compute-variables.ts';
import type { TopologyState } from '../../catalog/topology.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText, KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNodeId } from '../../../base/core/ids.ts';
import { colonAddress, type HostPort } from '../../../base/core/model.ts';
import { doubledDelayMs } from '../../../base/core/timing.ts';
import { alteredSettings } from '../../../base/engines/postgres/settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import { isStaleEpoch } from '../../jobs/environment.ts';
import { endLostSessions, lostAfterMs } from '../act/end-lost-sessions.ts';
import { AddressBook } from './address-book.ts';
import type { NextCheck } from './check-queue.ts';
import { checkComputeNode } from '../act/check-compute-node.ts';
import { pushTopology } from '../act/push-topology.ts';
import { spread, WatchLoop, type WatchContext } from './watch-loop.ts';

export interface ComputeWatchOptions extends WatchContext {
  readonly catalog: Catalog;
}

const limits = { routine: 16, urgent: 32 };
/** In ms; how often the compute nodes with an old topology are read from a catalog that changes. */
const refreshMs = 500;
/** In ms; how often all compute nodes are read. */
const refreshAllMs = 5000;
/** In ms; long, because each check sends the topology too. */
const quietIntervalMs = 600_000;
/** After a failure; the delay doubles each time. */
const retryDelays = { firstDelayMs: 500, maximumDelayMs: 10_000 };
const pushDeadlineMs = 60_000;
/**
 * In ms; time between two checks of each of so many active compute nodes. Each check costs a login, and agents report a silent
 * node at once anyway.
 */
const proofIntervalMs = (comps: number): number =>
  Math.max(10_000, Math.min(30_000, comps * 1500), comps * 100);
/** In ms; the same for a compute node that was inactive when the catalog was last read. */
const doubtIntervalMs = 2000;
const proofDeadlineMs = 60_000;
/** In a row; a single failure may be chance. */
const faultsUntilInactive = 2;

interface Watched {
  comp: TopologyState;
  /** Failed attempts in a row to send the topology. */
  failures: number;
  /** Failed checks in a row that were the compute node's own fault. */
  faults: number;
  /** While it does not answer: when its sessions on the shards are to be ended, by the monotonic clock. Infinity: they were. */
  lostAt?: number | undefined;
  /** What this leader has written to the catalog, as JSON. */
  variables?: string;
}

/**
 * Sends each change of the topology to every compute node until the node has it. A restarted compute node
 * gets the topology again in any case. A compute node is recorded as inactive if it does not answer, or
 * cannot read a shard whose primary the manager can read. It becomes active again when `checkComputeNode`
 * succeeds.
 */
export class ComputeWatch {
  readonly #options: ComputeWatchOptions;
  readonly #comps = new Map<ComputeNodeId, Watched>();
  readonly #addresses = new AddressBook<ComputeNodeId>();
  readonly #sending: WatchLoop<ComputeNodeId>;
  /** A separate loop, because a check may have to wait for a shard, but a new topology must not wait. */
  readonly #checking: WatchLoop<ComputeNodeId>;
  #refreshAllAt = 0;

  constructor(options: ComputeWatchOptions) {
    this.#options = options;
    this.#sending = new WatchLoop(options, {
      subject: 'topologies of compute nodes',
      limits,
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (id, { signal }) => this.#send(id, signal),
      failed: (id, error) => this.#sendFailed(id, error),
    });
    this.#checking = new WatchLoop(options, {
      subject: 'compute nodes',
      limits,
      check: (id, { signal }) => this.#check(id, signal),
      failed: () => ({ inMs: retryDelays.maximumDelayMs }),
    });
  }

  start(): void {
    this.#sending.start();
    this.#checking.start();
  }

  /** Ends the loops and waits for running work. */
  async stop(): Promise<void> {
    await Promise.all([this.#sending.stop(), this.#checking.stop()]);
  }

  /** Sends the topology now to all compute nodes that have an old one. */
  async updateOutdated(signal: AbortSignal): Promise<void> {
    const { database, topologies } = this.#options.catalog;
    for (const comp of await database.peek((sql) => topologies.behind(sql), signal)) this.#know(comp);
  }

  /** Something happened to the instance at this address: sends it the topology now and checks it. */
  suspect(at: HostPort): void {
    for (const id of this.#addresses.at(at)) {
      this.#sending.checkNow(id);
      this.#checking.checkNow(id);
    }
  }

  /** The instance at this address works: checks it when there is time. */
  checkSoon(at: HostPort): void {
    for (const id of this.#addresses.at(at)) {
      this.#sending.bringForward(id);
      this.#checking.bringForward(id);
    }
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    if (performance.now() < this.#refreshAllAt) {
      this.#sending.refreshAgain();
      return this.updateOutdated(signal);
    }
    const { database, topologies } = this.#options.catalog;
    const all = await database.peek((sql) => topologies.states(sql), signal);
    const known = new Set(all.map(({ id }) => id));
    this.#checking.removeOthers(known);
    for (const id of this.#sending.removeOthers(known)) {
      this.#comps.delete(id);
      this.#addresses.remove(id);
    }
    for (const comp of all) this.#know(comp);
    this.#refreshAllAt = performance.now() + refreshAllMs;
  }

  #know(comp: TopologyState): void {
    const { id } = comp;
    const watched = this.#comps.get(id) ?? { comp, failures: 0, faults: 0 };
    watched.comp = comp;
    this.#comps.set(id, watched);
    this.#addresses.put(id, [comp]);
    this.#sending.add(id);
    this.#checking.add(id);
    // After a failure the delay still applies.
    if (comp.isBehind && watched.failures === 0) this.#sending.checkNow(id);
  }

  async #send(id: ComputeNodeId, signal: AbortSignal): Promise<NextCheck> {
    const watched = this.#comps.get(id);
    await withDeadline(pushDeadlineMs, signal, (bounded) =>
      pushTopology(this.#options.catalog, id, bounded, { isRoutine: true }),
    );
    if (watched === undefined) return spread(quietIntervalMs);
    const { comp, failures } = watched;
    if (failures > 0)
      this.#options.logger.info(
        { comp: comp.name, cluster: comp.clusterId },
        'compute node has the new topology',
      );
    watched.failures = 0;
    return spread(quietIntervalMs);
  }

  #sendFailed(id: ComputeNodeId, error: unknown): NextCheck {
    const watched = this.#comps.get(id);
    if (watched === undefined) return { inMs: retryDelays.maximumDelayMs };
    watched.failures += 1;
    const { comp, failures } = watched;
    if (failures === 1) {
      const where = { comp: comp.name, cluster: comp.clusterId, at: colonAddress(comp) };
      this.#options.logger.warn(where, `the compute node gets the new topology later: ${errorText(error)}`);
    }
    return { inMs: doubledDelayMs(retryDelays, failures) };
  }

  async #check(id: ComputeNodeId, signal: AbortSignal): Promise<NextCheck> {
    const { catalog, logger } = this.#options;
    const watched = this.#comps.get(id);
    if (watched === undefined) return spread(proofIntervalMs(this.#comps.size));
    const { comp } = watched;
    try {
      await withDeadline(proofDeadlineMs, signal, (bounded) =>
        checkComputeNode(catalog, id, bounded, {
          isRoutine: true,
          inFirstSession: (session) => this.#keepVariables(watched, session, bounded),
        }),
      );
    } catch (error) {
      if (signal.aborted || isStaleEpoch(error)) throw error;
      return this.#notProved(watched, error, signal);
    }
    if (watched.faults >= faultsUntilInactive)
      logger.info({ comp: comp.name, cluster: comp.clusterId }, 'compute node is active again');
    watched.faults = 0;
    watched.lostAt = undefined;
    return spread(comp.status === 'active' ? proofIntervalMs(this.#comps.size) : doubtIntervalMs);
  }

  /** A cluster that loses all its compute nodes would otherwise get the default values. */
  async #keepVariables(watched: Watched, session: SqlSession, signal: AbortSignal): Promise<void> {
    const variables = withoutSecrets(await alteredSettings(session));
    const text = JSON.stringify(variables);
    if (text === watched.variables) return;
    await this.#options.catalog.database.write(
      (sql) => keepVariables(sql, watched.comp.id, variables),
      signal,
    );
    watched.variables = text;
  }

  async #notProved(watched: Watched, error: unknown, signal: AbortSignal): Promise<NextCheck> {
    const { comp } = watched;
    if (isFault(error)) watched.faults += 1;
    if (watched.faults === faultsUntilInactive) {
      const where = { comp: comp.name, cluster: comp.clusterId, at: colonAddress(comp) };
      this.#options.logger.warn(where, `the compute node does not work: ${errorText(error)}`);
    }
    if (isFault(error) && watched.faults >= faultsUntilInactive) await this.#setInactive(comp, signal);
    const isSilent = error instanceof EngineSqlError && error.connectionLost;
    watched.lostAt = isSilent ? (watched.lostAt ?? performance.now() + lostAfterMs) : undefined;
    if (
      performance.now() >= (watched.lostAt ?? Infinity) &&
      (await endLostSessions(this.#options.catalog, comp, signal))
    ) {
      this.#options.logger.warn(
        { comp: comp.name, cluster: comp.clusterId },
        'the transactions of a lost compute node are rolled back',
      );
      watched.lostAt = Infinity;
    }
    return { inMs: doubledDelayMs(retryDelays, Math.max(watched.faults, 1)) };
  }

  /** Written at every failure, because a job may have made the node active meanwhile. */
  async #setInactive(comp: TopologyState, signal: AbortSignal): Promise<void> {
    const { catalog, logger } = this.#options;
    try {
      await catalog.database.write((sql) => catalog.topologies.recordSilent(sql, comp.id), signal);
    } catch (error) {
      if (signal.aborted || isStaleEpoch(error)) throw error;
      logger.warn({ err: error, comp: comp.name }, 'the status of a compute node could not be recorded yet');
    }
  }
}

/**
 * Whether the compute node itself is the cause: it does not answer, or only this node cannot read a shard.
 * Other SQL errors and errors of the metadata do not count.
 */
function isFault(error: unknown): boolean {
  if (error instanceof EngineSqlError) return error.connectionLost;
  return error instanceof KlusterError && error.kind === 'engine_sql';
}
