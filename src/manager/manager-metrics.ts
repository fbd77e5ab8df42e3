import { Gauge, type Metric } from 'prom-client';
import { packageVersion } from '../system/package-version.ts';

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
