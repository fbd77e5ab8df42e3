import { expect, test, vi } from 'vitest';
import { drainedHosts } from '../../src/control/missions/machine/catalog.ts';
import { removeSteps } from '../../src/control/missions/raft/steps.ts';
import { partly } from '../support/fakes/partly.ts';

vi.mock('../../src/control/missions/machine/catalog.ts');

const manager = (host: number) => ({
  hostaddr: `10.0.0.${String(host)}`,
  port: 35_001,
  channelPort: 35_005,
  consensusPort: 35_004,
});
const [leader, other, leaving] = [manager(1), manager(2), manager(3)];
const asPrepared = {
  members: [leader, other, leaving],
  isOtherReady: true,
  drained: new Set<string>(),
  metadataServers: [other, leaving],
};

test.each([
  ['is removed while the others answer', {}, 'removed'],
  ['stays if another one has failed since the job was prepared', { isOtherReady: false }, 'no majority'],
  ['stays if another one has been drained since', { drained: new Set([other.hostaddr]) }, 'no majority'],
  ['stays if it now has the only metadata server', { metadataServers: [leaving] }, 'only metadata server'],
  [
    'is told again if an earlier attempt has removed it',
    { members: [leader, other], isOtherReady: false },
    'removed',
  ],
])('a manager %s', async (_, change, expected) => {
  const { members, isOtherReady, drained, metadataServers } = { ...asPrepared, ...change };
  vi.mocked(drainedHosts).mockResolvedValue(drained);
  const remove = vi.fn<() => Promise<void>>(() => Promise.resolve());
  const services = {
    managers: {
      self: leader,
      members: () => Promise.resolve(members),
      isReady: () => Promise.resolve(isOtherReady),
      remove,
    },
    catalog: { database: { read: () => Promise.resolve(metadataServers), write: () => Promise.resolve() } },
  };
  const step =
    removeSteps(leaving).find(({ key }) => key === 'remove') ?? expect.fail('there is no such step');
  expect(await step.run(partly({ services })).then(() => 'removed', String)).toContain(expected);
  expect(remove).toHaveBeenCalledTimes(expected === 'removed' ? 1 : 0);
});
