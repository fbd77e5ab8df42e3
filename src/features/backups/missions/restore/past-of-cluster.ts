import Type, { type Static } from 'typebox';
import { ClusterDefinitions } from '../../../../control/catalog/logs/definitions.ts';
import { PastMove } from '../../../../control/catalog/moves/move-plan.ts';
import { BackupPlace } from '../../core/operations.ts';

const StoredImage = Type.Object({ place: BackupPlace, image: Type.String() });

/** The image of a shard or of the metadata, and what shows whether the logs after it are complete. */
export const RestoredLogs = Type.Object({
  ...StoredImage.properties,
  /** All transactions that the server has committed; absent if it has not answered. */
  executed: Type.Optional(Type.String()),
  /** Its first image after the restored time; only if the server has not confirmed that its logs are stored. */
  next: Type.Optional(StoredImage),
});
export type RestoredLogs = Static<typeof RestoredLogs>;

/** A shard of the restored cluster. */
export const CutShard = Type.Object({
  shard: Type.Integer(),
  ...RestoredLogs.properties,
  /** Whether everything that the shard had committed after the restored time is known to be stored. */
  isComplete: Type.Optional(Type.Boolean()),
});
export type CutShard = Static<typeof CutShard>;

export const Cut = Type.Object({
  /**
   * By shard: the GTID of the first transaction that is not restored, and its commit time (µs since 1970).
   */
  ends: Type.Array(Type.Object({ shard: Type.Integer(), before: Type.String(), at: Type.Number() })),
  commits: Type.Array(Type.String()),
  aborts: Type.Array(Type.String()),
});

/** Result of the operation `read-past`. */
export const pastOfCluster = Type.Object({
  /** The branches whose transactions had a decision to commit. */
  commits: Type.Array(Type.String()),
  definitions: ClusterDefinitions,
  cut: Cut,
  /** Of the servers that made the images of the shards. Absent in results of earlier versions. */
  versions: Type.Optional(Type.Array(Type.String())),
  /** Of the servers that made the last restored commits. Absent in results of earlier versions. */
  logVersions: Type.Optional(Type.Array(Type.String())),
  /** Ids of the shards that applications used. Absent in results of earlier versions, like `moves`. */
  used: Type.Optional(Type.Array(Type.Integer())),
  moves: Type.Optional(Type.Array(PastMove)),
  /** See `readPastDrops`. Absent in results of earlier versions. */
  drops: Type.Optional(Type.Array(Type.Integer())),
  /** Absent in results of earlier versions. */
  wasStandby: Type.Optional(Type.Boolean()),
  /** Notes about logs whose end could not be checked. Absent in results of earlier versions. */
  doubts: Type.Optional(Type.Array(Type.String())),
});
