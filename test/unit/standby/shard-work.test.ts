import { expect, test } from 'vitest';
import { shardId } from '../../../src/base/core/ids.ts';
import { shardWork } from '../../../src/features/standby/core/shard-work.ts';
import type { Side } from '../../../src/base/core/pairs/side.ts';

interface Case {
  readonly role?: Side['role'];
  readonly state?: Side['state'];
  /** Own shard n is paired with shard n + 10 of the peer. */
  readonly paired?: readonly number[];
  readonly copying?: readonly number[];
  readonly own?: readonly number[];
  readonly unused?: readonly number[];
  readonly peer?: readonly number[];
  readonly closing?: readonly number[];
  readonly lost?: readonly number[];
  readonly gone?: readonly number[];
}

function workOf(given: Case) {
  const { role = 'standby', state = 'running', paired = [1, 2], own = paired, peer = [11, 12] } = given;
  const { copying = [], unused = [], closing = [], lost = [], gone = [] } = given;
  const shards = paired.map((id) => ({
    own: shardId(id),
    peer: id + 10,
    state: copying.includes(id) ? ('copying' as const) : ('following' as const),
    start: 'first',
  }));
  const views = peer.map((id) => ({
    id,
    name: `shard_${String(id)}`,
    primary: closing.includes(id) ? null : { hostaddr: '127.0.0.1', port: id },
    nodes: [],
    version: null,
  }));
  const owned = own.map((id) => ({ id: shardId(id), isInUse: !unused.includes(id) }));
  return shardWork({ role, state, shards, peer: { shards: views } }, owned, { lost, gone });
}

test.each<[string, Case, object]>([
  ['equal shards need nothing', {}, {}],
  ['a new shard is added', { peer: [11, 12, 13] }, { added: [13] }],
  ['a shard that is being deleted is not added', { peer: [11, 12, 13], closing: [13] }, {}],
  ['a lost shard is copied again', { lost: [12] }, { copied: [{ own: 2, peer: 12 }] }],
  ['a failed copy is repeated', { copying: [1] }, { copied: [{ own: 1, peer: 11 }] }],
  ['a deleted shard stays until the standby has passed its deletion', { peer: [11] }, {}],
  ['also when its logs are lost', { peer: [11], lost: [12] }, {}],
  ['then it is removed', { peer: [11], gone: [12] }, { removed: [2] }],
  ['a deleted shard without data is removed at once', { peer: [11], copying: [2] }, { removed: [2] }],
  [
    'a surplus shard takes a new one',
    { own: [1, 2, 3], peer: [11, 12, 14] },
    { copied: [{ own: 3, peer: 14 }] },
  ],
  ['another surplus shard is removed', { own: [1, 2, 3] }, { removed: [3] }],
  ['the last shard stays', { paired: [1], peer: [], gone: [11] }, {}],
  ['a primary copies nothing', { role: 'primary', peer: [11, 12, 13], lost: [11], gone: [12] }, {}],
  [
    'a primary keeps the shard that it is adding',
    { role: 'primary', state: 'alone', own: [1, 2, 3], unused: [3] },
    {},
  ],
  ['a primary keeps the shard that it is deleting', { role: 'primary', unused: [2] }, {}],
  [
    'a promotion ends a shard that was never used',
    { role: 'primary', state: 'alone', unused: [2] },
    { removed: [2] },
  ],
  ['so does a switch, for a deleted shard', { role: 'primary', peer: [11], unused: [2] }, { removed: [2] }],
])('%s', (_, given, work) => {
  expect(workOf(given)).toEqual({ copied: [], added: [], removed: [], ...work });
});
