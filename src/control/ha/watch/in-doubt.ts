import type { Catalog } from '../../catalog/catalog.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import {
  BranchAges,
  followerCompId,
  parseBranchName,
  type GlobalTransaction,
} from '../../../base/core/global-transaction.ts';
import type { ShardId, StorageNodeId } from '../../../base/core/ids.ts';
import type { HostPort, Shard, StorageNode } from '../../../base/core/model.ts';
import { updateGrants } from '../../../base/engines/mysql/accounts/update-grants.ts';
import { isSuperReadOnly } from '../../../base/engines/mysql/replication/read-only.ts';
import { preparedBranches } from '../../../base/engines/mysql/replication/xa.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { hasFollower } from '../../../base/engines/mysql/replication/follower-locks.ts';
import { AddressBook } from './address-book.ts';
import { branchPlace, endLeftBranch, primaryInUse, type BranchPlace } from './branches.ts';
import type { NextCheck } from './check-queue.ts';
import { areWatched, routineCheck, type Pace } from './pace.ts';
import type { AgentReport } from '../observe/shard-observation.ts';
import { WatchLoop, type CheckContext, type WatchContext } from './watch-loop.ts';
import type { PreparedShard } from './watch-metrics.ts';

export interface InDoubtOptions extends WatchContext {
  readonly catalog: Catalog;
  /** The last report of the agent about a node. */
  readonly report: (node: StorageNode) => AgentReport | null;
  /** In ms; time for a compute node to end its own branches. Default: 10 s. */
  readonly graceMs?: number;
}

const defaultGraceMs = 10_000;
const limits = { routine: 16, urgent: 16 };
/** For a shard without prepared branches. */
const quietPace: Pace = { unwatchedMs: 15_000, watchedMs: 120_000 };
/** In ms; for a shard with prepared branches or a recent event. */
const watchfulIntervalMs = 1000;
/**
 * In ms; duration of frequent checks after an event, because lost compute nodes and failovers leave branches.
 */
const suspicionMs = 30_000;
const refreshMs = 5000;
const checkDeadlineMs = 30_000;

interface Watched {
  readonly shard: Shard;
  readonly ages: BranchAges;
  /** End of the frequent checks after an event. */
  watchfulUntil: number;
  /** Branches of unknown compute nodes that were already logged. */
  reported: ReadonlySet<string>;
  isFailing: boolean;
  /** The primary at the last check. */
  primary: StorageNode | null;
  /** The last primary whose accounts were known to have the rights of this version. */
  hasGrants: StorageNodeId | null;
  /** The name of its cluster, and since when its oldest prepared branch has been seen; null without one. */
  oldest: { readonly cluster: string; readonly since: number } | null;
}

/**
 * Ends prepared branches that their compute nodes can no longer end: as decided in the commit log, otherwise
 * by recording an abort. If the compute node comes back later with another decision, the unique key of the
 * log refuses it.
 */
export class InDoubtWatch {
  readonly #options: InDoubtOptions;
  readonly #loop: WatchLoop<ShardId>;
  readonly #shards = new Map<ShardId, Watched>();
  /** Addresses of the storage nodes and of the compute nodes of each shard's cluster. */
  readonly #addresses = new AddressBook<ShardId>();

  constructor(options: InDoubtOptions) {
    this.#options = options;
    this.#loop = new WatchLoop(options, {
      subject: 'prepared transactions',
      limits,
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (id, context) => this.#check(id, context),
      failed: (id, error) => this.#failed(id, error),
    });
    options.metrics.listPrepared(() => this.#prepared());
  }

  start(): void {
    this.#loop.start();
  }

  /** Ends the loop and waits for running checks. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  /** An instance has stopped or started: checks its shards often for some time. */
  suspect(at: HostPort): void {
    for (const id of this.#addresses.at(at)) {
      const watched = this.#shards.get(id);
      if (watched !== undefined) {
        watched.watchfulUntil = performance.now() + suspicionMs;
        // A restore by an agent of an earlier version makes the accounts again.
        watched.hasGrants = null;
      }
      this.#loop.bringForward(id);
    }
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const { catalog } = this.#options;
    const shards = await catalog.database.peek((sql) => catalog.shards.list(sql), signal);
    for (const id of this.#loop.removeOthers(new Set(shards.map((shard) => shard.id)))) {
      this.#shards.delete(id);
      this.#addresses.remove(id);
    }
    for (const shard of shards) {
      if (!this.#shards.has(shard.id)) {
        this.#shards.set(shard.id, {
          shard,
          ages: new BranchAges(),
          watchfulUntil: 0,
          reported: new Set(),
          isFailing: false,
          primary: null,
          hasGrants: null,
          oldest: null,
        });
      }
      this.#loop.add(shard.id);
    }
  }

  async #check(id: ShardId, { signal }: CheckContext): Promise<NextCheck> {
    const watched = this.#shards.get(id);
    if (watched === undefined) return { inMs: watchfulIntervalMs };
    const left = await withDeadline(checkDeadlineMs, signal, (bounded) => this.#resolve(watched, bounded));
    watched.isFailing = false;
    const isWatchful = left > 0 || performance.now() < watched.watchfulUntil;
    if (isWatchful) return { inMs: watchfulIntervalMs };
    return routineCheck(quietPace, watched.primary !== null && this.#isQuiet(watched.primary));
  }

  #prepared(): readonly PreparedShard[] {
    return [...this.#shards.values()].flatMap(({ shard, oldest }) =>
      oldest === null
        ? []
        : {
            cluster: oldest.cluster,
            shard: shard.name,
            seconds: (performance.now() - oldest.since) / 1000,
          },
    );
  }

  /** Whether the agent would have reported a branch that stays prepared. */
  #isQuiet(primary: StorageNode): boolean {
    const { report } = this.#options;
    return areWatched([primary], report) && report(primary)?.instance?.standing?.lingering === 0;
  }

  #failed(id: ShardId, error: unknown): NextCheck {
    const watched = this.#shards.get(id);
    // Logged only once: another check reports shards without a primary.
    if (watched !== undefined && !watched.isFailing) {
      const where = { shard: watched.shard.name, cluster: watched.shard.clusterId };
      this.#options.logger.warn(where, `prepared transactions could not be checked: ${errorText(error)}`);
      watched.isFailing = true;
    }
    return { inMs: watchfulIntervalMs };
  }

  /** @returns the number of compute nodes' branches that are still prepared */
  async #resolve(watched: Watched, signal: AbortSignal): Promise<number> {
    const place = await this.#place(watched, signal);
    if (place === undefined) return 0;
    return place.access.mysql(place.primary, signal, async (session) => {
      const names = await preparedBranches(session);
      // A closed primary would still commit the branches. The commits would then wait for acknowledgements
      // and block copies of the node.
      if (names.length > 0 && (await isSuperReadOnly(session))) return names.length;
      const now = performance.now();
      const ages = watched.ages.see(names, now);
      this.#report(watched, place, names);
      let left = 0;
      let oldestMs: number | null = null;
      for (const [name, age] of ages) {
        const transaction = parseBranchName(name);
        const isKnown = transaction !== undefined && place.comps.has(transaction.compId);
        const isLeft = isKnown && age >= (this.#options.graceMs ?? defaultGraceMs);
        if (isLeft && !(transaction.compId === followerCompId && (await hasFollower(session)))) {
          await this.#end({ session, place, shard: watched.shard, name, transaction }, signal);
          continue;
        }
        oldestMs = Math.max(oldestMs ?? 0, age);
        if (isKnown) left += 1;
      }
      watched.oldest = oldestMs === null ? null : { cluster: place.clusterName, since: now - oldestMs };
      await this.#updateGrants(watched, place, session);
      return left;
    });
  }

  async #updateGrants(
    watched: Watched,
    { primary, access }: BranchPlace,
    session: SqlSession,
  ): Promise<void> {
    if (watched.hasGrants === primary.id) return;
    const users = { compute: access.account('compute').user, monitor: access.account('monitor').user };
    if (await updateGrants(session, users)) watched.hasGrants = primary.id;
  }

  async #end(branch: Branch, signal: AbortSignal): Promise<void> {
    const { catalog, logger } = this.#options;
    const { shard, name } = branch;
    const decision = await endLeftBranch(catalog, branch, signal);
    const where = { shard: shard.name, cluster: shard.clusterId, transaction: name };
    logger.info(where, `ended a transaction that its compute node had left prepared: ${decision}`);
  }

  async #place(watched: Watched, signal: AbortSignal): Promise<BranchPlace | undefined> {
    const { id } = watched.shard;
    const record = await this.#options.catalog.rememberedShards.get(id, signal);
    if (record === undefined) return undefined;
    const { nodes, comps } = record;
    this.#addresses.put(id, [...nodes, ...comps]);
    watched.primary = primaryInUse(nodes) ?? null;
    return branchPlace(record);
  }

  /**
   * Logs branches without a known compute node. They came with imported data or were created by hand, so
   * nobody knows whether to commit them.
   */
  #report(watched: Watched, place: BranchPlace, names: readonly string[]): void {
    const strange = names.filter((name) => !place.comps.has(parseBranchName(name)?.compId ?? -1));
    for (const name of strange.filter((found) => !watched.reported.has(found))) {
      const where = { shard: watched.shard.name, cluster: watched.shard.clusterId, transaction: name };
      this.#options.logger.warn(
        where,
        'a prepared transaction does not belong to a compute node of this cluster: an operator has to end it (XA RECOVER lists it)',
      );
    }
    watched.reported = new Set(strange);
  }
}

interface Branch {
  readonly session: SqlSession;
  readonly place: BranchPlace;
  readonly shard: Shard;
  readonly name: string;
  readonly transaction: GlobalTransaction;
}
