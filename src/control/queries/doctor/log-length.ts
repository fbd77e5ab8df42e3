import { logLength, mostKeptEntries } from '../../catalog/logs/compaction.ts';
import type { DoctorCheck } from './check.ts';
import { defineFindings } from './findings.ts';
import { mapParallel } from './map-parallel.ts';
import { UnderWay } from './under-way.ts';

const finding = defineFindings({
  ddl_log_not_compacted:
    'The metadata grow, and restores and new standbys take longer. Look for "DDL log" in manager.log, and see docs/tasks/operations.md#the-ddl-log.',
});

/** A compacted log has a snapshot, and up to two times `mostKeptEntries`. */
const noticedLength = 5 * mostKeptEntries;

export const logLengthCheck: DoctorCheck = {
  isSlow: true,
  async run({ catalog }, facts, { signal }) {
    const underWay = new UnderWay(facts.catalog);
    const clusters = facts.catalog.clusters
      .map(({ cluster }) => cluster)
      .filter(({ id }) => !underWay.cluster(id));
    const notices = await mapParallel(clusters, async (cluster) => {
      // Another check reports a missing log.
      const length = await catalog.database.peek((sql) => logLength(sql, cluster), signal).catch(() => 0);
      return length < noticedLength
        ? []
        : [
            finding(
              'ddl_log_not_compacted',
              `cluster ${String(cluster.id)}`,
              `its DDL log has about ${String(length)} entries`,
            ),
          ];
    });
    return { findings: [], notices: notices.flat() };
  },
};
