import { unfinishedJobIds } from '../../../../control/catalog/jobs.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { changeSide, findSide, readNote, readSides, type Scope } from '../pair/sides.ts';
import { depose, isOvertaken } from './depose.ts';
import { beginFollowing, goOn } from './give-up.ts';
import { startsNote, switchJobNote, takeOverNote } from './notes.ts';
import { takeOver } from './take-over.ts';

/** In ms; then a standby follows as usual again. It can still take the role if its primary has given it up. */
const silenceMs = 15_000;

/** Acts on what the peer has said last, and completes or ends a switch whose job or call was lost. */
export async function settleSide(scope: Scope, { cluster }: Pick<Side, 'cluster'>): Promise<void> {
  const side = await findSide(scope, cluster);
  if (side === undefined) return;
  if (isOvertaken(side)) return depose(scope, cluster);
  return side.role === 'primary' ? settlePrimary(scope, side) : settleStandby(scope, side);
}

async function settlePrimary(scope: Scope, { cluster, term, state, peer }: Side): Promise<void> {
  if (state === 'alone' && peer.role === 'standby' && peer.term === term && peer.state === 'running')
    await changeSide(scope, cluster, { state: 'running' }, { role: 'primary', term, states: ['alone'] });
  if (state !== 'switching') return;
  const isLeft = await readSides(scope, async (sides, sql) => {
    const job = await sides.note(sql, cluster, switchJobNote);
    return job !== undefined && !(await unfinishedJobIds(sql)).some((id) => id === job);
  });
  if (isLeft) await goOn(scope, cluster, 'running');
}

async function settleStandby(scope: Scope, { cluster, term, state, peer, peerSeenAt }: Side): Promise<void> {
  if (state === 'promoting') {
    const next = await readNote(scope, cluster, takeOverNote);
    return next === undefined ? undefined : takeOver(scope, cluster, next);
  }
  if (state !== 'running' && state !== 'switching') return;
  if (peer.role === 'standby' && peer.term === term + 1 && peer.state !== 'promoting')
    return takeOver(scope, cluster, peer.term);
  if (state === 'running') return;
  if ((await readNote(scope, cluster, startsNote)) !== undefined) return beginFollowing(scope, cluster);
  if (peer.state !== 'switching' || Date.now() - peerSeenAt.getTime() > silenceMs)
    await changeSide(scope, cluster, { state: 'running' }, { role: 'standby', term, states: ['switching'] });
}
