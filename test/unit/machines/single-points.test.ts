import { expect, it } from 'vitest';
import { singlePoints } from '../../../src/features/machines/queries/machine-notices.ts';
import { healthyFacts } from '../../unit/queries/healthy-facts.ts';

const [healthy = expect.fail('there is no shard')] = healthyFacts.shards;
const [model = expect.fail('there is no machine')] = healthyFacts.catalog.machines;
const [seen = expect.fail('there is no node')] = healthy.nodes;

/** @param racks of the machines 0, 1, … @param hosts the machine of each node */
function notices(racks: readonly string[], hosts: readonly number[]): readonly string[] {
  const machines = racks.map((rackId, index) => ({
    ...model,
    machineType: 'storage' as const,
    hostaddr: `m${index}`,
    rackId,
  }));
  const nodes = hosts.map((index) => ({ ...seen, node: { ...seen.node, hostaddr: `m${index}` } }));
  return singlePoints([{ ...healthy, nodes }], machines).map(({ why }) => why);
}

it('names the machine or the rack whose loss would stop a shard', () => {
  expect(notices(['a', 'b', 'c'], [0, 1, 2])).toEqual([]);
  expect(notices(['a', 'b', 'c'], [0, 0, 2])).toEqual(['it may stop if m0 is lost']);
  expect(notices(['a', 'b', 'c'], [0, 1])).toEqual(['it may stop if m0 or m1 is lost']);
  expect(notices(['a', 'a', 'c'], [0, 1, 2])).toEqual(['it may stop if the rack "a" is lost']);
});

it('says nothing about the only machine or rack', () => {
  expect(notices(['a'], [0, 0, 0])).toEqual([]);
  expect(notices(['a', 'a', 'a'], [0, 1, 2])).toEqual([]);
});
