import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { peerUrl } from '../../../src/control/leadership/etcd-member.ts';
import { Membership } from '../../../src/control/leadership/membership.ts';
import { partly } from '../../support/fakes/partly.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const manager = (index: number) => ({
  hostaddr: `10.0.0.${String(index)}`,
  port: 35_001,
  channelPort: 35_005,
  consensusPort: 35_004,
});

/** Tries to remove the second manager. A `nameless` voter has failed before it published its name. */
async function removal(states: readonly string[], signal: AbortSignal, onProbe?: () => void) {
  const members = states.map((state, index) => {
    const { hostaddr, consensusPort } = manager(index);
    return {
      id: hostaddr,
      name: state === 'nameless' ? '' : `${hostaddr}:35001`,
      peerUrls: [peerUrl(hostaddr, consensusPort)],
      clientUrls: state === 'nameless' ? [] : [`https://${hostaddr}:35005`],
      isLearner: state === 'learner',
    };
  });
  const removeMember = vi.fn<() => Promise<void>>(() => Promise.resolve());
  const ask = ({ hostaddr }: { hostaddr: string }) => {
    onProbe?.();
    const isDown = states[members.findIndex(({ id }) => id === hostaddr)] === 'down';
    return isDown ? Promise.reject(new Error('no answer')) : Promise.resolve({ isMember: true });
  };
  const client = { members: () => Promise.resolve(members), removeMember };
  const membership = new Membership(
    partly({ membership: { etcd: { client } }, channel: { ask }, remember: () => Promise.resolve() }),
  );
  const ended = membership.remove(manager(1), signal).then(() => 'removed', String);
  await vi.runAllTimersAsync();
  return { outcome: await ended, removals: removeMember.mock.calls.length };
}

test.each([
  [['up', 'up', 'up'], 'removed'],
  [['up', 'learner', 'down', 'up'], 'removed'],
  [['up', 'up', 'down', 'learner'], '1 of 2 managers'],
  [['up', 'up', 'nameless'], '1 of 2 managers'],
  [['up', 'up', 'up', 'down', 'nameless'], '2 of 4 managers'],
])('the removal of the second of %j: %s', async (states, expected) => {
  const { outcome, removals } = await removal(states, new AbortController().signal);
  expect(outcome).toContain(expected);
  expect(removals).toBe(expected === 'removed' ? 1 : 0);
});

test('a cancel while the others are asked removes nobody', async () => {
  const job = new AbortController();
  const ended = await removal(['up', 'up', 'up'], job.signal, () => {
    job.abort(new Error('cancelled'));
  });
  expect(ended).toEqual({ outcome: 'Error: cancelled', removals: 0 });
});
