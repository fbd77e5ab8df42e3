import { shardId, type ShardId } from '../../src/base/core/ids.ts';
import type { HostPort } from '../../src/base/core/model.ts';

/**
 * Addresses of the simulated nodes. Machines are loopback addresses, and the nodes of a shard are on
 * different ones. The simulator listens on all addresses, so its ports are below those that Linux uses for
 * clients (from 32768).
 */
export const nodesPerAgent = 10;
export const agentPort = 26_002;
export const firstSqlPort = 26_101;
export const lastSqlPort = firstSqlPort + nodesPerAgent - 1;
const nodesPerShard = 3;
const shardsPerCluster = 2;
const compsPerCluster = 2;
const firstComputePort = 26_201;
const machinesPerSubnet = 250;

export interface NodePlace extends HostPort {
  /** Number of the node in the layout, from 0. */
  readonly node: number;
  readonly agent: number;
  readonly instanceId: string;
  readonly shard: ShardId;
  /** Numbers of the cluster, and of the shard within it, from 1. */
  readonly cluster: number;
  readonly shardNumber: number;
  readonly isSource: boolean;
}

export interface CompPlace extends HostPort {
  readonly id: number;
  readonly agent: number;
  readonly instanceId: string;
  readonly cluster: number;
}

/** Of all accounts with this purpose. */
export const passwordOf = (purpose: string): string => `password-of-${purpose}`;

export class Layout {
  readonly agents: number;
  readonly nodes: number;
  readonly shards: number;
  readonly clusters: number;

  constructor(agents: number) {
    this.agents = agents;
    this.nodes = agents * nodesPerAgent;
    // Remaining nodes belong to the last shard.
    this.shards = Math.floor(this.nodes / nodesPerShard);
    this.clusters = Math.ceil(this.shards / shardsPerCluster);
  }

  addressOf(agent: number): string {
    const subnet = Math.floor(agent / machinesPerSubnet);
    return `127.60.${String(subnet)}.${String(1 + (agent % machinesPerSubnet))}`;
  }

  node(node: number): NodePlace {
    const agent = node % this.agents;
    const shard = this.#shardOf(node);
    return {
      node,
      agent,
      instanceId: `simulated-${String(node)}`,
      hostaddr: this.addressOf(agent),
      port: firstSqlPort + Math.floor(node / this.agents),
      shard: shardId(shard + 1),
      cluster: 1 + Math.floor(shard / shardsPerCluster),
      shardNumber: 1 + (shard % shardsPerCluster),
      isSource: node === shard * nodesPerShard,
    };
  }

  comps(): readonly CompPlace[] {
    return Array.from({ length: this.clusters * compsPerCluster }, (_, index) => ({
      id: index + 1,
      agent: index % this.agents,
      instanceId: `simulated-comp-${String(index)}`,
      cluster: 1 + Math.floor(index / compsPerCluster),
      hostaddr: this.addressOf(index % this.agents),
      port: firstComputePort + Math.floor(index / this.agents),
    }));
  }

  primariesOf(cluster: number): readonly NodePlace[] {
    const shards = Array.from(
      { length: shardsPerCluster },
      (_, index) => (cluster - 1) * shardsPerCluster + index,
    );
    return shards.filter((shard) => shard < this.shards).map((shard) => this.node(shard * nodesPerShard));
  }

  sourceOf(node: number): NodePlace {
    return this.node(this.#shardOf(node) * nodesPerShard);
  }

  /** One replica each of `count` shards, spread over all shards. */
  someReplicas(count: number): readonly NodePlace[] {
    const step = this.shards / count;
    return Array.from({ length: count }, (_, index) =>
      this.node(Math.floor(index * step) * nodesPerShard + 1),
    );
  }

  nodesOf(agent: number): readonly NodePlace[] {
    return Array.from({ length: nodesPerAgent }, (_, slot) => this.node(slot * this.agents + agent));
  }

  all(): readonly NodePlace[] {
    return Array.from({ length: this.nodes }, (_, node) => this.node(node));
  }

  #shardOf(node: number): number {
    return Math.min(Math.floor(node / nodesPerShard), this.shards - 1);
  }
}
