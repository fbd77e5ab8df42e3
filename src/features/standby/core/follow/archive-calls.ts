import Type, { type Static } from 'typebox';
import { BackupPlace } from '../../../backups/core/operations.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';

// How a follower gets transactions from the archive of the primary cluster's binary logs. An agent of the primary cluster
// reads the backup storage, so its address and its keys stay at that site.

export const readArchiveKind = 'read-archive';
/** Before compression. */
export const portionBytes = 2 * 1024 * 1024;

const Wish = Type.Object({
  /** Chosen by the follower. A new reading of a shard ends the former one on the same machine. */
  reading: Type.String({ maxLength: 100 }),
  /** The GTIDs that the follower has. */
  known: Type.String(),
  /** Those that it needs. The primary of the shard has executed all of them. */
  wanted: Type.String(),
});

export const ReadArchiveRequest = Type.Object({ ...Wish.properties, place: BackupPlace });

/** Portions count from 0. Only the last one can be asked for again. */
export const PortionRequest = Type.Object({ reading: Wish.properties.reading, portion: Type.Integer() });
export type PortionRequest = Static<typeof PortionRequest>;

export const ArchiveFailure = Type.Object({
  /** `absent`: the cluster has no backups. `incomplete`: a gap, or a damaged file. */
  failure: Type.Enum(['absent', 'incomplete', 'unreadable']),
  reason: Type.String(),
});
export type ArchiveFailure = Static<typeof ArchiveFailure>;

export const PortionAnswer = Type.Union([
  Type.Object({
    /** Deflated, in base64. All portions together are the events of the wanted transactions. */
    events: Type.String(),
    /** Of each event that ends in this portion. */
    checksumBytes: Type.Enum([0, 4]),
  }),
  /** The storage is slow: ask again. */
  Type.Object({ isPending: Type.Literal(true) }),
  ArchiveFailure,
]);
export type PortionAnswer = Static<typeof PortionAnswer>;

export const openArchive = definePeerCall({
  name: 'open-archive',
  change: null,
  request: Type.Object({
    ...Wish.properties,
    shard: Type.Integer(),
    /** Each attempt uses the next machine, because some may not reach the storage. */
    attempt: Type.Integer({ minimum: 0 }),
  }),
  /** The storage node whose agent reads. */
  answer: Type.Union([Type.Object({ node: Type.Integer() }), ArchiveFailure]),
  deadlineMs: 60_000,
});

export const readArchive = definePeerCall({
  name: 'read-archive',
  change: null,
  request: Type.Object({ ...PortionRequest.properties, shard: Type.Integer(), node: Type.Integer() }),
  answer: PortionAnswer,
  deadlineMs: 120_000,
});
