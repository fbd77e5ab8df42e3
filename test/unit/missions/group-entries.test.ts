import { describe, expect, it } from 'vitest';
import { groupEntries } from '../../../src/control/missions/clusters/shard-replication.ts';

describe('a group during its creation', () => {
  it('is founded by the first member, and joined by the others', () => {
    expect(groupEntries('OFFLINE', ['OFFLINE', 'OFFLINE'])).toEqual(['founds', 'joins', 'joins']);
    expect(groupEntries('OFFLINE', [])).toEqual(['founds']);
  });

  it('is bootstrapped again if the first member has died before others joined', () => {
    expect(groupEntries('ERROR', ['OFFLINE', 'ERROR'])).toEqual(['founds', 'joins', 'joins']);
  });

  it('is joined by the first member if it has died after others joined', () => {
    expect(groupEntries('OFFLINE', ['ONLINE', 'ONLINE'])).toEqual(['joins', 'runs', 'runs']);
    expect(groupEntries('OFFLINE', ['OFFLINE', 'RECOVERING'])).toEqual(['joins', 'joins', 'runs']);
  });

  it('keeps its members', () => {
    expect(groupEntries('ONLINE', ['RECOVERING', 'OFFLINE'])).toEqual(['runs', 'runs', 'joins']);
  });
});
