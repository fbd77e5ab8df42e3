import Type, { type Static } from 'typebox';
import type { BackupSeries } from '../../../../base/core/backups/folders.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';

/** The decisions of a backup job. */
export const backupPrepared = Type.Object({
  clusterId: Type.Optional(Type.Integer()),
  clusterName: Type.String(),
  /** See `BackupSeries`. */
  series: Type.Optional(Type.String()),
  isEncrypted: Type.Optional(Type.Boolean()),
  storage: Type.String(),
  /** Absent for the metadata server alone, and in jobs of earlier versions. */
  retention: Type.Optional(Type.Object({ days: Type.Integer(), images: Type.Integer() })),
  shards: Type.Array(
    Type.Object({
      id: Type.Integer(),
      name: Type.String(),
      /** The new shard of a split, which is removed if the split is undone. */
      isProvisional: Type.Optional(Type.Boolean()),
    }),
  ),
});
export type BackupPrepared = Static<typeof backupPrepared>;
/** Data that all parts of a backup share. */
export type BackedUpCluster = Omit<BackupPrepared, 'shards'>;

/** The folder of the backup and the cluster whose key encrypts it; null without encryption. */
export function seriesOf({
  clusterId: id,
  clusterName,
  series = '',
  isEncrypted = false,
}: BackedUpCluster): BackupSeries & { readonly keyOf: ClusterId | null } {
  return { clusterName, series, keyOf: isEncrypted && id !== undefined ? clusterId(id) : null };
}

/** Result of an agent's `store-image` operation. */
export const storedImage = Type.Object({
  id: Type.String(),
  takenAt: Type.String(),
  gtids: Type.String(),
  bytes: Type.Integer(),
  newBytes: Type.Integer(),
  /** Ids of the images that remain in the storage. */
  kept: Type.Array(Type.String()),
});

export const stepPaths = {
  shard: (id: number) => `manual_backup_cluster/store/shard_${String(id)}`,
  metadata: 'manual_backup_cluster/store/metadata',
} as const;
