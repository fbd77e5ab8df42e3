import { setTimeout as sleep } from 'node:timers/promises';
import { pino } from 'pino';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { EventBodyJson } from '../../../src/base/core/api/event-json.ts';
import type { KnownMachineJson } from '../../../src/base/core/api/topology-json.ts';
import { TopologyWatch } from '../../../src/control/manager/events/topology-watch.ts';

const machine = (status: KnownMachineJson['status']): KnownMachineJson => ({
  hostaddr: '10.0.0.1',
  roles: ['storage'],
  status,
  state: 'running',
  total_memory_mb: 1,
  total_cpu_cores: 1,
  port_range: [1, 2],
  instances: 0,
});

it('a starting manager reports no changes of machines without contact yet; later changes are events', async () => {
  const events: EventBodyJson[] = [];
  let status: KnownMachineJson['status'] = 'offline';
  const watch = new TopologyWatch({
    log: { add: (more) => void events.push(...more), mapChanged: () => undefined },
    logger: pino({ level: 'silent' }),
    keep: () => Promise.resolve(),
    read: () => Promise.resolve({ machines: [machine(status)], clusters: [] }),
  });
  onTestFinished(() => watch.stop());
  watch.start();
  const first = watch.latest();
  status = 'online';
  expect(await first).toMatchObject({ machines: [{ status: 'online' }] });
  expect(events).toEqual([]);
  status = 'offline';
  watch.ring();
  for (let wait = 0; wait < 100 && events.length === 0; wait += 1) await sleep(50);
  expect(events).toMatchObject([{ type: 'machine', hostaddr: '10.0.0.1', status: 'offline' }]);
  expect(await watch.latest()).toMatchObject({ machines: [{ status: 'offline' }] });
  await watch.stop();
  expect(await watch.latest()).toBeNull();
});

it('a change is noticed soon after a long check', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const events: EventBodyJson[] = [];
  let status: KnownMachineJson['status'] = 'online';
  const watch = new TopologyWatch({
    log: { add: (more) => void events.push(...more), mapChanged: () => undefined },
    logger: pino({ level: 'silent' }),
    keep: () => Promise.resolve(),
    async read() {
      const picture = { machines: [machine(status)], clusters: [] };
      await new Promise((resolve) => setTimeout(resolve, 600));
      return picture;
    },
  });
  watch.start();
  // The machines are connected, and were checked once. The next check comes after five times this interval.
  await vi.advanceTimersByTimeAsync(1300);
  status = 'offline';
  watch.ring();
  await vi.advanceTimersByTimeAsync(3700);
  expect(events).toMatchObject([{ type: 'machine', status: 'offline' }]);
  await watch.stop();
});
