import { expect, test } from 'vitest';
import {
  fittingMachines,
  type VersionedMachine,
  type VersionNeed,
} from '../../../src/base/core/placement/versions.ts';
import { withOneArchitecture } from '../../../src/base/core/placement/architecture.ts';

/** The version of each machine for a shard of three nodes; `-` if the machine is not used. */
function chosen(installed: readonly string[], need: VersionNeed = {}): string {
  const all = installed.map((list, index): VersionedMachine => ({
    hostaddr: `m${String(index)}`,
    mysql: list.split(' '),
  }));
  const { machines } = fittingMachines(all, need, (some) => Math.min(3, some.length));
  return all
    .map(({ hostaddr }) => machines.find((one) => one.hostaddr === hostaddr)?.version ?? '-')
    .join(' ');
}

test('a new cluster gets the newest version that its machines share', () => {
  expect(chosen(['9.7.4 8.4.2', '9.7.4 8.4.2', '9.7.4 8.4.2'])).toBe('9.7.4 9.7.4 9.7.4');
  expect(chosen(['9.7.4 8.4.2', '9.7.4 8.4.2', '8.4.2'])).toBe('8.4.2 8.4.2 8.4.2');
  expect(chosen(['9.7.5 9.7.4', '9.7.4', '9.7.4'])).toBe('9.7.4 9.7.4 9.7.4');
  expect(chosen(['9.7.5', '9.7.4', '9.7.3'])).toBe('9.7.5 9.7.4 9.7.3');
  expect(chosen(['26.7.0', '8.4.2', '8.4.2', '8.4.2'])).toBe('- 8.4.2 8.4.2 8.4.2');
});

test('a request or an existing shard decides the version', () => {
  const both = ['9.7.4 8.4.2 8.4.0', '9.7.4 8.4.2 8.4.0', '8.4.2', '9.7.4'];
  expect(chosen(both, { asked: '8.4' })).toBe('8.4.2 8.4.2 8.4.2 -');
  expect(chosen(both, { like: '8.4.0' })).toBe('8.4.0 8.4.0 8.4.2 -');
  expect(() => chosen(both, { asked: '8.4.0' })).toThrow('m2 has only MySQL 8.4.2');
  expect(() => chosen(both, { asked: '26.7' })).toThrow('run `kluster setup --mysql 26.7` there');
});

test('nodes do not share machines only because of versions', () => {
  expect(() => chosen(['9.7.4', '9.7.4', '8.4.2'])).toThrow(
    'm2 has only MySQL 8.4.2: run `kluster setup --mysql 9.7.4` there',
  );
  expect(chosen(['9.7.4', '9.7.4'])).toBe('9.7.4 9.7.4');
});

test('the nodes of a shard get machines with one kind of processor', () => {
  const hosts = (kinds: readonly (string | undefined)[], wanted?: string): string => {
    const all = kinds.map((architecture, index) => ({ hostaddr: `m${String(index)}`, architecture }));
    const { machines } = withOneArchitecture(all, wanted, (some) => Math.min(2, some.length));
    return machines.map(({ hostaddr }) => hostaddr).join(' ');
  };
  expect(hosts(['aarch64', 'x86_64', 'x86_64'])).toBe('m1 m2');
  expect(hosts(['aarch64', 'x86_64', 'x86_64', undefined], 'aarch64')).toBe('m0 m3');
  expect(() => hosts(['x86_64', 'aarch64'])).toThrow('m1 has another processor');
  expect(() => hosts(['aarch64'], 'x86_64')).toThrow('from x86_64 to aarch64');
});
