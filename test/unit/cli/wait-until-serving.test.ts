import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { KlusterError } from '../../../src/base/core/errors/kluster-error.ts';
import { waitUntilServing } from '../../../src/control/cli/up/wait-until-serving.ts';
import { partly } from '../../support/fakes/partly.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

interface Situation {
  /** The machine whose servers do not run. */
  readonly down: string;
  readonly status: 'online' | 'offline';
  /** Whether the primary, on 10.0.0.2, does not answer the manager either. */
  readonly isSilent?: true;
  /** Whether an operator has stopped all other servers. */
  readonly isAlone?: true;
}

/** How `up` on 10.0.0.1 ends. */
async function outcome({ down, status, isSilent, isAlone }: Situation): Promise<string> {
  const nodes = addresses.map((hostaddr) => ({
    hostaddr,
    port: 57_001,
    status: isAlone && hostaddr !== down ? 'manual_stop' : 'active',
    pid: hostaddr === down ? null : 1,
    role: hostaddr === '10.0.0.2' ? ('source' as const) : ('replica' as const),
  }));
  const machines = addresses.map((hostaddr) => ({ hostaddr, status: hostaddr === down ? status : 'online' }));
  const clusters = [{ comps: nodes, shards: [{ shard_name: 'shard_1', nodes }] }];
  const api = {
    status: () => Promise.resolve({ machines, clusters }),
    submit: () =>
      isSilent
        ? Promise.reject(new KlusterError('engine_sql', 'no primary answers'))
        : Promise.resolve({ attachment: { value: 'OFF' } }),
  };
  const said: string[] = [];
  const terminal = { stderr: { write: (text: string) => said.push(text) > 0 } };
  const context = { interrupted: new AbortController().signal, terminal };
  const ended = waitUntilServing(partly({ api, context, config: { hostaddr: '10.0.0.1' } })).then(
    () => `${said.join('')}up`,
    String,
  );
  await vi.runAllTimersAsync();
  return ended;
}

test.each<[string, Situation, string]>([
  ['not for a lost machine', { down: '10.0.0.3', status: 'offline' }, '^not waiting for 10.0.0.3: .*\nup$'],
  ['for a living machine', { down: '10.0.0.3', status: 'online' }, '10.0.0.3:57001 is down'],
  ['for its own machine', { down: '10.0.0.1', status: 'offline' }, '10.0.0.1:57001 is down'],
  [
    'not for the agent of a working primary',
    { down: '10.0.0.2', status: 'offline' },
    '^not waiting for 10.0.0.2: .*\nup$',
  ],
  [
    'for a failover',
    { down: '10.0.0.2', status: 'offline', isSilent: true },
    'no primary answers; no agent answers on 10.0.0.2',
  ],
  [
    'not for a failover to stopped replicas',
    { down: '10.0.0.2', status: 'offline', isSilent: true, isAlone: true },
    '\nup$',
  ],
])('`up` waits %s', async (_, situation, expected) => {
  expect(await outcome(situation)).toMatch(new RegExp(expected));
});
