import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ManagerClient } from '../../src/base/client/manager.ts';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';
import type { Json } from '../../src/base/core/json.ts';
import { writeHomeConfig } from '../../src/control/manager/home-config.ts';
import { answered } from '../../test/chaos/support/answered.ts';
import { expectHealthy, isIdle } from '../../test/support/healthy.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import { runJob } from '../../test/support/managers/several-managers.ts';
import { VanishingMachine } from './vanishing-machine.ts';

export const apiPort = 35_001;
const token = 'the-token-of-the-benchmark';
export const login = { user: 'abc', password: 'An0ther-Secret', database: 'postgres' };
export const wholeMs = 240_000;
const pollMs = 500;

/** Gives each machine of the network a manager, with the same commands as the tutorial. */
export async function joinMachines(
  directory: string,
  network: MachineNetwork,
): Promise<readonly [VanishingMachine, ...VanishingMachine[]]> {
  const [first, ...others] = await Promise.all(
    network.machines.map((hostaddr, index) =>
      VanishingMachine.make(network, hostaddr, join(directory, `m${String(index + 1)}`)),
    ),
  );
  if (first === undefined) throw new Error('the network has no machines');
  const { hostaddr } = first;
  await writeHomeConfig(first.home, {
    bind: hostaddr,
    port: apiPort,
    agentPort: 35_002,
    hostaddr,
    tokens: [{ name: 'benchmark', token }],
    // Otherwise the fourth failover within an hour waits for a longer silence.
    failover: { fastPerHour: 1_000_000 },
  });
  await first.kluster(['up', '--no-cluster']);
  for (const other of others)
    await other.kluster(['machine', 'join'], await first.kluster(['machine', 'invite', '--manager']));
  return [first, ...others];
}

/** An installation whose machines each have a manager. */
export class JoinedMachines {
  readonly machines: readonly VanishingMachine[];
  readonly client: ManagerClient;

  constructor(machines: readonly VanishingMachine[]) {
    this.machines = machines;
    this.client = apiOf(machines);
  }

  /** Submits a job and waits for its end; throws if it fails. */
  async run(jobType: string, paras: Readonly<Record<string, Json>>): Promise<void> {
    const { status, error } = await answered(wholeMs, () => runJob(this.client, jobType, { ...paras }));
    if (status !== 'done') throw new Error(`${jobType} ended ${status}: ${error?.message ?? ''}`);
  }

  /** Waits until any machine may vanish, and nothing is left to repair. */
  async untilWhole(): Promise<void> {
    const deadline = performance.now() + wholeMs;
    for (let missing = 'unknown'; missing !== ''; await sleep(pollMs)) {
      if (performance.now() > deadline) throw new Error(`the installation is not whole again: ${missing}`);
      await answered(wholeMs, () => expectHealthy(this.client, wholeMs, isIdle));
      missing = whatIsMissing(await answered(wholeMs, () => this.client.status()));
    }
  }
}

/** The API as seen by a client that knows these machines. */
export const apiOf = (machines: readonly VanishingMachine[]): ManagerClient =>
  new ManagerClient({
    url: machines.map(({ hostaddr }) => `http://${hostaddr}:${String(apiPort)}`).join(','),
    token,
  });

function whatIsMissing({ may_fail: mayFail, metadata, clusters }: StatusJson): string {
  const shards = clusters.flatMap((cluster) => cluster.shards);
  const sick = shards.filter(({ state }) => state !== 'healthy');
  const nodes = shards.flatMap((shard) => shard.nodes).filter(({ status }) => status !== 'active');
  return [
    ...(mayFail.machines > 0 ? [] : mayFail.reasons),
    ...(metadata.state === 'healthy' ? [] : [`the metadata cluster is ${String(metadata.state)}`]),
    ...sick.map(({ shard_name: name, state }) => `${name} is ${String(state)}`),
    ...nodes.map(({ hostaddr, status }) => `${hostaddr} is ${status}`),
  ].join('; ');
}
