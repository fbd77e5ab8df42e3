import type { PairStatus } from '../../../base/core/pairs/pair-status.ts';
import { defineGauges, type GaugeOf } from '../../../control/queries/gauges.ts';
import { readPairs } from '../../../control/queries/pairs.ts';

interface PairMetric {
  readonly name: string;
  readonly help: string;
  /** Beside `cluster` and `role`. */
  readonly labels?: (one: PairStatus) => Readonly<Record<'state', string>>;
  readonly value: (one: PairStatus) => number | null;
}

/** Both sites have them, so that an alert also fires when one of them is lost. */
const pairMetrics: readonly PairMetric[] = [
  {
    name: 'kluster_standby_state',
    help: '1 for each cluster of a pair, with its role and state (docs/tasks/standby.md)',
    labels: ({ state }) => ({ state }),
    value: () => 1,
  },
  {
    name: 'kluster_standby_lag_seconds',
    help: 'Age of the moment that the standby shows, with its delay',
    value: (one) => one.lag_seconds,
  },
  {
    name: 'kluster_standby_exposed_seconds',
    help: 'Seconds of commits that the standby would lack if the primary were lost now',
    value: (one) => one.exposed_seconds,
  },
  {
    name: 'kluster_standby_delay_seconds',
    help: 'The deliberate delay of the standby',
    value: (one) => one.delay_seconds,
  },
  {
    name: 'kluster_standby_spool_bytes',
    help: 'Changes that the standby has received, and keeps on disk until they are applied',
    value: (one) => one.spool_bytes,
  },
];

const ofPairs = pairMetrics.map(({ name, help, labels, value }): GaugeOf<readonly PairStatus[]> => ({
  name,
  help,
  labelNames: ['cluster', 'role', ...(labels === undefined ? [] : ['state'])],
  samples: (pairs, { trees }) =>
    pairs.flatMap((one) => {
      const cluster = trees.find((tree) => tree.cluster.id === one.cluster_id)?.cluster.name;
      const found = value(one);
      return cluster === undefined || found === null
        ? []
        : [{ labels: { cluster, role: one.role, ...labels?.(one) }, value: found }];
    }),
}));

export const pairGauges = defineGauges(({ services, sql }) => readPairs(services.catalog, sql), ofPairs);
