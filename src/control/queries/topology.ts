import { whyNotRestorable, type ScheduledCluster } from '../catalog/backups/backups.ts';
import { clusterNames } from '../catalog/history/cluster-names.ts';
import type { NoSwitch } from '../catalog/noswitch.ts';
import { packageVersion } from '../../base/system/package-version.ts';
import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { judgeCluster } from '../../base/core/health.ts';
import { shardId } from '../../base/core/ids.ts';
import type { HostPort, Machine } from '../../base/core/model.ts';
import { machinesOf } from '../../base/core/nodes-of.ts';
import type {
  ClusterJson,
  MachineJson,
  ClusterNameJson,
  ManagersJson,
  ScrapeTargetsJson,
  ShardJson,
  StatusJson,
  VersionsJson,
} from '../../base/core/api/rest-types.ts';
import type {
  ClusterTablesJson,
  TableDefinitionJson,
  TableNameJson,
} from '../../base/core/api/tables-json.ts';
import type { FailoverJson, KnownNodeJson, ShardMapJson } from '../../base/core/api/topology-json.ts';
import { called } from '../../base/core/parameters/names.ts';
import type { ArchiveState, ArchiveStates } from './archive-states.ts';
import type { Liveness, Services } from '../jobs/services.ts';
import type { PairStatus } from '../../base/core/pairs/pair-status.ts';
import { agentReports, type HostInstances } from './agent-reports.ts';
import { absenceOf, knownCluster } from './cluster-map.ts';
import { readPairs } from './pairs.ts';
import { clusterTables, tableDefinition } from './tables/cluster-tables.ts';
import { clusterTrees, type ClusterTree } from './cluster-tree.ts';
import { machineVersions } from './machine-versions.ts';
import { managementNow } from './management.ts';
import { scrapeTargets } from './scrape-targets.ts';

const shownFailovers = 50;

type Reports = ReadonlyMap<string, HostInstances>;

function machineList(machines: readonly Machine[], reports: Reports): readonly MachineJson[] {
  return [...Map.groupBy(machines, ({ hostaddr }) => hostaddr)].map(([hostaddr, rows]) => ({
    hostaddr,
    roles: rows.map(({ machineType }) => machineType),
    status: reports.get(hostaddr) === undefined ? 'offline' : 'online',
    ...absenceOf(rows[0]),
  }));
}

/** Process ids of servers that the manager supervises without an agent. */
export interface OwnServers {
  metadataPid(at: HostPort): number | null;
  readonly archives: Pick<ArchiveStates, 'of'>;
}

/** The current state, combined from the catalog and the reports of agents and groups. */
export class LiveTopology {
  private readonly services: Services;
  private readonly ownServers: OwnServers;

  constructor(services: Services, ownServers: OwnServers) {
    this.services = services;
    this.ownServers = ownServers;
  }

  async machines(signal: AbortSignal, only?: readonly number[]): Promise<readonly MachineJson[]> {
    const machines = await this.machineRows(signal);
    const shown = only === undefined ? machines : machinesOf(await this.trees(signal, only), machines);
    return machineList(shown, await agentReports(this.services, shown, signal));
  }

  async clusters(signal: AbortSignal, only?: readonly number[]): Promise<readonly ClusterJson[]> {
    const { trees, seen } = await this.see(signal, only);
    return trees.map((tree) => this.clusterJson(tree, seen));
  }

  async cluster(idOrName: string, signal: AbortSignal, only?: readonly number[]): Promise<ClusterJson> {
    const { trees, seen } = await this.see(signal, only);
    return this.clusterJson(findCluster(trees, idOrName), seen);
  }

  failovers(cluster: number, signal: AbortSignal): Promise<readonly FailoverJson[]> {
    const { database, failovers } = this.services.catalog;
    return database.read((sql) => failovers.list(sql, cluster, shownFailovers), signal);
  }

  tables(
    asked: { readonly cluster: number; readonly limit: number },
    signal: AbortSignal,
  ): Promise<ClusterTablesJson> {
    return clusterTables(this.services, asked, signal);
  }

  async scrapeTargets(signal: AbortSignal): Promise<ScrapeTargetsJson> {
    return scrapeTargets(this.services, signal);
  }

  async versions(signal: AbortSignal): Promise<VersionsJson> {
    const machines = await this.machineRows(signal);
    return { manager: packageVersion(), machines: await machineVersions(this.services, machines, signal) };
  }

  table(
    asked: TableNameJson & { readonly cluster: number },
    signal: AbortSignal,
  ): Promise<TableDefinitionJson> {
    return tableDefinition(this.services, asked, signal);
  }

  clusterNames(ids: readonly number[], signal: AbortSignal): Promise<readonly ClusterNameJson[]> {
    return this.services.catalog.database.read((sql) => clusterNames(sql, ids), signal);
  }

  managers(signal: AbortSignal): Promise<ManagersJson> {
    return managementNow(this.services, (at) => this.ownServers.metadataPid(at), signal);
  }

  async status(signal: AbortSignal, only?: readonly number[]): Promise<Omit<StatusJson, 'manager'>> {
    const [{ trees, seen }, management] = await Promise.all([this.see(signal, only), this.managers(signal)]);
    const { machines, reports } = seen;
    return {
      ...management,
      machines: machineList(only === undefined ? machines : machinesOf(trees, machines), reports),
      clusters: trees.map((tree) => this.clusterJson(tree, seen)),
    };
  }

  private async trees(signal: AbortSignal, only?: readonly number[]): Promise<readonly ClusterTree[]> {
    const trees = await clusterTrees(this.services.catalog, signal);
    return only === undefined ? trees : trees.filter(({ cluster }) => only.includes(cluster.id));
  }

  private machineRows(signal: AbortSignal): Promise<readonly Machine[]> {
    const { catalog } = this.services;
    return catalog.database.read((sql) => catalog.machines.list(sql), signal);
  }

  /** Reads what an answer about clusters needs. The agents are asked now. */
  private async see(
    signal: AbortSignal,
    only: readonly number[] | undefined,
  ): Promise<{ readonly trees: readonly ClusterTree[]; readonly seen: Seen }> {
    const { catalog } = this.services;
    const [trees, backups, machines, suspensions, users, pairs] = await Promise.all([
      this.trees(signal, only),
      catalog.database.read((sql) => catalog.backups.scheduled(sql), signal),
      this.machineRows(signal),
      catalog.database.read((sql) => catalog.noSwitches.list(sql, null), signal),
      catalog.database.read((sql) => catalog.computeNodes.applicationUsers(sql), signal),
      catalog.database.read((sql) => readPairs(catalog, sql), signal),
    ]);
    const reports = await agentReports(this.services, machines, signal);
    return { trees, seen: { machines, reports, suspensions, backups, users, pairs } };
  }

  /** Judged as for the console, so both show the same. */
  private clusterJson(tree: ClusterTree, seen: Seen): ClusterJson {
    const { reports, backups, users, pairs } = seen;
    const liveness: Liveness = {
      isOnline: (hostaddr) => reports.get(hostaddr) !== undefined,
      isSilent: (hostaddr) => reports.get(hostaddr) === undefined,
      instance: ({ hostaddr, instanceId }) => reports.get(hostaddr)?.get(instanceId) ?? null,
    };
    const { shards } = this.services;
    const map = judgeCluster(knownCluster({ liveness, shards }, tree, seen));
    const { cluster_id, cluster_name, nick_name, ha_mode, health, troubles, comps } = map;
    const backup = backups.find(({ id }) => id === cluster_id);
    const restoreError = backup === undefined ? '' : whyNotRestorable(backup);
    const pair = pairs.find(({ cluster_id: id }) => id === cluster_id);
    return {
      cluster_id,
      cluster_name,
      nick_name,
      ha_mode,
      application_user: users.get(cluster_id) ?? null,
      health,
      troubles,
      ...(restoreError !== '' && { restore_error: restoreError }),
      ...(pair !== undefined && { pair }),
      shards: map.shards.map((shard) => shardJson(shard, this.ownServers.archives)),
      comps: comps.map((comp) => ({
        comp_id: comp.comp_id,
        comp_name: comp.comp_name,
        ...processOf(comp),
      })),
      proxies: map.proxies.map((proxy) => ({
        kind: proxy.kind ?? 'proxy',
        protocol: proxy.protocol ?? 'mysql',
        comp_name: comps.find(({ comp_id: id }) => id === proxy.comp_id)?.comp_name ?? '',
        ...processOf(proxy),
      })),
    };
  }
}

/** What was read for an answer. */
interface Seen {
  readonly machines: readonly Machine[];
  readonly reports: Reports;
  readonly suspensions: readonly NoSwitch[];
  readonly backups: readonly ScheduledCluster[];
  readonly users: ReadonlyMap<number, string>;
  readonly pairs: readonly PairStatus[];
}

const processOf = ({ hostaddr, port, status, pid, datadir }: KnownNodeJson) => ({
  hostaddr,
  port,
  status,
  pid,
  datadir,
});

function shardJson(
  { shard_id, shard_name, state, reason, nodes }: ShardMapJson,
  archives: OwnServers['archives'],
): ShardJson {
  return {
    shard_id,
    shard_name,
    state,
    reason,
    archive: archiveJson(archives.of(shardId(shard_id))),
    nodes: nodes.map((node) => ({ node_id: node.node_id, role: node.role, ...processOf(node) })),
  };
}

function archiveJson(state: ArchiveState | null): ShardJson['archive'] {
  if (state === null) return null;
  const { storedAt, missing, error } = state;
  return { stored_until: storedAt === null ? null : new Date(storedAt).toISOString(), missing, error };
}

function findCluster(trees: readonly ClusterTree[], idOrName: string): ClusterTree {
  const named = trees.map((one) => ({ ...one.cluster, tree: one }));
  const [tree, ...others] = called(named, idOrName).map((one) => one.tree);
  if (tree === undefined) {
    throw new KlusterError('cluster_not_found', `There is no cluster ${JSON.stringify(idOrName)}`);
  }
  if (others.length > 0) {
    const ids = [tree, ...others].map(({ cluster }) => String(cluster.id)).join(', ');
    const message = `Several clusters have the nick name ${JSON.stringify(idOrName)}; use an id: ${ids}`;
    throw new KlusterError('cluster_not_found', message);
  }
  return tree;
}
