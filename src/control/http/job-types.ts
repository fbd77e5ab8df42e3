import { KlusterError } from '../../base/core/errors/kluster-error.ts';
import { nearNames } from '../../base/core/near-names.ts';
import type { ImmediateJob } from '../jobs/immediate.ts';
import type { AnyMission } from '../jobs/mission.ts';

export type JobDefinition<Services> =
  | { readonly kind: 'mission'; readonly mission: AnyMission<Services> }
  | { readonly kind: 'immediate'; readonly job: ImmediateJob<Services> };

/** All job types of this server, by name and alias. */
export class JobTypes<Services> {
  readonly missions: readonly AnyMission<Services>[];
  readonly immediateJobs: readonly ImmediateJob<Services>[];
  private readonly byName = new Map<string, JobDefinition<Services>>();

  constructor(missions: readonly AnyMission<Services>[], immediateJobs: readonly ImmediateJob<Services>[]) {
    this.missions = missions;
    this.immediateJobs = immediateJobs;
    for (const mission of missions) {
      this.add([mission.jobType, ...mission.aliases], { kind: 'mission', mission });
    }
    for (const job of immediateJobs) this.add([job.jobType, ...job.aliases], { kind: 'immediate', job });
  }

  private add(names: readonly string[], definition: JobDefinition<Services>): void {
    for (const name of names) {
      if (this.byName.has(name)) throw new Error(`two job types have the name ${name}`);
      this.byName.set(name, definition);
    }
  }

  /**
   * Throws `not_built` for job types of the published API that this server lacks, and `unknown_job_type` for
   * all others.
   */
  find(jobType: string): JobDefinition<Services> {
    const definition = this.byName.get(jobType);
    if (definition !== undefined) return definition;
    const words = documentedJobTypes.get(jobType);
    if (words !== undefined) {
      throw new KlusterError('not_built', `This version cannot ${words} yet (${jobType})`);
    }
    const near = nearNames(jobType, [...this.byName.keys(), 'get_status']);
    const meant = near.length === 0 ? '' : `; did you mean ${near.join(' or ')}?`;
    throw new KlusterError('unknown_job_type', `There is no job type ${JSON.stringify(jobType)}${meant}`);
  }

  mission(jobType: string): AnyMission<Services> | undefined {
    const definition = this.byName.get(jobType);
    return definition?.kind === 'mission' ? definition.mission : undefined;
  }
}

/**
 * Job types of the published API and its existing clients, with a description. If this server does not have
 * one of them, it answers `not_built`, which says more than "unknown".
 */
export const documentedJobTypes: ReadonlyMap<string, string> = new Map([
  ['create_machine', 'register a machine'],
  ['update_machine', 'change the registration of a machine'],
  ['delete_machine', 'remove a machine'],
  ['set_machine', 'set the state of a machine'],
  ['create_cluster', 'create a cluster'],
  ['delete_cluster', 'delete a cluster'],
  ['rename_cluster', 'change the nick name of a cluster'],
  ['add_shards', 'add shards to a cluster'],
  ['delete_shard', 'remove a shard from a cluster'],
  ['delete_shards', 'remove a shard from a cluster'],
  ['add_comps', 'add compute nodes to a cluster'],
  ['delete_comp', 'remove a compute node from a cluster'],
  ['add_nodes', 'add storage nodes to shards'],
  ['delete_node', 'remove a storage node from a shard'],
  ['delete_nodes', 'remove a storage node from a shard'],
  ['rebuild_node', 'rebuild a storage node from another one'],
  ['manual_switch', 'move the primary of a shard'],
  ['control_instance', 'start, stop or restart one node'],
  ['update_instance_cgroup', 'limit the CPU use of one node'],
  ['update_shard_degrade_conf', 'set whether commits of a shard may wait for fewer replicas'],
  ['set_noswitch', 'suspend automatic failover'],
  ['list_noswitch', 'list shards without automatic failover'],
  ['del_noswitch', 'allow automatic failover again'],
  ['manual_backup_cluster', 'back up a cluster now'],
  ['update_cluster_coldback_time_period', 'set the daily backup window of a cluster'],
  ['cluster_restore', 'restore a cluster to a point in time'],
  ['backup_cluster', 'back up a cluster (old form)'],
  ['restore_new_cluster', 'restore a backup into a new cluster (old form)'],
  ['logical_backup', 'back up tables, schemas or databases'],
  ['logical_restore', 'restore tables, schemas or databases'],
  ['create_backup_storage', 'register a backup storage'],
  ['update_backup_storage', 'change a backup storage'],
  ['delete_backup_storage', 'remove a backup storage'],
  ['get_backup_storage', 'list the backup storages'],
  ['expand_cluster', 'move tables to another shard'],
  ['get_expand_table_list', 'list tables that should be moved'],
  ['table_repartition', 'copy tables into tables with other partitions'],
  ['repartition_tables', 'copy tables into tables with other partitions'],
  ['del_table_partition_source_table', 'drop the old tables after repartition_tables'],
  ['create_rcr', 'make a cluster the standby of another one'],
  ['delete_rcr', 'end the replication between two clusters'],
  ['modify_rcr', 'change the replication between two clusters'],
  ['manualsw_rcr', 'switch the roles of two replicated clusters'],
  ['raft_mission', 'change the group of managers'],
  ['get_meta_mode', 'show the replication mode of the metadata servers'],
  ['get_meta_summary', 'list the metadata servers'],
  ['get_machine_summary', 'list the machines'],
  ['get_cluster_summary', 'list the clusters'],
  ['get_cluster_detail', 'describe a cluster'],
  ['get_variable', 'read a variable of a node'],
  ['set_variable', 'set a variable of a node'],
  ['update_prometheus', 'change the monitoring targets'],
  ['postgres_exporter', 'control the metrics exporter of a compute node'],
  ['mysqld_exporter', 'control the metrics exporter of a storage node'],
  ['cluster_debug', 'switch fault injection'],
]);
