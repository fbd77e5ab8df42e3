import Type, { type Static } from 'typebox';
import { BackupImage } from '../../../../base/core/backups/description.ts';
import { clusterId, type ClusterId } from '../../../../base/core/ids.ts';
import { namedComp } from '../../../../control/missions/clusters/update-compute-nodes.ts';

const named = Type.Object({ id: Type.Integer(), name: Type.String() });

/** The decisions of a restore. */
export const restorePrepared = Type.Object({
  source: named,
  /** Id of the source cluster in the installation that made the backup, if it was another one. */
  importedId: Type.Optional(Type.Integer()),
  isEncrypted: Type.Optional(Type.Boolean()),
  target: named,
  storage: Type.String(),
  /** In µs since 1970. */
  until: Type.Integer(),
  /** The earliest time that can be restored, in µs since 1970. Absent in jobs of earlier versions. */
  earliest: Type.Optional(Type.Integer()),
  /** Of all shards that the cluster may have had at that time, by their ids. Absent in jobs of earlier versions. */
  images: Type.Optional(Type.Array(BackupImage)),
  /** Absent in jobs of earlier versions, whose plans lack this step. */
  clearsDatabases: Type.Optional(Type.Boolean()),
  /** Likewise. */
  awaitsUndo: Type.Optional(Type.Boolean()),
  /** Each target shard that may get data, with the image that it gets if all are needed: see `placement.ts`. */
  shards: Type.Array(Type.Object({ ...named.properties, image: BackupImage })),
  /** Target shards without data. */
  spare: Type.Array(Type.Integer()),
  metadata: BackupImage,
  comps: Type.Array(namedComp),
});
export type RestorePrepared = Static<typeof restorePrepared>;
/** The cluster whose key encrypts the backup; null without encryption. */
export const keyOf = ({ source, isEncrypted }: RestorePrepared): ClusterId | null =>
  isEncrypted === true ? clusterId(source.id) : null;

export type RestoredShard = RestorePrepared['shards'][number];

/** Result of an agent's `restore-image` operation. */
export const restoredImage = Type.Object({
  gtids: Type.String(),
  /** Prepared branches of transactions over several shards that have no decision yet. */
  prepared: Type.Array(Type.String()),
});

export const stepPaths = {
  archive: 'cluster_restore/archive',
  data: (shard: number) => `cluster_restore/data/shard_${String(shard)}`,
  cut: 'cluster_restore/cut',
  settle: 'cluster_restore/settle',
  define: 'cluster_restore/define',
} as const;
