import { Client } from 'pg';
import type { HostPort } from '../../src/base/core/model.ts';
import type { ClusterJson } from '../../src/base/core/api/rest-types.ts';
import { answered } from '../../test/chaos/support/answered.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import { apiPort, JoinedMachines, joinMachines, login, wholeMs } from './joined-machines.ts';
import type { VanishingMachine } from './vanishing-machine.ts';

const underscored = ({ hostaddr, port }: HostPort): string => `${hostaddr}_${String(port)}`;

/** Three machines with a manager, a metadata server, a node of the only shard and a compute node each. */
export class ThreeMachines extends JoinedMachines {
  static async start(directory: string, network: MachineNetwork): Promise<ThreeMachines> {
    const machines = await joinMachines(directory, network);
    const all = new ThreeMachines(machines);
    await all.run('create_cluster', {
      ha_mode: 'rbr',
      shards: '1',
      nodes: '3',
      comps: '3',
      computer_user: login.user,
      computer_password: login.password,
    });
    await all.#sql(machines[0], 'CREATE TABLE audit (id bigint PRIMARY KEY)');
    return all;
  }

  /** Moves the metadata primary and the primary of the shard to this machine. */
  async gatherPrimaries({ hostaddr }: VanishingMachine): Promise<void> {
    const { metadata, clusters } = await answered(wholeMs, () => this.client.status());
    const isThere = (node: { readonly hostaddr: string }): boolean => node.hostaddr === hostaddr;
    const shard = clusters[0]?.shards[0];
    for (const [ids, nodes] of [
      [{ cluster_id: '-1' }, metadata.nodes],
      [{ cluster_id: '1', shard_id: String(shard?.shard_id) }, shard?.nodes ?? []],
    ] as const) {
      const source = nodes.find(({ role }) => role === 'source');
      const target = nodes.find(isThere);
      if (source === undefined || target === undefined) throw new Error(`${hostaddr} has no node`);
      if (source === target) continue;
      const paras = { master_hostaddr: underscored(source), assign_hostaddr: underscored(target) };
      await this.run('manual_switch', { ...ids, ...paras });
    }
  }

  /** Lets the manager of this machine lead. */
  async lead({ hostaddr }: VanishingMachine): Promise<void> {
    const { managers } = await answered(wholeMs, () => this.client.status());
    if (managers.find(({ role }) => role === 'source')?.hostaddr === hostaddr) return;
    const leader = `${hostaddr}:${String(apiPort)}`;
    await this.run('raft_mission', { task_type: 'transfer_leader', target_leader: leader });
  }

  async computeNode(machine: VanishingMachine): Promise<HostPort & typeof login> {
    const comp = (await this.#cluster()).comps.find(({ hostaddr }) => hostaddr === machine.hostaddr);
    if (comp === undefined) throw new Error(`${machine.hostaddr} has no compute node`);
    return { hostaddr: comp.hostaddr, port: comp.port, ...login };
  }

  /** The numbers of these rows that are missing. */
  async lost(machine: VanishingMachine, acknowledged: readonly number[]): Promise<readonly number[]> {
    const rows = await this.#sql(machine, 'SELECT id FROM audit');
    const present = new Set(rows.map(({ id }) => Number(id)));
    return acknowledged.filter((id) => !present.has(id));
  }

  async #cluster(): Promise<ClusterJson> {
    const [cluster] = await answered(wholeMs, () => this.client.clusters());
    if (cluster === undefined) throw new Error('there is no cluster');
    return cluster;
  }

  async #sql(machine: VanishingMachine, statement: string): Promise<readonly Record<string, unknown>[]> {
    const { hostaddr: host, ...rest } = await this.computeNode(machine);
    const client = new Client({ host, ...rest });
    await client.connect();
    try {
      return (await client.query<Record<string, unknown>>(statement)).rows;
    } finally {
      await client.end();
    }
  }
}
