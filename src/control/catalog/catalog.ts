import { Remembered } from './database/changes.ts';
import { AlarmTargets } from './history/alarm-targets.ts';
import { Alarms } from './history/alarms.ts';
import { Agents } from './nodes/agents.ts';
import { Audit } from './history/audit.ts';
import { BackupStorages } from './backups/backup-storages.ts';
import { BackupKeys } from './backups/backup-keys.ts';
import { backupRetentions } from './backups/backup-retentions.ts';
import { Backups } from './backups/backups.ts';
import { Certificates } from './trust/certificates.ts';
import { closures } from './closures.ts';
import { ClusterLogs } from './logs/cluster-logs.ts';
import { Clusters } from './nodes/clusters.ts';
import { CommitLog } from './logs/commit-log.ts';
import { ComputeAccess } from './compute-access.ts';
import { ComputeNodes, type ComputeNodeFilter } from './nodes/compute-nodes.ts';
import { clusterScope, Credentials } from './trust/credentials.ts';
import { cutovers } from './moves/cutovers.ts';
import { pausedMoves } from './moves/paused-moves.ts';
import type { MetadataDatabase } from './database/database.ts';
import { Failovers } from './failovers.ts';
import { formerTables } from './moves/former-tables.ts';
import { shardId, type ClusterId, type ComputeNodeId, type ShardId } from '../../base/core/ids.ts';
import { Imports } from './imports/imports.ts';
import { InstallationEvents } from './history/installation-events.ts';
import { InstanceRecords } from './nodes/instances.ts';
import { knownKeys } from './trust/known-keys.ts';
import { Machines } from './nodes/machines.ts';
import { NoSwitches } from './noswitch.ts';
import { Managers } from './managers.ts';
import { MetadataCluster, nothingOutside } from './nodes/metadata-cluster.ts';
import { MetadataNodes } from './nodes/metadata-nodes.ts';
import { NodeAccess } from './node-access.ts';
import type { OutsideRecord } from './outside-record.ts';
import { PendingRemovals } from './nodes/pending-removals.ts';
import { Ports } from './nodes/ports.ts';
import { Proxies } from './nodes/proxies.ts';
import { shardKinds } from './shard-kinds/registry.ts';
import { ShardRecords, type ShardRecord } from './shard-records.ts';
import { Shards } from './nodes/shards.ts';
import { Sides } from './pairs/sides.ts';
import { StorageNodes, type StorageNodeFilter } from './nodes/storage-nodes.ts';
import { TableBackups } from './backups/table-backups.ts';
import { Topologies, type WantedTopology } from './topology.ts';
import { TopologyLog, TopologySnapshots } from './history/topology-snapshots.ts';
import { waysBack } from './moves/ways-back.ts';
import { Tokens } from './trust/tokens.ts';
import type { TlsOf } from '../../base/engines/sql.ts';
import type { ComputeNode, StorageNode } from '../../base/core/model.ts';

/**
 * Typed access to the metadata database, with one member per kind of object. Methods whose first parameter is
 * `sql` run in the caller's transaction (`database.read` or `database.write`), so one transaction can change
 * several objects. The other methods open their own transactions.
 */
export class Catalog {
  readonly database: MetadataDatabase;
  readonly agents = new Agents();
  readonly machines = new Machines();
  readonly certificates = new Certificates();
  readonly knownKeys = knownKeys;
  readonly ports = new Ports();
  readonly clusters: Clusters;
  readonly closures = closures;
  readonly clusterLogs: ClusterLogs;
  readonly commitLog = new CommitLog();
  readonly computeAccess: ComputeAccess;
  readonly shards = new Shards();
  readonly storageNodes = new StorageNodes();
  readonly computeNodes = new ComputeNodes();
  readonly proxies = new Proxies();
  readonly metadataNodes = new MetadataNodes();
  readonly metadataCluster: MetadataCluster;
  readonly managers = new Managers();
  readonly instances = new InstanceRecords();
  readonly pendingRemovals = new PendingRemovals();
  readonly alarms = new Alarms();
  readonly alarmTargets: AlarmTargets;
  readonly events = new InstallationEvents();
  readonly failovers = new Failovers();
  readonly noSwitches = new NoSwitches();
  readonly topologyLog = new TopologyLog();
  readonly topologySnapshots = new TopologySnapshots();
  readonly tokens = new Tokens();
  readonly audit: Audit;
  readonly backupStorages: BackupStorages;
  readonly backups = new Backups();
  readonly tableBackups = new TableBackups();
  readonly formerTables = formerTables;
  readonly waysBack = waysBack;
  readonly cutovers = cutovers;
  readonly pausedMoves = pausedMoves;
  readonly backupRetentions = backupRetentions;
  readonly backupKeys: BackupKeys;
  readonly imports: Imports;
  readonly sides: Sides;
  readonly credentials: Credentials;
  readonly topologies: Topologies;
  /** Each shard with its nodes and their accounts. */
  readonly shardRecords: ShardRecords;
  /** The same for routine work of the leader. Failovers need `shardRecords`, because parts of a record depend on the time. */
  readonly rememberedShards: Remembered<ShardId, ShardRecord | undefined>;
  readonly rememberedTopologies: Remembered<ComputeNodeId, WantedTopology>;
  /** This catalog on the connections of `MetadataDatabase.forRepairs`. */
  readonly forRepairs: () => Catalog;

  /**
   * `key`: encrypts the passwords in the catalog. `outside`: the record of the metadata cluster; not needed
   * for access to the tables alone. `tlsOf`: which servers are verified; default: none.
   */
  constructor(
    database: MetadataDatabase,
    key: string,
    outside: OutsideRecord | MetadataCluster = nothingOutside,
    tlsOf?: TlsOf,
  ) {
    this.database = database;
    this.metadataCluster =
      outside instanceof MetadataCluster ? outside : new MetadataCluster(outside, key, tlsOf);
    this.clusterLogs = new ClusterLogs(database);
    this.computeAccess = new ComputeAccess(database);
    this.clusters = new Clusters(database, {
      logs: this.clusterLogs,
      access: this.computeAccess,
      ports: this.ports,
    });
    this.alarmTargets = new AlarmTargets(key);
    this.audit = new Audit(key);
    this.backupStorages = new BackupStorages(key);
    this.backupKeys = new BackupKeys(key);
    this.imports = new Imports(key);
    this.sides = new Sides(key);
    this.credentials = new Credentials(database, key, tlsOf);
    this.topologies = new Topologies(this.credentials, this.metadataNodes, database.name);
    this.shardRecords = new ShardRecords(shardKinds.map((open) => open(this)));
    this.rememberedShards = new Remembered(database.layoutChanges, (id, signal) =>
      this.shardRecords.find(id, signal),
    );
    this.rememberedTopologies = new Remembered(database.layoutChanges, (id, signal) =>
      database.read((sql) => this.topologies.wanted(sql, id), signal),
    );
    this.forRepairs = () => new Catalog(database.forRepairs(), key, this.metadataCluster, tlsOf);
  }

  readStorageNodes(filter: StorageNodeFilter, signal?: AbortSignal): Promise<readonly StorageNode[]> {
    return this.database.read((sql) => this.storageNodes.list(sql, filter), signal);
  }

  readComputeNodes(filter: ComputeNodeFilter, signal?: AbortSignal): Promise<readonly ComputeNode[]> {
    return this.database.read((sql) => this.computeNodes.list(sql, filter), signal);
  }

  /** The accounts for the servers of a cluster. */
  async nodeAccess(cluster: ClusterId, signal: AbortSignal): Promise<NodeAccess> {
    if (cluster < 0) return (await this.shardRecords.get(shardId(cluster), signal)).access;
    return new NodeAccess(await this.credentials.read(clusterScope(cluster), signal));
  }
}
