import Type, { type Static, type TSchema } from 'typebox';
import { shardId, type ClusterId, type ShardId } from '../ids.ts';
import { haModes } from '../model.ts';

export const sideRoles = ['primary', 'standby'] as const;
export type SideRole = (typeof sideRoles)[number];

/**
 * - `creating`: `create_rcr` runs.
 * - `running`: the standby follows the primary, unless it is stopped.
 * - `switching`: the sides exchange their roles.
 * - `promoting`: a standby applies what has arrived, and opens.
 * - `alone`: a promoted primary, which its peer does not follow yet.
 * - `deposed`: a primary that has learned of a primary with a higher term.
 * - `returning`: a deposed primary becomes the standby.
 * - `deleting`: `delete_rcr` runs.
 */
export const sideStates = [
  'creating',
  'running',
  'switching',
  'promoting',
  'alone',
  'deposed',
  'returning',
  'deleting',
] as const;
export type SideState = (typeof sideStates)[number];

export const Address = Type.Object({ hostaddr: Type.String(), port: Type.Integer() });

const orNull = <Schema extends TSchema>(schema: Schema) => Type.Union([schema, Type.Null()]);

const shardPairStates = ['copying', 'following'] as const;

/** A shard of this side, and the id that the peer has for the shard with the same rows. */
export interface ShardPair {
  readonly own: ShardId;
  readonly peer: number;
  /** The follower leaves a shard alone while it is copied. */
  readonly state: (typeof shardPairStates)[number];
  /** Names the copy or the switch since which the shard of the standby follows; empty before. */
  readonly start: string;
}

export const ShardView = Type.Object({
  id: Type.Integer(),
  name: Type.String(),
  /** Null while it has none. */
  primary: orNull(Address),
  /** The nodes that are in use, with the primary. */
  nodes: Type.Array(Address),
  /** MySQL of the primary; null while its agent is silent. */
  version: orNull(Type.String()),
  /** Of the primary's processor, if it is known. */
  architecture: Type.Optional(Type.String()),
});
export type ShardView = Static<typeof ShardView>;

/** What an installation says about one of its clusters. */
export const ClusterView = Type.Object({
  cluster: Type.Integer(),
  clusterName: Type.String(),
  nickName: Type.String(),
  haMode: Type.Enum(haModes),
  /** `ip:port,…` of the metadata servers. It names the installation; nobody connects to it. */
  metaDb: Type.String(),
  /** The APIs of the managers. */
  managers: Type.Array(Address),
  /** PEM. The database servers have certificates of these CAs. */
  authority: Type.String(),
  shards: Type.Array(ShardView),
  /** The versions of the compute nodes whose agents answer. */
  postgres: Type.Array(Type.String()),
  /** The oldest extension of the compute nodes: 9 for 1.9. Managers that know no compacted DDL logs do not send it. */
  extensionMinor: Type.Optional(Type.Integer()),
});
export type ClusterView = Static<typeof ClusterView>;

/** In ms since 1970, within what a `Date` can be. */
const Time = Type.Number({ minimum: -1e15, maximum: 1e15 });

/** How far the standby has come. Times are in ms since 1970. */
export const FollowingSeen = Type.Object({
  /** When the figures were taken, by the clock of the standby's manager. */
  at: Time,
  /** By the clocks of the primary cluster. */
  receivedUntil: orNull(Time),
  appliedUntil: orNull(Time),
  /** It includes the deliberate delay. */
  lagMs: orNull(Type.Number()),
  spoolBytes: Type.Number(),
  isConsistent: Type.Boolean(),
  problem: orNull(Type.String()),
  /** The transactions of the primary's metadata server that the standby has passed. */
  metadataGtids: Type.Optional(Type.String()),
});
export type FollowingSeen = Static<typeof FollowingSeen>;

/** What a side tells its peer. */
export const SideView = Type.Object({
  ...ClusterView.properties,
  role: Type.Enum(sideRoles),
  term: Type.Integer(),
  state: Type.Enum(sideStates),
  isStopped: Type.Boolean(),
  delaySeconds: Type.Integer(),
  lagLimitSeconds: Type.Integer(),
  following: orNull(FollowingSeen),
  /** `own` is a shard of the side that speaks. */
  shardPairs: Type.Array(
    Type.Object({
      own: Type.Integer(),
      peer: Type.Integer(),
      state: Type.Enum(shardPairStates),
      start: Type.String(),
    }),
  ),
});
export type SideView = Static<typeof SideView>;

/** What can change about a side. */
export interface ChangeableSide {
  readonly role: SideRole;
  /** Each switch and each promotion raises it. */
  readonly term: number;
  readonly state: SideState;
  /** The standby decides this and the next four members. The primary repeats them. */
  readonly isStopped: boolean;
  readonly delaySeconds: number;
  /** A longer lag, beside the delay, raises an alarm. */
  readonly lagLimitSeconds: number;
  readonly shards: readonly ShardPair[];
  readonly following: FollowingSeen | null;
  /** What the peer has said about itself last. It may be old. */
  readonly peer: SideView;
  readonly peerSeenAt: Date;
}

/** The record of one cluster of a pair. */
export interface Side extends ChangeableSide {
  readonly cluster: ClusterId;
  /** 16 random hexadecimal digits, the same on both sides. */
  readonly pair: string;
  /** The row of `cluster_rcr_infos`. */
  readonly rcrId: number;
  /** Whether the peer belongs to this installation. */
  readonly isLocal: boolean;
  /** By the subject of the watch. */
  readonly watchErrors: Readonly<Record<string, string>>;
  readonly createdAt: Date;
}

/** The shard map of the peer, as this side sees it. */
export const mirrored = (pairs: SideView['shardPairs']): readonly ShardPair[] =>
  pairs.map(({ own, peer, ...rest }) => ({ ...rest, own: shardId(peer), peer: own }));

/** Whether jobs may change the rows, definitions and shards of the cluster. */
export const takesWrites = ({ role, state }: Pick<Side, 'role' | 'state'>): boolean =>
  role === 'primary' && ['creating', 'running', 'alone', 'deleting'].includes(state);

/** A value that one part of the work stores with a side. It ends with the pair. */
export interface SideNote<Schema extends TSchema> {
  readonly name: string;
  readonly schema: Schema;
}

export const defineSideNote = <Schema extends TSchema>(name: string, schema: Schema): SideNote<Schema> => ({
  name,
  schema,
});
