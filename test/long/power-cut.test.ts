import { expect, test } from 'vitest';
import { ThreeMachines } from '../../bench/machine/three-machines.ts';
import { MachineNetwork } from '../support/machines/machine-network.ts';
import { scratchDirectory } from '../support/scratch.ts';

test('after a power cut of all three machines, `kluster up --no-cluster` succeeds on each', async () => {
  const network = await MachineNetwork.make('10.213.35', 3);
  let installation: ThreeMachines | undefined;
  try {
    installation = await ThreeMachines.start(await scratchDirectory(), network);
    const { machines, client } = installation;
    await installation.untilWhole();
    for (const machine of machines) await machine.vanish();
    const outcomes = await Promise.allSettled(machines.map((machine) => machine.comeBack()));
    expect(outcomes.filter(({ status }) => status === 'rejected')).toEqual([]);
    const { clusters } = await client.status();
    expect(clusters[0]?.comps.map(({ status }) => status)).toEqual(['active', 'active', 'active']);
  } finally {
    for (const machine of installation?.machines ?? []) await machine.vanish();
    await network.close();
  }
}, 900_000);
