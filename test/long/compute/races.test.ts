import { beforeAll, describe, it } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import {
  levels,
  openTrack,
  placements,
  raceForGlobalValues,
  raceForOrphans,
  raceOfCounters,
  raceOfNumbers,
  runAllRaces,
} from '../../support/schedules/races.ts';
import { startSecondComputeNode, type SecondComputeNode } from '../../support/second-compute-node.ts';

const port = 29_835;
const rounds = Number(process.env['KLUSTER_TEST_RACES'] ?? 400);

let nodes: readonly [ComputeNode, SecondComputeNode];

beforeAll(async () => {
  const first = await startComputeNode(port);
  nodes = [first, await startSecondComputeNode(first, 2, port + 1)];
});

describe.for(placements)('%s', { timeout: 360_000 + 2000 * rounds }, (placement) => {
  describe.for(['id', 'code'] as const)('with a foreign key to %s', (key) => {
    it('has no orphan, duplicate, lost update or needless failure', async () => {
      const track = await openTrack(nodes, { placement, key, action: 'no action' });
      for (const level of levels) await runAllRaces(track, { level, rounds });
      await raceOfNumbers(track, Math.ceil(rounds / 4));
      if (placement === 'distributed')
        for (const level of levels) await raceForGlobalValues(track, { level, rounds });
    });

    it('has no orphan after cascades', async () => {
      const track = await openTrack(nodes, { placement, key, action: 'cascade' });
      for (const level of levels) await raceForOrphans(track, { level, rounds });
    });
  });
});

it(
  'locks a parent FOR UPDATE without a deadlock, although new children often come first',
  { timeout: 2000 * rounds },
  async () => {
    const track = await openTrack(nodes, { placement: 'one shard', key: 'id', action: 'restrict' });
    await raceOfCounters(track, { level: 'read committed', rounds }, 3, 3);
  },
);
