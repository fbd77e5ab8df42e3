import Value from 'typebox/value';
import { pairInvitations } from '../../catalog/invitations.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import { mirrored, SideView, type Side } from '../../../../base/core/pairs/side.ts';
import { definePeerHandler } from './peer-handler.ts';
import { peerOf, sideNow, writeSides, type Scope } from './sides.ts';
import { sideView } from './views.ts';

const greeting = definePeerCall({
  name: 'greet',
  change: null,
  request: SideView,
  answer: SideView,
  deadlineMs: 5000,
});

/** In ms; a view that has not changed is stored this often, so that readers can tell its age. */
const storeMs = 5000;

/** @returns the side afterwards */
async function hear(scope: Scope, side: Side, peer: SideView): Promise<Side> {
  const peerSeenAt = new Date();
  // A primary only repeats the figures of its standby.
  const isSame = Value.Equal(
    peer.role === 'primary' ? { ...peer, following: side.peer.following } : peer,
    side.peer,
  );
  // An answer can overtake an older one.
  if (peer.term < side.peer.term) return side;
  if (isSame && Math.abs(peerSeenAt.getTime() - side.peerSeenAt.getTime()) < storeMs) return side;
  const repeats = side.role === 'primary' && peer.role === 'standby' && peer.term === side.term;
  const decided = {
    isStopped: peer.isStopped,
    delaySeconds: peer.delaySeconds,
    shards: mirrored(peer.shardPairs),
    lagLimitSeconds: peer.lagLimitSeconds,
    following: peer.following,
  };
  const { cluster, pair, role, term } = side;
  await writeSides(scope, async (sides, sql) => {
    await sides.change(sql, cluster, { peer, peerSeenAt, ...(repeats && decided) }, { pair, role, term });
    if (!repeats || peer.state !== 'running') return;
    // Until now a failed `create_rcr` could be repeated with the same invitation.
    if (await sides.change(sql, cluster, { state: 'running' }, { pair, states: ['creating'] }))
      await pairInvitations.remove(sql, cluster);
  });
  return sideNow(scope, cluster);
}

export const greetingHandler = definePeerHandler(greeting, async (scope, peer) =>
  sideView(scope, await hear(scope, scope.side, peer)),
);

/**
 * The sides tell each other their roles, terms, managers and shards. Both store what they have heard.
 * @returns the side afterwards
 */
export async function greet(scope: Scope, side: Side): Promise<Side> {
  const peer = await (await peerOf(scope, side)).call(greeting, await sideView(scope, side), scope.signal);
  return { ...(await hear(scope, await sideNow(scope, side.cluster), peer)), peer };
}
