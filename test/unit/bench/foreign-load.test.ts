import { expect, it } from 'vitest';
import { ForeignTicks, type ProcessSample } from '../../../bench/page/foreign-load.ts';

const [init, kernel, shell, self, editor] = [1, 2, 10, 11, 20];
const inWorkspace = new Set([50, 51]);

const one = (pid: number, parent: number, more: Partial<ProcessSample> = {}): ProcessSample => ({
  pid,
  parent,
  startTime: 0,
  ticks: 0,
  childTicks: 0,
  isKernel: false,
  ...more,
});
const atStart = [
  one(init, 0),
  one(kernel, 0, { isKernel: true }),
  one(shell, init),
  one(self, shell),
  one(editor, init, { ticks: 1000 }),
  one(51, init),
];

/** Each sample has the processes of the start, with these changed or added. */
async function ticksOf(...samples: readonly (readonly ProcessSample[])[]): Promise<number> {
  const ticks = new ForeignTicks(self, (pid) => Promise.resolve(inWorkspace.has(pid)));
  for (const changed of [[], ...samples])
    await ticks.add([...new Map([...atStart, ...changed].map((each) => [each.pid, each])).values()]);
  return ticks.total;
}

it('counts other programs from the start of the run, also new ones', async () => {
  expect(await ticksOf([one(editor, init, { ticks: 1005 }), one(30, shell, { ticks: 7 })])).toBe(12);
});

it('counts the children of other programs once, also if they end between two samples', async () => {
  const running = [one(30, editor, { ticks: 7 })];
  expect(await ticksOf(running, [one(editor, init, { ticks: 1000, childTicks: 7 + 4 })])).toBe(11);
});

it('does not count a server that the benchmark measures, nor its sessions', async () => {
  const ticks = new ForeignTicks(self, () => Promise.resolve(false), [40]);
  await ticks.add([...atStart, one(40, init)]);
  await ticks.add([
    ...atStart,
    one(40, init, { childTicks: 5 }),
    one(41, 40, { ticks: 9 }),
    one(30, shell, { ticks: 7 }),
  ]);
  expect(ticks.total).toBe(7);
});

it('counts the servers that another run has left', async () => {
  expect(await ticksOf([one(51, init, { ticks: 9 })])).toBe(9);
});

it('does not count the benchmark, its servers and the kernel, also after their parents have ended', async () => {
  const busy = { ticks: 500 };
  const first = [one(self, shell, busy), one(40, self, busy), one(41, 40, busy), one(3, kernel, busy)];
  const orphans = [one(41, init, busy), one(50, init, busy), one(52, 50, busy)];
  const ended = [one(init, 0, { childTicks: 1000 }), one(shell, init, { childTicks: 500 })];
  expect(await ticksOf(first, orphans, ended)).toBe(0);
});

it('counts another program that gets the id of an ended server', async () => {
  expect(await ticksOf([one(40, self)], [one(40, editor, { startTime: 9, ticks: 3 })])).toBe(3);
});

it('does not count the earlier children of a shell that the benchmark has left', async () => {
  const ticks = new ForeignTicks(self, () => Promise.resolve(false));
  const common = [one(init, 0), one(shell, init, { childTicks: 500 })];
  await ticks.add([...common, one(self, shell)]);
  await ticks.add([...common, one(self, init)]);
  expect(ticks.total).toBe(0);
});
