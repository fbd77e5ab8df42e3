import { expect, it } from 'vitest';
import type { ManagerJson, MetadataNodeJson } from '../../../src/base/core/api/rest-types.ts';
import { mayFail } from '../../../src/control/queries/managers-now.ts';

/** `+` is up, `-` is down, `?` is frozen. */
const managers = (states: string): ManagerJson[] =>
  states.split('').map((state, index) => ({
    hostaddr: `10.0.0.${String(index + 1)}`,
    port: 35_001,
    role: index === 0 ? 'source' : 'replica',
    status: state === '+' ? 'online' : 'offline',
  }));

const servers = (states: string): MetadataNodeJson[] =>
  states.split('').map((state, index) => ({
    hostaddr: `10.0.0.${String(index + 1)}`,
    port: 35_003,
    role: index === 0 ? 'source' : 'replica',
    status: state === '+' ? 'active' : 'unresponsive',
    pid: state === '-' ? null : 1,
  }));

it.each([
  ['+', '+', 0, 'there is only one manager; there is only one metadata server'],
  ['++', '++', 0, 'there are only two managers, and they need each other'],
  ['+++', '+', 0, 'there is only one metadata server'],
  ['+++', '+++', 1, ''],
  ['++-', '+++', 0, 'the manager 10.0.0.3:35001 does not answer'],
  ['+++', '++-', 0, 'the metadata server 10.0.0.3:35003 is down'],
  ['+++', '++?', 0, 'the metadata server 10.0.0.3:35003 is down'],
  ['+++++', '+++', 1, ''],
  ['+++++', '+++++', 2, ''],
])('of managers %s and metadata servers %s %i may fail', (ofManagers, ofServers, machines, reasons) => {
  const found = mayFail(managers(ofManagers), servers(ofServers));
  expect(found).toEqual({ machines, reasons: reasons === '' ? [] : reasons.split('; ') });
});
