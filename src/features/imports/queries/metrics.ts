import type { ImportStatus } from '../../../base/core/imports/import-status.ts';
import { defineGauges, type GaugeOf } from '../../../control/queries/gauges.ts';
import { importStatus } from './list-imports.ts';

/** One sample for each import that has not ended. */
const importMetric = (
  name: string,
  help: string,
  value: (one: ImportStatus) => number | null,
): GaugeOf<readonly ImportStatus[]> => ({
  name,
  help,
  labelNames: ['cluster', 'database'],
  samples: (imports, { trees }) =>
    imports.flatMap((one) => {
      const cluster = trees.find((tree) => tree.cluster.id === one.cluster_id)?.cluster.name;
      const found = one.ended_at === null ? value(one) : null;
      return cluster === undefined || found === null
        ? []
        : [{ labels: { cluster, database: one.database }, value: found }];
    }),
});

export const importGauges = defineGauges<readonly ImportStatus[]>(
  async ({ services, sql }) => (await services.catalog.imports.watched(sql)).map((one) => importStatus(one)),
  [
    importMetric(
      'kluster_import_problem',
      '1 while an import has stopped, or its changes do not flow',
      ({ problem }) => Number(problem !== null),
    ),
    importMetric(
      'kluster_import_lag_seconds',
      'Age of the oldest change that an import has not applied yet, in either direction',
      (one) => one.lag_seconds,
    ),
    importMetric(
      'kluster_import_slot_bytes',
      'WAL that the source keeps for an import',
      (one) => one.slot_bytes,
    ),
    importMetric(
      'kluster_import_slot_limit_bytes',
      'The size of the kept WAL at which an import stops',
      (one) => one.slot_limit_bytes,
    ),
  ],
);
