import { unfinishedJobs } from '../catalog/inspection.ts';
import { newestSnapshot } from '../catalog/logs/definition-snapshots.ts';
import {
  definitionStates,
  recordDifference,
  type DefinitionState,
} from '../catalog/logs/definition-states.ts';
import { KlusterError, errorText } from '../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../base/core/ids.ts';
import { doubledDelayMs } from '../../base/core/timing.ts';
import { fallbackMs } from '../../base/system/periodic.ts';
import { compareDefinitions, definedNodes } from '../ha/observe/compare-definitions.ts';
import type { NextCheck } from '../ha/watch/check-queue.ts';
import { spread, WatchLoop, type CheckContext, type WatchContext } from '../ha/watch/watch-loop.ts';
import { ownJob } from '../jobs/directory.ts';
import type { Services } from '../jobs/services.ts';
import {
  storeSnapshotAlone,
  entriesWorthSnapshot,
  storeSnapshotOf,
} from '../missions/clusters/refresh-snapshot.ts';
import { withDeadline } from '../../base/core/abort.ts';

const refreshMs = 3000;
/** In ms. A look asks no server unless something is due. */
const lookMs = 30_000;
/** In ms; the least time between two comparisons while DDL runs, and the time between two without DDL. */
const afterDdlMs = 120_000;
const quietMs = 3_600_000;
/** A large schema is read for at most this part of the time. */
const timeShare = 0.02;
/** In ms; below the default of `kluster.ddl_lock_timeout`, so that the waiting DDL does not fail. */
const longestHoldMs = 20_000;
const jobDelays = { firstDelayMs: 60_000, maximumDelayMs: 12 * 3_600_000 };

interface Watched {
  states: readonly DefinitionState[];
  /** Such a job may leave the nodes different for a moment, and would keep a rebuild waiting. */
  hasJob: boolean;
  compared: {
    readonly at: number;
    readonly tookMs: number;
    readonly applied: number;
    readonly faults: string;
  };
  snapshotAt: number;
  /** Since when DDL has disturbed every comparison or snapshot; null: not the last one. */
  disturbedAt: number | null;
  /** Since the cluster was last in order. */
  rebuilds: { readonly count: number; readonly nextAt: number };
}

const appliedBy = (states: readonly DefinitionState[]): number =>
  Math.max(...states.map(({ applied }) => applied));
const faultsOf = (states: readonly DefinitionState[]): string =>
  states
    .flatMap(({ stoppedAt, localChanges }) => (stoppedAt + localChanges > 0 ? [stoppedAt, localChanges] : []))
    .join();

function isDue({ states, compared }: Watched, snapshotMs: number): boolean {
  const pastMs = performance.now() - compared.at;
  if (faultsOf(states) !== compared.faults && faultsOf(states) !== '') return true;
  if (pastMs > snapshotMs && appliedBy(states) !== compared.applied) return true;
  if (pastMs * timeShare < compared.tookMs) return false;
  // The alarm must last until it is stored and sent.
  if (states.some(({ difference }) => difference !== null)) return pastMs > lookMs / 2;
  return pastMs > (appliedBy(states) === compared.applied ? quietMs : afterDdlMs);
}

/** Makes compute nodes anew that cannot apply an entry of the DDL log, or that differ from the others. Takes the snapshots. */
export class DefinitionWatch {
  readonly #services: Services;
  readonly #loop: WatchLoop<ClusterId>;
  readonly #clusters = new Map<ClusterId, Watched>();
  readonly #snapshotMs: number;

  /** @param snapshotMs after this time, DDL gets a snapshot whatever it costs */
  constructor(context: WatchContext, services: Services, snapshotMs: number) {
    this.#snapshotMs = snapshotMs;
    this.#services = services;
    this.#loop = new WatchLoop(context, {
      subject: 'definitions of clusters',
      limits: { routine: 2, urgent: 4 },
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (cluster, check) => this.#check(cluster, check),
      failed: (cluster, error) => {
        services.logger.info(
          { cluster, reason: errorText(error) },
          'the definitions are checked again later',
        );
        return spread(Math.min(afterDdlMs, snapshotMs));
      },
    });
  }

  start(): void {
    this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #refresh(signal: AbortSignal): Promise<void> {
    const { all, jobs } = await this.#services.catalog.database.read(
      async (sql) => ({ all: await definitionStates(sql), jobs: await unfinishedJobs(sql) }),
      signal,
    );
    const locks = new Set(jobs.flatMap((job) => job.locks));
    const clusters = Map.groupBy(all, ({ clusterId }) => clusterId);
    for (const gone of this.#loop.removeOthers(new Set(clusters.keys()))) this.#clusters.delete(gone);
    for (const [id, states] of clusters) {
      const [at, hasJob] = [performance.now(), locks.has(`cluster:${String(id)}`)];
      const watched = this.#clusters.get(id) ?? {
        states,
        hasJob,
        compared: { at, tookMs: 0, applied: 0, faults: '' },
        snapshotAt: at,
        disturbedAt: null,
        rebuilds: { count: 0, nextAt: 0 },
      };
      const isNews = faultsOf(states) !== faultsOf(watched.states) || hasJob !== watched.hasJob;
      this.#clusters.set(id, Object.assign(watched, { states, hasJob }));
      this.#loop.add(id);
      if (isNews) this.#loop.checkNow(id);
    }
  }

  async #check(id: ClusterId, check: CheckContext): Promise<NextCheck> {
    const watched = this.#clusters.get(id);
    if (watched === undefined) return spread(lookMs);
    const { database, topologies } = this.#services.catalog;
    for (const state of watched.states.filter(({ stoppedAt }) => stoppedAt > 0))
      await database.write(async (sql) => {
        await topologies.recordSilent(sql, state.id);
        await recordDifference(sql, state, `it cannot apply DDL statement ${String(state.stoppedAt)}`);
      }, check.signal);
    if (!watched.hasJob && isDue(watched, this.#snapshotMs)) await this.#examineAmidDdl(id, watched, check);
    // DDL rings no bell.
    if (this.#snapshotMs < fallbackMs) this.#loop.refreshAgain();
    return spread(Math.min(lookMs, this.#snapshotMs / 2));
  }

  /** DDL that never pauses must wait now and then, or its log could not be compacted. */
  async #examineAmidDdl(id: ClusterId, watched: Watched, check: CheckContext): Promise<void> {
    try {
      await this.#examine(id, watched, check);
      watched.disturbedAt = null;
    } catch (error) {
      if (!(error instanceof KlusterError) || error.kind !== 'cluster_has_definitions') throw error;
      watched.disturbedAt ??= performance.now();
      if (performance.now() - watched.disturbedAt < this.#snapshotMs) throw error;
      watched.disturbedAt = null;
      const services = this.#services;
      await withDeadline(longestHoldMs, check.signal, async (signal) =>
        storeSnapshotAlone({ services, signal }, await definedNodes(services.catalog, id, signal)),
      );
    }
  }

  async #examine(id: ClusterId, watched: Watched, check: CheckContext): Promise<void> {
    const { signal } = check;
    const { catalog } = this.#services;
    const began = performance.now();
    const states = await catalog.database.read((sql) => definitionStates(sql, id), signal);
    const cluster = await definedNodes(catalog, id, signal);
    const { model, deviations } = await compareDefinitions(cluster, signal);
    const applied = appliedBy(states);
    const ended = (): Watched['compared'] => ({
      at: performance.now(),
      tookMs: performance.now() - began,
      applied,
      faults: faultsOf(states),
    });
    // Without an active node, the entries are still to be looked at.
    watched.compared = model === undefined ? { ...ended(), applied: watched.compared.applied } : ended();
    if (model === undefined) return;
    for (const state of states.filter((one) => cluster.nodes.some((node) => node.id === one.id))) {
      const text = deviations.find(({ node }) => node.id === state.id)?.text ?? null;
      if (text !== state.difference)
        await catalog.database.write((sql) => recordDifference(sql, state, text), signal);
    }
    const faulty = [
      ...states.filter(({ stoppedAt }) => stoppedAt > 0),
      ...deviations.flatMap(({ node, isDeliberate }) => (isDeliberate ? [] : [node])),
    ];
    if (faulty.length > 0) return this.#rebuild(watched, faulty, check);
    watched.rebuilds = { count: 0, nextAt: 0 };
    // The first entry of a log is the same in all clusters.
    const behind =
      applied - Math.max(1, await catalog.database.read((sql) => newestSnapshot(sql, id), signal));
    if (
      behind < (began - watched.snapshotAt > Math.min(quietMs, this.#snapshotMs) ? 1 : entriesWorthSnapshot)
    )
      return;
    const isStored = await storeSnapshotOf({ services: this.#services, signal }, cluster, model);
    watched.compared = ended();
    if (!isStored) throw new KlusterError('cluster_has_definitions', 'DDL has run during the snapshot');
    watched.snapshotAt = began;
  }

  /** A rebuild that does not help must not be repeated all the time. */
  async #rebuild(
    watched: Watched,
    nodes: readonly Pick<DefinitionState, 'id' | 'clusterId'>[],
    { signal, freePlace }: CheckContext,
  ): Promise<void> {
    if (performance.now() < watched.rebuilds.nextAt) return;
    const { jobs } = this.#services;
    const count = watched.rebuilds.count + 1;
    watched.rebuilds = {
      count,
      nextAt: count === 1 ? 0 : performance.now() + doubledDelayMs(jobDelays, count - 1),
    };
    freePlace();
    for (const { id, clusterId } of nodes)
      await jobs.waitFor(
        await jobs.submit(ownJob('rebuild_comp', { cluster_id: String(clusterId), comp_id: String(id) })),
        signal,
      );
  }
}
