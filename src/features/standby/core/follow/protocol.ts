import Type, { type Static, type TSchema } from 'typebox';
import { MetadataPosition, SequenceSpan } from '../metadata-log.ts';
import { definePeerCall, PeerAccess } from '../../../../base/core/pairs/peer.ts';
import { Address } from '../../../../base/core/pairs/side.ts';

// What the managers and the follower of a standby tell each other. Times are in µs since 1970, by the clocks of the primary
// cluster. Shards are named by their ids in the primary cluster, unless the name says otherwise.

export const followKind = 'follow-cluster';
export const dropSpoolKind = 'drop-spool';

const orNull = <Schema extends TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);
const FileName = Type.String({ pattern: '^[A-Za-z0-9][\\w.-]{0,99}$' });
const Account = Type.Object({ user: Type.String(), password: Type.String() });

export const FollowedShard = Type.Object({
  source: Type.Integer(),
  /** The shard of the standby, and its primary. */
  target: Type.Integer(),
  ...Address.properties,
  /** As `storeStart` has stored it. */
  start: FileName,
});
export type FollowedShard = Static<typeof FollowedShard>;

export const FollowerSecrets = Type.Object({
  /** The management account of the standby's shards. */
  shards: Account,
  /** The account of the standby's compute nodes on its metadata server. */
  metadata: Account,
  /** The account of the pair on the shards of the primary cluster. */
  source: Account,
  peer: PeerAccess,
});
export type FollowerSecrets = Static<typeof FollowerSecrets>;

export const Orders = Type.Union([
  Type.Object({
    goal: Type.Literal('follow'),
    delayMs: Type.Integer({ minimum: 0 }),
    /** Whether the standby refuses queries. Otherwise the follower reports an inconsistency before it causes it, and waits. */
    isClosed: Type.Optional(Type.Boolean()),
    /** The shards of the primary cluster from whose copies the standby reads no mirrored tables. */
    unused: Type.Optional(Type.Array(Type.Integer())),
  }),
  /** Receives, and applies nothing after the present round. */
  Type.Object({ goal: Type.Literal('pause') }),
  /** Applies all that the primary cluster had committed or prepared when the first order with this id came. */
  Type.Object({ goal: Type.Literal('all'), id: Type.String() }),
  /** Receives no more, and applies what has arrived, at most up to a time. */
  Type.Object({ goal: Type.Literal('arrived'), until: orNull(Type.Number()) }),
]);
export type Orders = Static<typeof Orders>;

export const FollowRequest = Type.Object({
  /** The spool. It outlasts the operation, until `drop-spool` removes it. */
  name: FileName,
  /** A follower shuts out those with lower turns. */
  turn: Type.Integer({ minimum: 1 }),
  /** The standby. */
  cluster: Type.Integer(),
  shards: Type.Array(FollowedShard, { minItems: 1 }),
  /** The primary of the standby's metadata, and the logs of the standby there. */
  metadata: Type.Object({
    ...Address.properties,
    database: Type.String(),
    commitLog: Type.String(),
    definitionLog: Type.String(),
  }),
  /** Where the metadata log begins, if no shard has stored a position in it. */
  metadataStart: MetadataPosition,
  /** `FollowerSecrets` as JSON, sealed for 'operation-passwords'. */
  sealedSecrets: Type.String(),
  /** They hold until a message brings others. */
  orders: Orders,
});
export type FollowRequest = Static<typeof FollowRequest>;

export const DropSpoolRequest = Type.Object({ name: FileName });

/** Its answer is `FollowerFacts`. */
export const FollowerMessage = Type.Object({
  orders: Orders,
  /** How long the answer may wait until the goal is reached. */
  waitMs: Type.Integer({ minimum: 0, maximum: 3000 }),
});
export type FollowerMessage = Static<typeof FollowerMessage>;

const ShardFacts = Type.Object({
  source: Type.Integer(),
  /** The transactions of the source that the standby has. Null until they have been read. */
  gtids: orNull(Type.String()),
  /** Why it must be copied again. */
  lost: orNull(Type.String()),
  /** The primary cluster has deleted it, and the standby has passed that moment. */
  isGone: Type.Boolean(),
});

/** Also the `facts` in the progress of the operation. */
export const FollowerFacts = Type.Object({
  /** All logs have arrived up to this time. */
  receivedUntil: orNull(Type.Number()),
  /** The standby is as the primary cluster was at this time. An idle standby does not store it, so a new spool starts earlier. */
  appliedUntil: orNull(Type.Number()),
  /** The age of `appliedUntil`, including a deliberate delay. */
  lagMs: orNull(Type.Number()),
  /** False until the rounds have passed the copies of the definitions and of all shards in use. Null until it is known. */
  isConsistent: orNull(Type.Boolean()),
  /** The goal `all` or `arrived` is reached. Nothing is applied any more, unless other orders come. */
  hasReached: Type.Boolean(),
  /** Why it does not receive or apply. */
  problem: orNull(Type.String()),
  spoolBytes: Type.Integer(),
  /** Those that this run has applied. */
  transactions: Type.Integer(),
  shards: Type.Array(ShardFacts),
  /** What is applied of the metadata log. */
  metadata: orNull(MetadataPosition),
  /** Shards that go out of use next. They then get no mirrored rows, so the follower waits until its orders call them unused. */
  leaving: Type.Optional(Type.Array(Type.Integer())),
  /** When `arrived` is reached: the values of sequences in the part of the log that was left out. */
  spans: Type.Array(SequenceSpan),
});
export type FollowerFacts = Static<typeof FollowerFacts>;

export const Primaries = Type.Object({
  /** The time of the metadata server. */
  now: Type.Number(),
  /** PEM. */
  authority: Type.String(),
  /** All shards of the cluster, with the primaries that its catalog has after the call has arrived. */
  shards: Type.Array(
    Type.Object({
      id: Type.Integer(),
      primary: orNull(Address),
      /** How far its clock is ahead of the metadata server's; 0 unless that is proven. Absent until it is measured. */
      aheadUs: Type.Optional(Type.Number()),
    }),
  ),
});
export type Primaries = Static<typeof Primaries>;

/** Only a primary cluster answers. */
export const readPrimaries = definePeerCall({
  name: 'read-primaries',
  change: null,
  request: Type.Object({}),
  answer: Primaries,
  deadlineMs: 5000,
});
