import type { ShardId } from '../../../base/core/ids.ts';
import type { Side } from '../../../base/core/pairs/side.ts';

interface OwnShard {
  readonly id: ShardId;
  /** False while compute nodes use it for mirrored tables only. */
  readonly isInUse: boolean;
}

/** What the follower has found out, by the ids that the primary cluster has for its shards. */
export interface ShardFindings {
  /** Their logs cannot be followed any more. */
  readonly lost: readonly number[];
  /** The standby has passed the moment at which they were deleted. */
  readonly gone: readonly number[];
}

/** What must happen so that a cluster has the shards of its pair. */
export interface ShardWork {
  /** Own shards that get a copy of a shard of the peer. */
  readonly copied: readonly { readonly own: ShardId; readonly peer: number }[];
  /** Shards of the peer for which a shard must be made. */
  readonly added: readonly number[];
  readonly removed: readonly ShardId[];
}

export const hasWork = ({ copied, added, removed }: ShardWork): boolean =>
  copied.length + added.length + removed.length > 0;

type Seen = Pick<Side, 'role' | 'state' | 'shards'> & { readonly peer: Pick<Side['peer'], 'shards'> };

export function shardWork(side: Seen, own: readonly OwnShard[], { lost, gone }: ShardFindings): ShardWork {
  const pairs = side.shards.filter((pair) => own.some(({ id }) => id === pair.own));
  const peerHas = (shard: number): boolean => side.peer.shards.some(({ id }) => id === shard);
  if (side.role === 'primary') {
    // A former standby made them for shards that never came into use, or that the other side was deleting.
    const unused = pairs.filter((pair) => own.some(({ id, isInUse }) => id === pair.own && !isInUse));
    const removed = unused.filter(({ peer }) => side.state === 'alone' || !peerHas(peer));
    return { copied: [], added: [], removed: removed.map((pair) => pair.own) };
  }
  const needsCopy = pairs.filter(({ peer, state }) => state === 'copying' || lost.includes(peer));
  // A shard that is being deleted has no primary.
  const unpaired = side.peer.shards
    .filter(({ id, primary }) => primary !== null && !pairs.some(({ peer }) => peer === id))
    .map(({ id }) => id);
  const spare = own.map(({ id }) => id).filter((id) => !pairs.some((pair) => pair.own === id));
  const reused = spare.flatMap((id, index) => {
    const peer = unpaired[index];
    return peer === undefined ? [] : [{ own: id, peer }];
  });
  const ended = pairs.filter(
    ({ peer, state }) => !peerHas(peer) && (state === 'copying' || gone.includes(peer)),
  );
  const removed = [...ended.map((pair) => pair.own), ...spare.slice(reused.length)];
  return {
    copied: [
      ...needsCopy.filter(({ peer }) => peerHas(peer)).map((pair) => ({ own: pair.own, peer: pair.peer })),
      ...reused,
    ],
    added: unpaired.slice(reused.length),
    // A cluster needs a shard. The next job finds it again.
    removed: removed.length === own.length ? removed.slice(1) : removed,
  };
}
