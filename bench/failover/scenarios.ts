import type { StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import type { BenchCluster } from './bench-cluster.ts';

export interface Stage {
  readonly cluster: BenchCluster;
  readonly network: MachineNetwork;
}

export type Repair = () => Promise<void>;

/** A way in which a shard loses its primary. */
export interface Scenario {
  readonly name: string;
  readonly haMode: 'rbr' | 'mgr';
  /**
   * Resolves when clients cannot use the primary any more, or when it was moved.
   * @returns a function that repairs the damage
   */
  strike(primary: StorageNodeJson, stage: Stage): Promise<Repair>;
}

const nothingToMend = (): Promise<void> => Promise.resolve();

function signalTo(node: StorageNodeJson, signal: NodeJS.Signals): void {
  if (node.pid === null) throw new Error(`the process of ${node.hostaddr} is not known`);
  process.kill(node.pid, signal);
}

function kill(primary: StorageNodeJson): Promise<Repair> {
  signalTo(primary, 'SIGKILL');
  return Promise.resolve(nothingToMend);
}

async function switchOver(primary: StorageNodeJson, { cluster }: Stage): Promise<Repair> {
  await cluster.switchOver(primary);
  return nothingToMend;
}

/** `--quick` runs only the first ones. */
export const scenarios: readonly Scenario[] = [
  { name: 'rbr, planned switchover', haMode: 'rbr', strike: switchOver },
  { name: 'rbr, kill -9', haMode: 'rbr', strike: kill },
  {
    name: 'rbr, SIGSTOP',
    haMode: 'rbr',
    strike(primary) {
      signalTo(primary, 'SIGSTOP');
      return Promise.resolve(() => {
        signalTo(primary, 'SIGCONT');
        return Promise.resolve();
      });
    },
  },
  {
    name: 'rbr, partition',
    haMode: 'rbr',
    async strike(primary, { network }) {
      await network.cut(primary.hostaddr);
      return () => network.repair(primary.hostaddr);
    },
  },
  { name: 'mgr, planned switchover', haMode: 'mgr', strike: switchOver },
  { name: 'mgr, kill -9', haMode: 'mgr', strike: kill },
];
