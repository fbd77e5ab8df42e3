import Type from 'typebox';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { Closure } from '../../../../base/core/model.ts';
import { definePeerCall } from '../../../../base/core/pairs/peer.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { clusterText } from '../../../../base/core/pairs/suitability.ts';
import { enforceClosure, withoutChecks } from '../closure/close.ts';
import { dismissFollower } from '../keep/follower.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import { writeSides, type Scope } from '../pair/sides.ts';
import { drillNote } from './notes.ts';

const replacedBy = ({ peer }: Side): Closure => ({
  refuses: 'writes',
  reason: `${clusterText(peer)} was promoted, and is the primary cluster now`,
  hint: 'Connect to the primary cluster. kluster standby return makes this cluster its standby.',
});

/** Whether the peer has gone on without this side. The standby of the next term only waits for this side to open. */
export function isOvertaken({ role, term, state, peer }: Side): boolean {
  if (state === 'promoting') return peer.role === 'primary' && peer.term > term + 1;
  const isSettled = state === 'deposed' || state === 'returning' || state === 'deleting';
  return !isSettled && peer.term > term && (role === 'primary' || peer.role === 'primary');
}

/** @returns false if nothing was to be done */
export function recordDeposed(
  scope: Scope,
  cluster: ClusterId,
  isDue: (side: Side) => boolean,
): Promise<boolean> {
  const { catalog, logger } = scope.services;
  return writeSides(scope, async (sides, sql) => {
    const side = await sides.lock(sql, cluster);
    if (side === undefined || !isDue(side)) return false;
    await sides.change(sql, cluster, { state: 'deposed' });
    await sides.setNote(sql, cluster, drillNote, undefined);
    if (side.role === 'primary') await catalog.closures.set(sql, cluster, replacedBy(side));
    logger.warn({ cluster }, `the cluster refuses writes from now on: ${replacedBy(side).reason}`);
    return true;
  });
}

export async function depose(scope: Scope, cluster: ClusterId, isDue = isOvertaken): Promise<void> {
  if (!(await recordDeposed(scope, cluster, isDue))) return;
  await dismissFollower(scope, cluster);
  // At once, because a check of a damaged shard can take seconds. And again, because such a check may open the shard.
  await Promise.allSettled([enforceClosure(scope, cluster)]);
  await withoutChecks(scope, cluster, () => enforceClosure(scope, cluster, false));
}

/** The standby is being promoted for this term, and cannot go back. */
export const deposeCall = definePeerCall({
  name: 'depose',
  change: 'depose the primary cluster',
  request: Type.Object({ term: Type.Integer() }),
  answer: Type.Null(),
  deadlineMs: 2500,
});

export const deposeHandler = definePeerHandler(deposeCall, async (scope, { term }) => {
  await depose(scope, scope.side.cluster, (side) => {
    // Whoever has begun to delete the pair did not know of this promotion.
    const state = side.state === 'deleting' && side.peer.term <= side.term ? 'running' : side.state;
    return isOvertaken({ ...side, state, peer: { ...side.peer, role: 'primary', term } });
  });
  return null;
});
