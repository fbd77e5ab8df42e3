import type { InstanceSpec } from '../core/agent-protocol.ts';
import type { HostPort, ProxyProtocol } from '../core/model.ts';

type CommonSpec = Omit<InstanceSpec, 'engine'>;

/** The compute node that a proxy leads to. It is on the same machine and in the same base directory. */
export interface ServedComputeNode {
  readonly instanceId: string;
  readonly port: number;
  readonly maxConnections: number;
}

interface Traits {
  /** The role of its servers in `kluster status`, and an option of `kluster url`. */
  readonly name: string;
  /** Parameter of create_cluster that asks for one beside each compute node. The cluster keeps it as a setting. */
  readonly parameter: string;
  /** The applications that need it, for the description of the parameter. */
  readonly purpose: string;
  /** What to do on a machine without the program. */
  readonly remedy: string;
  /** Prometheus reads its metrics. */
  readonly hasMetrics?: true;
  readonly protocol: ProxyProtocol;
}

/**
 * A kind of server that stands beside compute nodes. All other code learns of it from the engine that has it. MySQL
 * clients are led to the primary of the only shard, PostgreSQL clients to the compute node.
 */
export type ProxyKind = Traits &
  (
    | { readonly protocol: 'mysql'; spec(common: CommonSpec, members: readonly HostPort[]): InstanceSpec }
    | { readonly protocol: 'postgres'; spec(common: CommonSpec, comp: ServedComputeNode): InstanceSpec }
  );
