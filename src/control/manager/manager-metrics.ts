import { Gauge, Histogram, type Metric } from 'prom-client';
import type { JobChange } from '../jobs/environment.ts';
import { packageVersion } from '../../base/system/package-version.ts';

/** Metrics about this manager: version and leadership. */
export function managerMetrics(isLeader: () => boolean): readonly Metric[] {
  const build = new Gauge({
    name: 'kluster_build_info',
    help: '1, with the version of this manager',
    labelNames: ['version'],
    registers: [],
  });
  build.set({ version: packageVersion() }, 1);
  const leader = new Gauge({
    name: 'kluster_manager_leader',
    help: '1 while this manager is the leader',
    registers: [],
    collect() {
      this.set(Number(isLeader()));
    },
  });
  return [build, leader];
}

const buckets = [1, 5, 15, 60, 300, 1800, 7200, 43_200];

/** How long jobs take, and how they end. */
export class JobMetrics {
  readonly #durations = new Histogram({
    name: 'kluster_job_duration_seconds',
    help: 'Seconds from the start of a job to its end, by type and status',
    labelNames: ['job_type', 'status'],
    buckets,
    registers: [],
  });

  /** For /metrics. */
  get all(): readonly Metric[] {
    return [this.#durations];
  }

  note({ job, events }: JobChange): void {
    const hasEnded = events.some((event) => event.type === 'job' && event.phase === 'ended');
    const { jobType, status, startedAt, endedAt } = job;
    // A job that was cancelled while it waited has never started.
    if (!hasEnded || startedAt === null || endedAt === null) return;
    const seconds = (endedAt.getTime() - startedAt.getTime()) / 1000;
    this.#durations.observe({ job_type: jobType, status }, Math.max(0, seconds));
  }
}
