import { Counter, Gauge, Histogram, type Metric } from 'prom-client';
import type { CheckKind } from './check-queue.ts';

/** In ms; checks that start later than this after their due time count as overdue. */
export const overdueMs = 1000;

const buckets = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
const outageBuckets = [0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800];

/** A shard that has prepared transactions. */
export interface PreparedShard {
  readonly cluster: string;
  readonly shard: string;
  /** Age of the oldest one, since this manager has first seen it. */
  readonly seconds: number;
}

/** Metrics of the health checks: whether they run on time, and what they have found and repaired. */
export class WatchMetrics {
  readonly #counts = new Map<string, () => number>();
  readonly #outages = new Histogram({
    name: 'kluster_shard_outage_seconds',
    help: 'Duration of each time in which a shard could not commit, from the first failed check',
    labelNames: ['cluster'],
    buckets: outageBuckets,
    registers: [],
  });
  readonly #failovers = new Counter({
    name: 'kluster_failovers_total',
    help: 'Automatic changes of the primary of a shard; the outcome is done or failed',
    labelNames: ['cluster', 'shard', 'outcome'],
    registers: [],
  });
  readonly #prepared: Gauge;
  #preparedShards: () => readonly PreparedShard[] = () => [];
  readonly #lateness = new Histogram({
    name: 'kluster_watch_lateness_seconds',
    help: 'Seconds from when a check was due until it started',
    labelNames: ['watch', 'kind'],
    buckets,
    registers: [],
  });
  readonly #overdue: Gauge;

  constructor() {
    const counts = this.#counts;
    const preparedShards = (): readonly PreparedShard[] => this.#preparedShards();
    this.#prepared = new Gauge({
      name: 'kluster_prepared_transaction_age_seconds',
      help: 'Age of the oldest prepared transaction of each shard that has one',
      labelNames: ['cluster', 'shard'],
      registers: [],
      collect() {
        this.reset();
        for (const { cluster, shard, seconds } of preparedShards()) this.set({ cluster, shard }, seconds);
      },
    });
    this.#overdue = new Gauge({
      name: 'kluster_watch_overdue',
      help: `Checks that have been due for more than ${String(overdueMs / 1000)} s and have not started`,
      labelNames: ['watch'],
      registers: [],
      collect() {
        for (const [watch, count] of counts) this.set({ watch }, count());
      },
    });
  }

  /** For /metrics. */
  get all(): readonly Metric[] {
    return [this.#lateness, this.#overdue, this.#outages, this.#failovers, this.#prepared];
  }

  began(watch: string, kind: CheckKind, lateMs: number): void {
    this.#lateness.observe({ watch, kind }, lateMs / 1000);
  }

  countOverdue(watch: string, count: () => number): void {
    this.#counts.set(watch, count);
  }

  outageEnded(cluster: string, ms: number): void {
    this.#outages.observe({ cluster }, ms / 1000);
  }

  primaryChanged(labels: {
    readonly cluster: string;
    readonly shard: string;
    readonly outcome: 'done' | 'failed';
  }): void {
    this.#failovers.inc(labels);
  }

  listPrepared(list: () => readonly PreparedShard[]): void {
    this.#preparedShards = list;
  }
}
