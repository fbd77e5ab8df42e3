import { describe, expect, it } from 'vitest';
import { clusterId } from '../../../src/base/core/ids.ts';
import { pairText } from '../../../src/control/cli/pair-text.ts';
import { pairStatus } from '../../../src/base/core/pairs/pair-status.ts';
import type { FollowingSeen, Side } from '../../../src/base/core/pairs/side.ts';
import { problemsOfPairs } from '../../../src/features/standby/manager/alarms.ts';

const now = Date.parse('2026-03-01T12:00:00Z');

const seen = (more: Partial<FollowingSeen> = {}): FollowingSeen => ({
  at: now - 500,
  receivedUntil: now - 600,
  appliedUntil: now - 800,
  lagMs: 300,
  spoolBytes: 0,
  isConsistent: true,
  problem: null,
  ...more,
});

const settings = {
  term: 1,
  state: 'running',
  isStopped: false,
  delaySeconds: 0,
  lagLimitSeconds: 60,
} as const;

const peer: Side['peer'] = {
  ...settings,
  cluster: 7,
  clusterName: 'cluster_7',
  nickName: 'east',
  haMode: 'rbr',
  metaDb: '',
  managers: [{ hostaddr: '127.0.0.2', port: 35_001 }],
  authority: '',
  postgres: [],
  shards: [],
  role: 'primary',
  following: null,
  shardPairs: [],
};

function statusOf(more: Partial<Side> = {}) {
  const side: Side = {
    ...settings,
    cluster: clusterId(1),
    pair: '0',
    rcrId: 3,
    role: 'standby',
    isLocal: false,
    shards: [],
    following: seen(),
    peer,
    peerSeenAt: new Date(now - 4000),
    watchErrors: {},
    createdAt: new Date(0),
    ...more,
  };
  return pairStatus(side, { name: 'cluster_1', nickName: 'west' }, now);
}

/** The follower has received everything, and applied it until this many seconds ago. */
const behind = (seconds: number): FollowingSeen =>
  seen({ receivedUntil: now, appliedUntil: now - seconds * 1000, lagMs: seconds * 1000 });

describe('the state of a pair', () => {
  it.each<readonly [string, Partial<Side>]>([
    ['following', {}],
    ['following', { delaySeconds: 900, following: behind(950) }],
    ['lagging', { delaySeconds: 900, following: behind(970) }],
    // A delay must not hide that nothing arrives.
    ['lagging', { delaySeconds: 900, following: { ...behind(900), receivedUntil: now - 100_000 } }],
    ['stopped', { isStopped: true, following: behind(5000) }],
    ['failing', { isStopped: true, following: seen({ problem: 'the disk is full' }) }],
    ['failing', { following: seen({ at: now - 60_000 }) }],
    ['copying', { following: seen({ isConsistent: false }) }],
    ['cut_off', { peerSeenAt: new Date(now - 60_000) }],
    ['cut_off', { state: 'switching', peerSeenAt: new Date(now - 60_000) }],
    ['returning', { state: 'alone', role: 'primary', peer: { ...peer, state: 'returning' } }],
  ])('is %s: case %#', (state, side) => {
    expect(statusOf(side).state).toBe(state);
  });

  it('has the lag of the follower, whatever the clocks of the primary say', () => {
    const following = seen({ receivedUntil: now + 59_900, appliedUntil: now + 59_700 });
    expect(statusOf({ following })).toMatchObject({ lag_seconds: 0.3, exposed_seconds: 0.1 });
  });

  it('lets old figures grow, and calls them an estimate', () => {
    const old = now - 600_000;
    const following = seen({ at: old, receivedUntil: old, appliedUntil: old });
    const status = statusOf({ role: 'primary', following, peerSeenAt: new Date(old) });
    expect(status).toMatchObject({ lag_seconds: 600, exposed_seconds: 600, is_estimated: true });
    expect(pairText(status)).toContain('received  until 2026-03-01T11:50:00.000Z, about 10 min behind');
  });

  it('raises one alarm for a pair within one installation', () => {
    const late = { isLocal: true, following: behind(100) };
    const problems = problemsOfPairs([statusOf(late), statusOf({ ...late, role: 'primary' })]);
    expect(problems).toMatchObject([{ type: 'rcr_delay', info: { rcr_infos_id: '3' } }]);
  });
});
