import { expect, it } from 'vitest';
import { nextLeader } from '../../../src/control/cli/up/next-leader.ts';
import type { MachineVersionsJson, ManagerJson } from '../../../src/base/core/api/rest-types.ts';

const port = 35_001;
const manager = (
  host: number,
  role: ManagerJson['role'],
  status: ManagerJson['status'] = 'online',
): ManagerJson => ({ hostaddr: `10.0.0.${String(host)}`, port, role, status });
const machine = (host: number, agent: string): MachineVersionsJson => ({
  hostaddr: `10.0.0.${String(host)}`,
  agent,
  mysql: null,
  postgres: null,
  extension: null,
});
const own = { hostaddr: '10.0.0.1', port };
const version = '2';

it('the leader is updated last, after another manager has taken over', () => {
  const others = [manager(2, 'replica'), manager(3, 'replica')];
  const managers = [manager(1, 'source'), ...others];
  const mixed = [machine(1, '1'), machine(2, '2'), machine(3, '1')];
  expect(() => nextLeader(managers, { own, version, machines: mixed })).toThrow(
    'update 10.0.0.3:35001 first',
  );
  const machines = [machine(1, '1'), machine(2, '2'), machine(3, '2')];
  expect(nextLeader(managers, { own, version, machines })).toMatchObject({ hostaddr: '10.0.0.2' });
  const following = [manager(1, 'replica'), manager(2, 'source'), manager(3, 'replica')];
  expect(nextLeader(following, { own, version, machines: mixed })).toBeUndefined();
});

it('waits for a manager that is down, because the others would have no majority', () => {
  const managers = [manager(1, 'replica'), manager(2, 'source'), manager(3, 'replica', 'offline')];
  expect(() => nextLeader(managers, { own, version, machines: [] })).toThrow(
    '10.0.0.3:35001 does not answer',
  );
});
