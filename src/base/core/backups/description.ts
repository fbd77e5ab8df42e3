import Type, { type Static } from 'typebox';

/** The backup of one server group: a shard, or the metadata server with the metadata of the cluster. */
export const BackupImage = Type.Object({
  /** Id of the shard; 0: the metadata server. */
  shardId: Type.Integer(),
  name: Type.String(),
  /** Folder in the backup storage. */
  folder: Type.String(),
  image: Type.String(),
  takenAt: Type.String(),
  /** Size of all files, and size of the newly stored ones. */
  bytes: Type.Integer(),
  newBytes: Type.Integer(),
});
export type BackupImage = Static<typeof BackupImage>;

/** The images of a backup without the one of the metadata server, by the ids of their shards. */
export const shardImages = ({
  images,
}: {
  readonly images: readonly BackupImage[];
}): readonly BackupImage[] =>
  images.filter(({ shardId }) => shardId !== 0).toSorted((a, b) => a.shardId - b.shardId);

/**
 * Description of a cluster's backups in the backup storage, so that an installation without other data can
 * restore them. It is in `backups/<installation>/<cluster>/list`.
 */
export const BackupDescription = Type.Object({
  format: Type.Literal(1),
  /** As in the installation that has created the backups. */
  cluster: Type.Object({ id: Type.Integer(), name: Type.String(), nickName: Type.String() }),
  backups: Type.Array(
    Type.Object({
      /** ISO 8601. */
      takenAt: Type.String(),
      series: Type.String(),
      isEncrypted: Type.Boolean(),
      images: Type.Array(BackupImage),
    }),
  ),
});
export type BackupDescription = Static<typeof BackupDescription>;
