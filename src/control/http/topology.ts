import type {
  ClusterJson,
  ClusterNameJson,
  MachineJson,
  ManagersJson,
  ScrapeTargetsJson,
  StatusJson,
  VersionsJson,
} from '../../base/core/api/rest-types.ts';
import type {
  ClusterTablesJson,
  TableDefinitionJson,
  TableNameJson,
} from '../../base/core/api/tables-json.ts';
import type { FailoverJson } from '../../base/core/api/topology-json.ts';

/**
 * Reads the objects of the installation and their state. `only`: ids of clusters; the answer then has nothing of
 * other clusters, and only the machines of their nodes.
 */
export interface TopologyDirectory {
  machines(signal: AbortSignal, only?: readonly number[]): Promise<readonly MachineJson[]>;
  clusters(signal: AbortSignal, only?: readonly number[]): Promise<readonly ClusterJson[]>;
  /** By id, name, or unique nick name. Throws cluster_not_found. */
  cluster(idOrName: string, signal: AbortSignal, only?: readonly number[]): Promise<ClusterJson>;
  /** The latest failovers of a cluster, newest first. */
  failovers(cluster: number, signal: AbortSignal): Promise<readonly FailoverJson[]>;
  /**
   * The largest tables of a cluster, and the sums for each shard.
   * @throws KlusterError cluster_not_found
   */
  tables(
    asked: { readonly cluster: number; readonly limit: number },
    signal: AbortSignal,
  ): Promise<ClusterTablesJson>;
  /** @throws KlusterError cluster_not_found, no_such_resource */
  table(
    asked: TableNameJson & { readonly cluster: number },
    signal: AbortSignal,
  ): Promise<TableDefinitionJson>;
  /** Also of deleted clusters. */
  clusterNames(ids: readonly number[], signal: AbortSignal): Promise<readonly ClusterNameJson[]>;
  managers(signal: AbortSignal): Promise<ManagersJson>;
  /** Addresses of all metrics endpoints. */
  scrapeTargets(signal: AbortSignal): Promise<ScrapeTargetsJson>;
  /** What runs on the machines. */
  versions(signal: AbortSignal): Promise<VersionsJson>;
  /** Without `manager`, because only the HTTP layer knows the address of the server. */
  status(signal: AbortSignal, only?: readonly number[]): Promise<Omit<StatusJson, 'manager'>>;
}
