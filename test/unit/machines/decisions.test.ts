import { describe, expect, it } from 'vitest';
import { DeadMachines } from '../../../src/features/machines/core/dead-machines.ts';
import { balancedPrimaries } from '../../../src/features/machines/core/primaries.ts';
import { neededNodes, spareNodes } from '../../../src/features/machines/core/redundancy.ts';

it.for([
  ['no_rep', 0, 1, 1],
  ['rbr', 1, 2, 2],
  ['rbr', 1, 3, 2],
  ['rbr', 2, 3, 3],
  // Any replica may be the only one with a commit.
  ['rbr', 1, 5, 4],
  ['rbr', 2, 5, 3],
  ['mgr', 1, 3, 2],
  ['mgr', 1, 4, 3],
] as const)('%s with level %i and %i nodes needs %i', ([haMode, fullsyncLevel, nodes, needed]) => {
  expect(neededNodes({ haMode, fullsyncLevel }, nodes)).toBe(needed);
});

it('a stopped node counts as lost, and an empty one not at all', () => {
  const spare = (...statuses: string[]): number =>
    spareNodes(
      { haMode: 'rbr', fullsyncLevel: 1 },
      statuses.map((status) => ({ status })),
      () => true,
    );
  expect(spare('active', 'active', 'active', 'creating')).toBe(1);
  expect(spare('active', 'active', 'manual_stop')).toBe(0);
});

describe('primaries', () => {
  const all = ['a', 'b', 'c'];
  const from = (present: string, possible = all) =>
    balancedPrimaries(present.split('').map((host) => ({ present: host, possible }))).join('');

  it('stay where they are balanced', () => {
    expect(from('cbacb')).toBe('cbacb');
  });

  it('move to an empty machine with the fewest switchovers', () => {
    const after = from('bbbccc');
    expect(after.split('').toSorted().join('')).toBe('aabbcc');
    expect(after.split('').filter((host, index) => host !== 'bbbccc'[index])).toEqual(['a', 'a']);
  });

  it('leave a machine evenly, and stay if they cannot move', () => {
    expect(from('aaaa', ['b', 'c']).split('').toSorted().join('')).toBe('bbcc');
    expect(from('aaa', [])).toBe('aaa');
  });
});

describe('healing', () => {
  const afterMs = 60_000;

  it('waits for the whole time without an answer', () => {
    const dead = new DeadMachines();
    dead.see(['a'], 4, 0);
    dead.see([], 4, 30_000);
    dead.see(['a'], 4, 40_000);
    expect([dead.next(afterMs, 99_000), dead.next(afterMs, 100_000)]).toEqual([undefined, 'a']);
    dead.lives('a');
    expect(dead.next(afterMs, 100_000)).toBeUndefined();
  });

  it('does nothing while many look dead, and counts anew afterwards', () => {
    const dead = new DeadMachines();
    dead.see(['a'], 7, 0);
    dead.see(['a', 'b'], 7, 1000);
    expect(dead.next(afterMs, 500_000)).toBeUndefined();
    dead.see(['a'], 7, 500_000);
    expect([dead.next(afterMs, 550_000), dead.next(afterMs, 560_000)]).toEqual([undefined, 'a']);
  });

  it('takes the oldest first, and then gives the next one its turn', () => {
    const dead = new DeadMachines();
    dead.see(['b'], 8, 0);
    dead.see(['a', 'b'], 8, 1000);
    expect(dead.next(afterMs, 70_000)).toBe('b');
    dead.tried('b', 70_000);
    expect(dead.next(afterMs, 71_000)).toBe('a');
  });

  it('is not held up by a machine that could not be healed', () => {
    const dead = new DeadMachines();
    dead.see(['a'], 6, 0);
    dead.tried('a', 70_000);
    dead.see(['a', 'b'], 6, 80_000);
    dead.tried('a', 139_000);
    expect(dead.next(afterMs, 140_000)).toBe('b');
  });

  it('tries again at once when a machine has joined', () => {
    const dead = new DeadMachines();
    dead.see(['a'], 3, 0);
    dead.tried('a', 70_000);
    expect(dead.next(afterMs, 71_000)).toBeUndefined();
    dead.see(['a'], 4, 72_000);
    expect(dead.next(afterMs, 72_000)).toBe('a');
  });
});
