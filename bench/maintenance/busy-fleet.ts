import { setTimeout as sleep } from 'node:timers/promises';
import type { StatusJson } from '../../src/base/core/api/rest-types.ts';
import { nodesOf } from '../../src/base/core/nodes-of.ts';
import { until } from '../../src/base/core/timing.ts';
import { answered } from '../../test/chaos/support/answered.ts';
import { runHaproxy, type Haproxy } from '../../test/support/clusters/haproxy-process.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import { Writer } from '../failover/writer.ts';
import { JoinedMachines, joinMachines, login, wholeMs } from '../machine/joined-machines.ts';
import type { VanishingMachine } from '../machine/vanishing-machine.ts';
import { PoolTarget } from './pool-target.ts';

export const clusters = 3;
export const writersOfCluster = 2;
export const writerPauseMs = 50;
const rowsOfWriter = 10_000_000;
const firstPort = 15_432;
const healMs = 600_000;
/** In ms; the writers also meet the installation at rest between two events. */
const restMs = 1000;

interface Application {
  readonly balancer: Haproxy;
  readonly pool: PoolTarget;
  readonly writers: readonly Writer[];
}

/** Machines with managers, clusters on them, and for each cluster an application that writes through HAProxy. */
export class BusyFleet extends JoinedMachines {
  readonly #applications: Application[] = [];

  static async start(directory: string, network: MachineNetwork): Promise<BusyFleet> {
    const fleet = new BusyFleet(await joinMachines(directory, network));
    const shape = { ha_mode: 'rbr', shards: '1', nodes: '3', comps: '3' };
    for (let count = 0; count < clusters; count += 1)
      await fleet.run('create_cluster', {
        ...shape,
        computer_user: login.user,
        computer_password: login.password,
      });
    await fleet.untilWhole();
    try {
      for (const [index, { comps }] of (await fleet.status()).clusters.entries()) {
        const at = { hostaddr: `${network.prefix}.1`, port: firstPort + index };
        await fleet.#addApplication(await runHaproxy(at, comps, directory));
      }
    } catch (error) {
      await fleet.stop();
      throw error;
    }
    return fleet;
  }

  async #addApplication(balancer: Haproxy): Promise<void> {
    const pool = new PoolTarget(balancer);
    const writers: Writer[] = [];
    this.#applications.push({ balancer, pool, writers });
    await pool.rows('CREATE TABLE audit (id bigint PRIMARY KEY)');
    for (let index = 0; index < writersOfCluster; index += 1)
      writers.push(new Writer(pool, index * rowsOfWriter, writerPauseMs));
  }

  status(): Promise<StatusJson> {
    return answered(wholeMs, () => this.client.status());
  }

  /** @returns in ms, the longest time for which a writer had no acknowledgement meanwhile */
  async longestWait(event: () => Promise<unknown>): Promise<number> {
    const writers = this.#applications.flatMap((one) => one.writers);
    const flow = () => Promise.all(writers.map((writer) => writer.untilWritten(wholeMs)));
    await flow();
    const begun = performance.now();
    await event();
    await flow();
    await sleep(restMs);
    return Math.max(...writers.map((writer) => writer.longestGapMs(begun)));
  }

  /** Runs `kluster machine …` on the next machine, as an operator would who is about to lose this one. */
  tell(task: string, machine: VanishingMachine): Promise<string> {
    const other = this.machines[(this.machines.indexOf(machine) + 1) % this.machines.length] ?? machine;
    return other.kluster(['machine', task, machine.hostaddr]);
  }

  /** Waits until nothing that belongs to the installation is on the machine. */
  untilHealed({ hostaddr }: VanishingMachine): Promise<void> {
    return until(
      new AbortController().signal,
      healMs,
      `the servers of ${hostaddr} to be replaced`,
      async () => {
        await sleep(restMs);
        const { managers, metadata, clusters: all } = await this.status();
        const left = [...managers, ...metadata.nodes, ...nodesOf(all)].filter(
          (one) => one.hostaddr === hostaddr,
        );
        return left.length === 0 || `${String(left.length)} are left`;
      },
    );
  }

  /** The number of acknowledged writes, and how many of them are missing. */
  async audit(): Promise<{ readonly acknowledged: number; readonly lost: number }> {
    let [acknowledged, lost] = [0, 0];
    for (const { pool, writers } of this.#applications) {
      const ids = writers.flatMap((writer) => writer.acknowledged);
      const present = new Set((await pool.rows('SELECT id FROM audit')).map(({ id }) => Number(id)));
      acknowledged += ids.length;
      lost += ids.filter((id) => !present.has(id)).length;
    }
    return { acknowledged, lost };
  }

  /** When each primary has moved, and how long each phase took. */
  async switchovers(): Promise<readonly string[]> {
    const lists = await Promise.all(
      (await this.status()).clusters.map(({ cluster_id: id }) => this.client.failovers(id)),
    );
    return lists
      .flatMap((failovers) => failovers.flatMap(({ steps }) => steps.slice(-1)))
      .map(({ at, text }) => `${at} ${text}`)
      .toSorted();
  }

  /** The errors that have ended open transactions so far, with their numbers. */
  get aborts(): readonly (readonly [string, number])[] {
    return this.#applications.flatMap(({ pool }) => [...pool.aborts]);
  }

  async stop(): Promise<void> {
    for (const { balancer, pool, writers } of this.#applications) {
      await balancer.stop();
      await Promise.all(writers.map((writer) => writer.stop()));
      await pool.end();
    }
  }
}
