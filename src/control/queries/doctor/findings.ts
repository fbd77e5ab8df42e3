import { blockedShardRemedy } from '../../catalog/logs/blocked-shards.ts';

/** All kinds of differences, with the recommended action for the operator. */
const remedies = {
  agent_obeys_another: 'Stop the old manager. Agents obey only the newest leader.',
  leader_unclear: 'Restart the manager that should lead. It then records itself as the leader.',
  not_healthy:
    'Read the reason. The manager repairs what it can; docs/tasks/failures.md says what to do about the rest.',
  certificate_missing:
    'Its servers are encrypted, but nobody verifies them. Update Kluster on the machine, and restart its agent.',
  certificate_not_renewed:
    'Nobody verifies its servers after this day. Start the agent of the machine, and read manager.log.',
  instance_unknown:
    'The catalog does not need it. If you are sure that nobody needs its data, remove it with its agent.',
  instance_missing: 'Rebuild the node, or remove it from its cluster.',
  instance_not_running:
    'Read its log. The agent restarts it after a crash; control_instance starts it after a stop.',
  disk_full: 'Free some disk space. The server then continues within a minute.',
  disk_frozen:
    'Check the disk and the kernel log of the machine. The server continues when the disk works again.',
  instance_running: 'The node should be stopped. Stop it with control_instance.',
  instance_elsewhere: 'Restart the manager. If the difference remains, rebuild the node.',
  directory_left: 'No instance uses the directory. If you are sure that nobody needs its data, delete it.',
  process_left: 'The process belongs to no instance. End it, and then check its directory.',
  ports_not_reserved: 'Another instance could get the same ports. Remove the node, and add it again.',
  ports_left:
    'No node uses these ports. They become free when the job that reserved them ends: check this job.',
  ports_not_public: 'Consoles show wrong ports. The next change of a node on the machine corrects this.',
  removal_pending:
    'Start the machine and its agent. The old instance is then removed. If the machine is lost for ever, run kluster machine replace.',
  node_unfinished:
    'The job that created the node has failed. The manager rebuilds a storage node of an rbr or mgr shard. Delete other nodes.',
  node_not_serving: 'Start the node with control_instance, or rebuild it.',
  node_silent:
    'Check the server and its log. If it is a primary, the shard fails over as soon as it is certain that no write is lost. If its machine is gone for good, run `kluster machine replace`.',
  node_count: 'Consoles show a wrong number of nodes. Adding or removing a node of the shard corrects this.',
  node_map: 'Consoles show a wrong primary. The next switchover corrects this.',
  roles: 'A shard must have exactly one primary. Read manager.log before you change anything.',
  second_writer: 'The manager makes it read-only. Look for clients that write to it directly.',
  primary_closed:
    'The manager allows writes when enough replicas receive from it. If this does not happen, read manager.log.',
  acknowledgements: 'The manager corrects this. If it does not, read manager.log.',
  replica_not_following: 'The manager corrects this. If it does not, read manager.log, or rebuild the node.',
  replica_stopped: 'Read the error. If replication cannot continue, rebuild the node.',
  replica_not_acknowledging: 'Commits get no acknowledgements from this replica. Rebuild the node.',
  errant_transactions:
    'The manager saves them in a file and rebuilds the node. If they are in no binary log, run rebuild_node with discard_unsaved 1; they are lost then.',
  group_member: 'The manager lets it join again. If it does not, read manager.log, or rebuild the node.',
  account_missing: 'Rebuild the node. It then gets the accounts of the copied node.',
  variable_harmful:
    'Set it back with set_cluster_variable. Open sessions may keep the value until the node restarts. If it concerns the binary logs, then create a backup.',
  limit_out_of_step:
    'Sessions can fail when the cluster is busy. Run kluster resize-cluster for the cluster without a size: it brings the limits in step.',
  series_mixed:
    'MySQL supports this only during an update. Finish it with kluster update-cluster, or rebuild the newer replicas: they then get the version of their primary.',
  versions_mixed: 'These versions work together. kluster update-cluster gives all nodes the same one.',
  version_unused: 'To use it, install it on all machines of the cluster, and run kluster update-cluster.',
  version_replaced:
    'The server changes to the installed version at its next start. kluster update-cluster restarts the nodes one at a time.',
  libraries_replaced:
    'The server gets the fixes at its next start. kluster update-cluster restarts the servers of a cluster one at a time.',
  version_missing:
    'The server cannot start again. Install this version, or a later patch release of its series.',
  route: 'The manager corrects this within seconds. If it does not, read manager.log.',
  route_unknown: 'The cluster has no such shard. Drop the foreign server on the compute node.',
  route_dead: 'Read the error. If the shard itself works, restart the compute node.',
  ddl_blocked: blockedShardRemedy,
  definition_failing:
    'The compute node applies no later DDL. If the error lasts, the manager makes the node anew. If this job fails too, remove the cause of the error.',
  definitions_differ:
    'The manager makes the node anew, unless it only has additional objects from kluster.local_ddl. kluster rebuild-comp does it in any case.',
  definitions_not_compared: 'Run the doctor again when all machines answer and no DDL runs.',
  role_missing:
    'Applications cannot log in. Create the role on the compute node, or remove the node and add it again.',
  log_table_missing:
    'Without it compute nodes cannot commit on several shards. Restore the table from its template.',
  log_table_left: 'The cluster was deleted. Drop the table.',
  log_partition_missing: 'The compute node cannot commit on several shards. Remove it, and add it again.',
  cluster_rows_left: 'The cluster was deleted. Delete the rows.',
  cluster_unfinished: 'The job that created the cluster has failed. Delete the cluster.',
  job_stuck: 'Read the reason of its running step. If the job cannot continue, cancel it.',
  job_status: 'Clients see a wrong status of the job. Restart the manager.',
  lock_left: 'The job has ended but still has a lock, so other jobs wait for ever. Restart the manager.',
} as const satisfies Record<string, string>;

/** One difference between the catalog and reality. */
export interface Finding {
  readonly what: string;
  /** Machine, cluster, shard or node. */
  readonly where: string;
  /** The difference between the catalog and reality. */
  readonly why: string;
  readonly to_do: string;
}

/** A server or object that could not be checked. */
export interface Unseen {
  readonly where: string;
  readonly why: string;
}

/** @param toDo the remedy for each name of a finding */
export const defineFindings =
  <Name extends string>(toDo: Readonly<Record<Name, string>>) =>
  (what: Name, where: string, why: string): Finding => ({ what, where, why, to_do: toDo[what] });

export const finding = defineFindings(remedies);
