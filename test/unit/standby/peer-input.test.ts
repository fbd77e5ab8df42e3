import Type from 'typebox';
import Value from 'typebox/value';
import { describe, expect, it } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { clusterId } from '../../../src/base/core/ids.ts';
import { pairLine, pairText } from '../../../src/control/cli/pair-text.ts';
import { pairStatus } from '../../../src/base/core/pairs/pair-status.ts';
import { definePeerCall, peerThrough, type CallReply } from '../../../src/base/core/pairs/peer.ts';
import { SideView, type FollowingSeen, type Side } from '../../../src/base/core/pairs/side.ts';

/** The other site is trusted with one cluster. What it says must not harm the rest of the installation. */

const now = Date.parse('2026-03-01T12:00:00Z');
const call = definePeerCall({
  name: 'greet',
  change: null,
  request: Type.Null(),
  answer: Type.Null(),
  deadlineMs: 5000,
});

const errorAfter = (reply: CallReply): Promise<unknown> =>
  peerThrough({ pair: '0', cluster: 1, secret: 's' }, () => Promise.resolve(reply))
    .call(call, null, AbortSignal.timeout(5000))
    .then(
      () => expect.fail('the call has succeeded'),
      (error: unknown) => error,
    );

const settings = {
  term: 1,
  state: 'running',
  isStopped: false,
  delaySeconds: 0,
  lagLimitSeconds: 60,
} as const;

const standbyView = (following: Partial<FollowingSeen>): SideView => ({
  ...settings,
  cluster: 7,
  clusterName: 'cluster_7',
  nickName: 'west',
  haMode: 'rbr',
  metaDb: '',
  managers: [],
  authority: '',
  postgres: [],
  shards: [],
  role: 'standby',
  shardPairs: [],
  following: {
    at: now,
    receivedUntil: now,
    appliedUntil: now,
    lagMs: 0,
    spoolBytes: 0,
    isConsistent: true,
    problem: null,
    ...following,
  },
});

/** Of the primary, which repeats the figures of its standby. */
function statusAfter(peer: SideView) {
  const side: Side = {
    ...settings,
    cluster: clusterId(1),
    pair: '0',
    rcrId: 1,
    role: 'primary',
    isLocal: false,
    shards: [],
    following: peer.following,
    peer,
    peerSeenAt: new Date(now),
    watchErrors: {},
    createdAt: new Date(0),
  };
  return pairStatus(side, { name: 'cluster_1', nickName: 'east' }, now);
}

describe('an error of the other site', () => {
  it.each(['stale_epoch', 'not_leader', 'unauthorized'])('does not become %s of this site', async (kind) => {
    expect(await errorAfter({ error: { kind, message: 'no' } })).not.toMatchObject({ kind });
  });

  it('keeps a kind that is about the pair', async () => {
    const kind = 'pair_refused';
    expect(await errorAfter({ error: { kind, message: 'no' } })).toMatchObject({ kind });
  });

  it('is shortened, because logs and the catalog store it', async () => {
    const error = await errorAfter({ error: { kind: 'pair_wrong_state', message: 'x'.repeat(5_000_000) } });
    expect(errorText(error).length).toBeLessThan(20_000);
  });

  it('does not repeat an answer of an unknown form', async () => {
    expect(errorText(await errorAfter({ answer: { password: 'hunter22' } }))).not.toContain('hunter22');
  });
});

describe('a greeting', () => {
  it.each<Partial<FollowingSeen>>([{ receivedUntil: now * 1e6 }, { appliedUntil: now * 1e6 }, { at: -1e16 }])(
    'with the impossible time %j is refused, or still gives a status',
    (following) => {
      const view = standbyView(following);
      expect(() => Value.Check(SideView, view) && statusAfter(view)).not.toThrow();
    },
  );

  it('brings no control characters to the terminal', () => {
    const text = 'a\u001B[2J\u009B1m\r\u202Eb';
    const status = statusAfter({
      ...standbyView({ problem: text }),
      nickName: text,
      managers: [{ hostaddr: text, port: 1 }],
    });
    for (const line of [...pairText(status).split('\n'), pairLine(status)])
      expect(line).not.toMatch(/[\p{Cc}\p{Bidi_Control}]/u);
  });
});
