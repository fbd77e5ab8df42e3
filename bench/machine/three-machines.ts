import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { ManagerClient } from '../../src/base/client/manager.ts';
import type { Json } from '../../src/base/core/json.ts';
import type { HostPort } from '../../src/base/core/model.ts';
import type { ClusterJson, StatusJson } from '../../src/base/core/api/rest-types.ts';
import { writeHomeConfig } from '../../src/control/manager/home-config.ts';
import { answered } from '../../test/chaos/support/answered.ts';
import { expectHealthy, isIdle } from '../../test/support/healthy.ts';
import type { MachineNetwork } from '../../test/support/machines/machine-network.ts';
import { runJob } from '../../test/support/managers/several-managers.ts';
import { VanishingMachine } from './vanishing-machine.ts';

const apiPort = 35_001;
const token = 'the-token-of-the-benchmark';
const login = { user: 'abc', password: 'An0ther-Secret', database: 'postgres' };
const wholeMs = 240_000;
const pollMs = 500;

const underscored = ({ hostaddr, port }: HostPort): string => `${hostaddr}_${String(port)}`;

/** Three machines with a manager, a metadata server, a node of the only shard and a compute node each. */
export class ThreeMachines {
  readonly machines: readonly VanishingMachine[];
  readonly client: ManagerClient;

  private constructor(machines: readonly VanishingMachine[]) {
    this.machines = machines;
    this.client = apiOf(machines);
  }

  /** Uses the same commands as the tutorial. */
  static async start(directory: string, network: MachineNetwork): Promise<ThreeMachines> {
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
    const all = new ThreeMachines([first, ...others]);
    await all.run('create_cluster', {
      ha_mode: 'rbr',
      shards: '1',
      nodes: '3',
      comps: '3',
      dbcfg: '1',
      computer_user: login.user,
      computer_password: login.password,
    });
    await all.#sql(first, 'CREATE TABLE audit (id bigint PRIMARY KEY)');
    return all;
  }

  /** Submits a job and waits for its end; throws if it fails. */
  async run(jobType: string, paras: Readonly<Record<string, Json>>): Promise<void> {
    const { status, error } = await answered(wholeMs, () => runJob(this.client, jobType, { ...paras }));
    if (status !== 'done') throw new Error(`${jobType} ended ${status}: ${error?.message ?? ''}`);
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

  /** Waits until any machine may vanish, and nothing is left to repair. */
  async untilWhole(): Promise<void> {
    const deadline = performance.now() + wholeMs;
    for (let missing = 'unknown'; missing !== ''; await sleep(pollMs)) {
      if (performance.now() > deadline) throw new Error(`the installation is not whole again: ${missing}`);
      await answered(wholeMs, () => expectHealthy(this.client, wholeMs, isIdle));
      missing = whatIsMissing(await answered(wholeMs, () => this.client.status()));
    }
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
