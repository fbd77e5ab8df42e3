import { MachineNetwork } from '../test/support/machines/machine-network.ts';
import { BusyFleet, clusters, writerPauseMs, writersOfCluster } from './maintenance/busy-fleet.ts';
import type { BenchOptions } from './options.ts';
import { medianAndHighest, shown, type Result } from './page/result.ts';
import { report } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What applications notice when each of four machines is drained, stopped and returned, and when two are destroyed. */

const prefix = '10.231.76';
const healAfterSeconds = 10;
const longestWait = 'longest wait of a write during maintenance, ms';

interface Seen {
  readonly seconds: number;
  readonly waitMs: number;
}

export async function benchMaintenance({ quick }: BenchOptions): Promise<Result> {
  const network = await MachineNetwork.make(prefix, 4);
  return withWorkspace(
    [],
    async (directory) => {
      const fleet = await BusyFleet.start(directory, network);
      try {
        return await measure(fleet, quick ? 1 : fleet.machines.length);
      } finally {
        await fleet.stop();
      }
    },
    () => network.close(),
  );
}

async function measure(fleet: BusyFleet, maintained: number): Promise<Result> {
  const events = new Map<string, Seen[]>();
  const during = async (name: string, event: () => Promise<unknown>): Promise<void> => {
    let seconds = 0;
    const waitMs = await fleet.longestWait(async () => {
      const begun = performance.now();
      await event();
      seconds = (performance.now() - begun) / 1000;
    });
    console.error(
      `${new Date().toISOString()} ${name}: ${shown(seconds)} s; writes waited at most ${shown(waitMs)} ms`,
    );
    events.set(name, [...(events.get(name) ?? []), { seconds, waitMs }]);
  };
  for (const machine of fleet.machines.slice(0, maintained)) {
    await during('`machine drain`', () => fleet.tell('drain', machine));
    await during('it loses power, and starts again', () => machine.vanish().then(() => machine.comeBack()));
    await during('`machine return`', () => fleet.tell('return', machine));
  }
  const planned = Math.max(...[...events.values()].flat().map(({ waitMs }) => waitMs));
  const { aborts } = fleet;
  console.error({ aborts, switchovers: await fleet.switchovers() });

  const [first, second] = fleet.machines;
  if (first === undefined || second === undefined) throw new Error('there are four machines');
  await second.kluster(['machine', 'heal', '--after', String(healAfterSeconds)]);
  await during('a machine is destroyed, and healed', () =>
    first.vanish().then(() => fleet.untilHealed(first)),
  );
  const shapes = (await fleet.status()).clusters.flatMap(({ shards }) =>
    shards.map(({ nodes }) => new Set(nodes.map(({ hostaddr }) => hostaddr)).size),
  );
  await during('a second one is destroyed', () => second.vanish());
  const { acknowledged, lost } = await fleet.audit();
  const aborted = aborts.reduce((sum, [, count]) => sum + count, 0);
  const whole = shapes.filter((machines) => machines === 3).length;
  report(
    'maintenance',
    { [longestWait]: planned, aborted, whole, acknowledged, lost },
    { [longestWait]: { atMost: 1000 } },
  );
  return {
    table: [
      ['median (highest)', 'takes, s', 'longest wait of a write, ms'],
      ...[...events].map(([name, seen]) => [
        name,
        medianAndHighest(seen.map(({ seconds }) => seconds)),
        medianAndHighest(seen.map(({ waitMs }) => waitMs)),
      ]),
    ],
    method:
      `${String(clusters)} clusters, each with ${String(writersOfCluster)} writers that pause ${String(writerPauseMs)} ms between transactions. ` +
      `Healing begins after ${String(healAfterSeconds)} s. Transactions that maintenance has aborted: ${shown(aborted)}. ` +
      `${shown(lost)} of ${shown(acknowledged)} acknowledged writes are lost.`,
    faults: [
      ...(lost === 0 ? [] : [`${String(lost)} acknowledged rows are lost`]),
      ...(whole === clusters ? [] : ['a shard has not got its third machine again']),
    ],
  };
}
