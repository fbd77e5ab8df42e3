import { unfinishedJobs } from '../../../control/catalog/inspection.ts';
import {
  clustersWithEarlierNodes,
  clustersWithoutStamps,
} from '../../../control/catalog/logs/extension-versions.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../base/core/ids.ts';
import type { JsonObject } from '../../../base/core/json.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { doubledDelayMs } from '../../../base/core/timing.ts';
import type { NextCheck } from '../../../control/ha/watch/check-queue.ts';
import {
  spread,
  WatchLoop,
  type CheckContext,
  type WatchContext,
} from '../../../control/ha/watch/watch-loop.ts';
import { ownJob } from '../../../control/jobs/directory.ts';
import type { Services } from '../../../control/jobs/services.ts';
import { readClusterAccounts } from '../../../control/missions/nodes/accounts.ts';
import { indexLock } from '../missions/chosen-tables.ts';
import { copiesTablesOf } from '../missions/give-way.ts';
import { findIndexWork, type IndexWork } from '../queries/index-work.ts';

const refreshMs = 3000;
/** In ms, between two looks at a cluster in which nothing has happened. */
const quietMs = 600_000;
const lookDelays = { firstDelayMs: 2000, maximumDelayMs: quietMs };
const jobDelays = { firstDelayMs: 60_000, maximumDelayMs: 12 * 3_600_000 };
/** After an update all clusters have work, and they share machines. */
const mostClusters = 4;
const crowdedMs = 10_000;

interface Attempts {
  readonly count: number;
  readonly nextAt: number;
}

interface Watched {
  /** The active compute nodes; none while the cluster must be left alone. */
  comps: readonly ComputeNode[];
  /** Changes when one of them restarts, perhaps with another extension or ICU. */
  processes: string;
  failedLooks: number;
  /** By the type of the job and the table, while the table needs this job. */
  attempts: Map<string, Attempts>;
}

/** Starts the jobs that rebuild indexes after an update, and that compute the rows which other programs have inserted. */
export class IndexWatch {
  readonly #services: Services;
  readonly #loop: WatchLoop<ClusterId>;
  readonly #clusters = new Map<ClusterId, Watched>();
  #withoutStamps: ReadonlySet<ClusterId> = new Set();
  #working = 0;

  constructor(context: WatchContext, services: Services) {
    this.#services = services;
    this.#loop = new WatchLoop(context, {
      subject: 'indexes of clusters',
      limits: { routine: 4, urgent: 4 },
      refreshMs,
      refresh: (signal) => this.#refresh(signal),
      check: (cluster, check) => this.#check(cluster, check),
      failed: (cluster, error) => {
        services.logger.info({ cluster, reason: errorText(error) }, 'the indexes are checked again later');
        return this.#later(cluster);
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
    const { catalog, liveness } = this.#services;
    const { all, earlier, withoutStamps, unwritable, jobs } = await catalog.database.read(
      async (sql) => ({
        all: await catalog.computeNodes.list(sql),
        earlier: await clustersWithEarlierNodes(sql),
        withoutStamps: await clustersWithoutStamps(sql),
        unwritable: await catalog.sides.unwritable(sql),
        jobs: await unfinishedJobs(sql),
      }),
      signal,
    );
    this.#withoutStamps = withoutStamps;
    const clusters = Map.groupBy(all, ({ clusterId }) => clusterId);
    for (const gone of this.#loop.removeOthers(new Set(clusters.keys()))) this.#clusters.delete(gone);
    for (const [id, nodes] of clusters) {
      const isBusy = jobs.some((job) => copiesTablesOf(id, job) || job.locks.includes(indexLock(id)));
      const comps =
        isBusy || earlier.has(id) || unwritable.has(id)
          ? []
          : nodes.filter(({ status }) => status === 'active');
      const processes = [
        withoutStamps.has(id),
        ...comps.map((comp) => liveness.instance(comp)?.pid ?? 0),
      ].join();
      const watched = this.#clusters.get(id) ?? { comps, processes, failedLooks: 0, attempts: new Map() };
      this.#clusters.set(id, watched);
      this.#loop.add(id);
      if (processes !== watched.processes) this.#loop.checkNow(id);
      watched.comps = comps;
      watched.processes = processes;
    }
  }

  async #check(cluster: ClusterId, { signal, freePlace }: CheckContext): Promise<NextCheck> {
    const watched = this.#clusters.get(cluster);
    const [first, ...others] = watched?.comps ?? [];
    if (watched === undefined || first === undefined) return spread(quietMs);
    const { compute_superuser: account } = await readClusterAccounts(this.#services, cluster, signal);
    const addressOf = ({ hostaddr, port }: ComputeNode) => ({ hostaddr, port, ...account });
    const work = await findIndexWork([addressOf(first), ...others.map(addressOf)], signal);
    if (work === null) return this.#later(cluster);
    watched.failedLooks = 0;
    const needed = jobsFor(cluster, this.#withoutStamps.has(cluster) ? { ...work, unstamped: [] } : work);
    watched.attempts = new Map([...watched.attempts].filter(([key]) => needed.has(key)));
    const due = [...needed].filter(([key]) => (watched.attempts.get(key)?.nextAt ?? 0) <= performance.now());
    if (due.length > 0 && this.#working >= mostClusters) return spread(crowdedMs);
    freePlace();
    this.#working += 1;
    try {
      for (const [key, job] of due) await this.#run(watched, { key, ...job }, signal);
    } finally {
      this.#working -= 1;
    }
    // That look forgets the attempts that have helped.
    if (due.length > 0) return { inMs: refreshMs };
    const waits = [...watched.attempts.values()].map(({ nextAt }) => nextAt - performance.now());
    return { inMs: Math.max(0, Math.min(spread(quietMs).inMs, ...waits)) };
  }

  /** Also a job that succeeds counts as an attempt: a program that inserts rows all the time must not cause jobs all the time. */
  async #run(
    { attempts }: Watched,
    { key, jobType, paras }: TableJob & { readonly key: string },
    signal: AbortSignal,
  ): Promise<void> {
    const { jobs } = this.#services;
    const { status } = await jobs.waitFor(await jobs.submit(ownJob(jobType, paras)), signal);
    const count = (attempts.get(key)?.count ?? 0) + 1;
    const isFilled = jobType === 'check_indexes' && status === 'done';
    const delayMs = isFilled ? quietMs : doubledDelayMs(jobDelays, count);
    attempts.set(key, { count: isFilled ? 0 : count, nextAt: performance.now() + delayMs });
  }

  #later(cluster: ClusterId): NextCheck {
    const watched = this.#clusters.get(cluster);
    if (watched !== undefined) watched.failedLooks += 1;
    return { inMs: doubledDelayMs(lookDelays, watched?.failedLooks ?? 1) };
  }
}

interface TableJob {
  readonly jobType: string;
  readonly paras: JsonObject;
}

/** By their type and their table. */
function jobsFor(
  cluster: ClusterId,
  { stale, unstamped, incomplete }: IndexWork,
): ReadonlyMap<string, TableJob> {
  const job = (jobType: string, table: string, more: JsonObject = {}): [string, TableJob] => [
    `${jobType} ${table}`,
    { jobType, paras: { cluster_id: String(cluster), table_list: [table], ...more } },
  ];
  return new Map([
    ...incomplete.map((table) => job('check_indexes', table, { repair: '1', only_missing: '1' })),
    ...[...stale, ...unstamped].map((table) => job('rebuild_indexes', table)),
  ]);
}
