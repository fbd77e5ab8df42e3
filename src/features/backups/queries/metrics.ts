import { archiveLag, type KnownArchive } from '../../../control/queries/archive-states.ts';
import { defineGauges, shardsOf, type GaugeSource, type Sample } from '../../../control/queries/gauges.ts';

/** One sample for each shard with a backup, and one for the metadata server. */
function archiveSamples(
  source: GaugeSource,
  value: (archive: KnownArchive) => number | null,
): readonly Sample[] {
  const shards = new Map(shardsOf(source).map(({ shard, labels }) => [shard.id, labels]));
  return source.archives.flatMap((archive) => {
    const labels =
      archive.shard === null ? { cluster: 'metadata', shard: 'metadata' } : shards.get(archive.shard);
    const found = value(archive);
    return labels === undefined || found === null ? [] : [{ labels, value: found }];
  });
}

export const backupGauges = defineGauges(
  ({ services, sql }) => services.catalog.backups.scheduled(sql),
  [
    {
      name: 'kluster_archive_lag_seconds',
      help: 'Age of the newest moment that could be restored if all machines were lost now',
      labelNames: ['cluster', 'shard'],
      samples: (_, source) => archiveSamples(source, archiveLag),
    },
    {
      name: 'kluster_archive_missing_transactions',
      help: 'Transactions that were removed before they were stored: a new backup closes the gap',
      labelNames: ['cluster', 'shard'],
      samples: (_, source) => archiveSamples(source, ({ missing }) => missing),
    },
    {
      name: 'kluster_backup_timestamp_seconds',
      help: 'When the newest backup was taken, in seconds since 1970',
      labelNames: ['cluster'],
      samples: (backups) =>
        backups.map(({ clusterName: cluster, backedUpAt }) => ({
          labels: { cluster },
          value: backedUpAt.getTime() / 1000,
        })),
    },
    {
      name: 'kluster_backup_damaged',
      help: '1 if the test restore of the newest backup has failed',
      labelNames: ['cluster'],
      samples: (backups) =>
        backups.map(({ clusterName: cluster, trial }) => ({
          labels: { cluster },
          value: Number(trial !== null && trial.error !== ''),
        })),
    },
    {
      name: 'kluster_backup_verified_timestamp_seconds',
      help: 'When the test restore of a backup succeeded last, in seconds since 1970',
      labelNames: ['cluster'],
      samples: (backups) =>
        backups.flatMap(({ clusterName: cluster, verifiedAt }) =>
          verifiedAt === null ? [] : [{ labels: { cluster }, value: verifiedAt.getTime() / 1000 }],
        ),
    },
    {
      name: 'kluster_backup_restore_seconds',
      help: 'How long the test restore of the newest backup took, summed over its shards',
      labelNames: ['cluster'],
      samples: (backups) =>
        backups.flatMap(({ clusterName: cluster, trial }) =>
          trial?.error === '' ? [{ labels: { cluster }, value: trial.seconds }] : [],
        ),
    },
  ],
);
