import { commandErrors } from './command-errors.ts';
import { managerErrors } from './manager-errors.ts';
import { monitoringErrors } from './monitoring-errors.ts';
import { nodeErrors } from './node-errors.ts';
import { sqlErrors } from './sql-errors.ts';
import { featureErrors } from './feature-errors.ts';

/**
 * The catalogue of all errors. `code` is the number in the API (70000 + n); several entries can have the same
 * number, as in the published API. `status` is the HTTP status of the REST interface; `/HttpService/Emit`
 * always answers 200. `meaning` describes the error in general, the message of an error gives the details,
 * and `hint` says what to do.
 */
export interface ErrorEntry {
  readonly code: number;
  readonly status: number;
  readonly meaning: string;
  readonly hint: string;
}

export const errorCatalogue = {
  bad_request: {
    code: 70001,
    status: 400,
    meaning: 'The request is not valid.',
    hint: 'Send a JSON object with job_type and paras; docs/reference/api.md has examples.',
  },
  body_too_large: {
    code: 70001,
    status: 413,
    meaning: 'The request is too large.',
    hint: 'Send at most 1 MiB.',
  },
  unknown_job_type: {
    code: 70001,
    status: 404,
    meaning: 'The job type does not exist.',
    hint: 'See docs/reference/api.md or /api/openapi.json for the job types.',
  },
  not_built: {
    code: 70001,
    status: 501,
    meaning: 'This version does not support the job type yet.',
    hint: 'See docs/reference/api.md for the supported job types.',
  },
  no_such_resource: {
    code: 70001,
    status: 404,
    meaning: 'The path does not exist.',
    hint: 'See /api/openapi.json for the paths.',
  },
  unauthorized: {
    code: 70001,
    status: 401,
    meaning: 'The request has no valid token.',
    hint:
      'Send "Authorization: Bearer <token>"; for the command line set KLUSTER_TOKEN. If no tokens are configured, use root or the ' +
      'owner of the installation, or add your user to localUsers in config.json.',
  },
  too_many_attempts: {
    code: 70001,
    status: 429,
    meaning: 'Too many wrong tokens came from this address.',
    hint: 'Wait until the time in the message is over, then use a valid token. Tokens that have worked before still work.',
  },
  forbidden: {
    code: 70001,
    status: 403,
    meaning: 'The token does not allow this.',
    hint: 'Use a token with the role that the message names, or one for more clusters. An administrator creates it with `kluster token create`.',
  },
  token_name_taken: {
    code: 70001,
    status: 409,
    meaning: 'There is a token with this name already.',
    hint: 'Take another name, or revoke the old token first.',
  },
  token_not_found: {
    code: 70001,
    status: 404,
    meaning: 'There is no token with this name.',
    hint: '`kluster token list` shows all tokens, except those of config.json.',
  },
  forbidden_origin: {
    code: 70001,
    status: 403,
    meaning: 'Web pages of other origins cannot use the API.',
    hint: 'Use the API from a program.',
  },
  tls_required: {
    code: 70001,
    status: 400,
    meaning: 'The request came without encryption, but the API uses HTTPS.',
    hint: 'Use the address in the message, which begins with https. If you have sent a token, replace it, because others may have read it.',
  },
  certificate_refused: {
    code: 70001,
    status: 502,
    meaning: 'The certificate of the API cannot be verified.',
    hint: '`kluster up` on the machine of the manager prints its fingerprint: give it with --fingerprint. Or give the certificate of its CA with --ca.',
  },
  configuration: {
    code: 70001,
    status: 500,
    meaning: 'A configuration file or directory is wrong.',
    hint: 'Correct the file or directory that the message names.',
  },
  invalid_parameters: {
    code: 70005,
    status: 422,
    meaning: 'Parameters are missing or wrong.',
    hint: 'Nothing was changed. Correct the parameters that the message names, and send the request again.',
  },
  job_not_found: {
    code: 70001,
    status: 404,
    meaning: 'There is no job with this id.',
    hint: 'List the jobs with GET /api/v1/jobs or `kluster job list`.',
  },
  job_not_cancellable: {
    code: 70001,
    status: 409,
    meaning: 'The job has ended or has passed its point of no return.',
    hint: 'Wait for the end of the job.',
  },
  job_not_retryable: {
    code: 70001,
    status: 409,
    meaning: 'Only a failed job can be repeated.',
    hint: 'Wait for the end of the job, or send a new request.',
  },
  idempotency_conflict: {
    code: 70001,
    status: 409,
    meaning: 'Another request has used the same Idempotency-Key.',
    hint: 'Use a new key for a new request.',
  },
  job_cancelled: {
    code: 70001,
    status: 409,
    meaning: 'The job was cancelled. Everything that it had created was removed.',
    hint: 'Nothing to do. To run it after all, send the request again.',
  },
  admission_deadline: {
    code: 70001,
    status: 504,
    meaning: 'The servers did not answer the checks of a request in time. No job was created.',
    hint: 'Look for locked tables and slow servers with `kluster doctor`. Then send the request again.',
  },
  step_deadline: {
    code: 70002,
    status: 504,
    meaning: 'A step did not end before its deadline.',
    hint: 'Read the reason of the step and the log of the machine that it names. Then retry the job.',
  },
  internal: {
    code: 70001,
    status: 500,
    meaning: 'An error in Kluster.',
    hint: 'Report it with the lines of manager.log from this time.',
  },
  not_leader: {
    code: 70001,
    status: 503,
    meaning: 'This manager is not the leader.',
    hint: 'Try again in a moment. Another manager becomes the leader.',
  },
  stale_epoch: {
    code: 70001,
    status: 409,
    meaning: 'The request comes from a manager that is no longer the leader.',
    hint: 'Nothing to do: the new leader continues the work.',
  },
  agent_unreachable: {
    code: 70003,
    status: 503,
    meaning: 'The agent of a machine does not answer.',
    hint: 'Start `kluster agent` on that machine, and check address, port and network.',
  },
  agent_refused: {
    code: 70002,
    status: 502,
    meaning: 'The agent of a machine refused a request, or could not complete it.',
    hint: 'Read the reason in the message, and agent.log on that machine.',
  },
  port_busy: {
    code: 70002,
    status: 409,
    meaning: 'Another program uses the port.',
    hint: 'The manager tries another port. If this happens again, stop the other program.',
  },
  instance_not_found: {
    code: 70002,
    status: 404,
    meaning: 'The machine has no server with this name.',
    hint: 'List the servers of the machine with `kluster status`.',
  },
  instance_conflict: {
    code: 70002,
    status: 409,
    meaning: 'The machine already has another server with this name.',
    hint: 'Remove the old server first.',
  },
  instance_start_failed: {
    code: 70002,
    status: 500,
    meaning: 'A database server ended or did not answer after its start.',
    hint: 'The message quotes the errors of its log. The whole log is kept unless the server was new.',
  },
  engine_missing: {
    code: 70002,
    status: 503,
    meaning: 'MySQL or PostgreSQL is not installed on a machine.',
    hint: 'Run `kluster setup` on that machine, with `--mysql VERSION` if the message names one. Or set mysqlDirectory or postgresDirectory in its config.json. If setup has run with another HOME, name its engines directory in KLUSTER_ENGINES.',
  },
  version_mismatch: {
    code: 70002,
    status: 409,
    meaning: 'MySQL does not support this combination of versions.',
    hint: 'The message names the versions. `kluster setup --mysql VERSION` installs another one on a machine, beside those that it has.',
  },
  cgroup_unavailable: {
    code: 70002,
    status: 503,
    meaning: 'The machine cannot limit processor time: it has no writable cpu cgroup.',
    hint: 'Run the agent as root on a kernel with the cgroup controller cpu, or leave out cpu_cores.',
  },
  engine_sql: {
    code: 70002,
    status: 502,
    meaning: 'A database server refused a statement or does not answer.',
    hint: 'Read the error of the server in the message.',
  },
  metadata: {
    code: 70046,
    status: 503,
    meaning: 'The metadata database cannot be read or written.',
    hint: 'Check with `kluster status` whether the metadata server runs, and read its log.',
  },
  machine_exists: {
    code: 70062,
    status: 409,
    meaning: 'The machine is already registered with this type.',
    hint: 'Change it with update_machine, or delete it first.',
  },
  machine_not_found: {
    code: 70066,
    status: 404,
    meaning: 'The machine is not registered with this type.',
    hint: 'List the machines with `kluster machine list`.',
  },
  machine_in_use: {
    code: 70064,
    status: 409,
    meaning: 'The machine still has nodes of clusters.',
    hint: 'First delete the nodes that the message names.',
  },
  agent_no_answer: {
    code: 70158,
    status: 503,
    meaning: 'No agent answers at the address of the machine.',
    hint: 'Start `kluster agent` on that machine, and check address, port and network.',
  },
  cluster_not_found: {
    code: 70503,
    status: 404,
    meaning: 'There is no such cluster.',
    hint: 'List the clusters with `kluster cluster list`.',
  },
  shard_not_found: {
    code: 70504,
    status: 404,
    meaning: 'There is no such shard.',
    hint: 'List the shards with `kluster status`.',
  },
  storage_node_unsuited: {
    code: 70041,
    status: 409,
    meaning: 'The job cannot use this storage node: it is the primary, or not in the shard.',
    hint: 'Choose another node. `kluster status` shows their roles.',
  },
  no_clone_source: {
    code: 70042,
    status: 409,
    meaning: 'No node of the shard can be copied.',
    hint: 'Raise allow_replica_delay, or allow a copy of the primary with allow_pull_from_master 1.',
  },
  transactions_not_saved: {
    code: 70041,
    status: 409,
    meaning: 'Only this replica has some transactions, and they cannot be saved before the rebuild.',
    hint: 'To lose these transactions, send the request again with discard_unsaved 1.',
  },
  not_enough_storage_machines: {
    code: 70091,
    status: 409,
    meaning: 'The storage machines have no room for the new nodes.',
    hint: 'The message says what each machine lacks. Register more machines, or free memory, disks or ports.',
  },
  not_enough_computer_machines: {
    code: 70092,
    status: 409,
    meaning: 'The computer machines have no room for the new compute nodes.',
    hint: 'The message says what each machine lacks. Register more machines, or free memory, disks or ports.',
  },
  storage_install_failed: {
    code: 70093,
    status: 500,
    meaning: 'A storage node could not be created, or replication could not be started.',
    hint: 'Read the reason of the failed step, remove the cause, and retry the job.',
  },
  computer_install_failed: {
    code: 70094,
    status: 500,
    meaning: 'A compute node could not be created.',
    hint: 'Read the reason of the failed step, remove the cause, and retry the job.',
  },
  variable_read: {
    code: 70108,
    status: 422,
    meaning: 'The variable cannot be read.',
    hint: 'Check the address, the port and the name of the variable.',
  },
  variable_write: {
    code: 70109,
    status: 422,
    meaning: 'The variable cannot be set.',
    hint: 'Check the address, the port, and the name and value of the variable.',
  },
  nodes_away: {
    code: 70001,
    status: 409,
    meaning: 'The job needs all nodes of the cluster, but some do not work.',
    hint: 'Start, rebuild or delete these nodes. `kluster status` shows them.',
  },
  instance_address_unknown: {
    code: 70512,
    status: 404,
    meaning: 'No node of a cluster has this address and port.',
    hint: 'List the nodes with `kluster status`.',
  },
  ...nodeErrors,
  ...commandErrors,
  database_closed: {
    code: 70001,
    status: 409,
    meaning: 'Compute nodes of an earlier version cannot copy the mirrored tables of a closed database.',
    hint: 'Update the cluster, or run ALTER DATABASE … ALLOW_CONNECTIONS true until the job has ended.',
  },
  mirrors_incomplete: {
    code: 70001,
    status: 409,
    meaning: 'A shard whose deletion was undone lacks rows of mirrored tables. Compute nodes do not use it.',
    hint: 'Delete the shard again. Add a new one if you need it.',
  },
  shard_holds_tables: {
    code: 70504,
    status: 409,
    meaning: 'The shard still has tables.',
    hint: 'Move the tables that the message names to other shards with expand_cluster. Then delete the shard.',
  },
  cluster_has_definitions: {
    code: 70001,
    status: 409,
    meaning: 'The cluster is not empty: it has databases, tables or roles.',
    hint: 'Restore into a new cluster (`kluster create-cluster`).',
  },
  definitions_not_applied: {
    code: 70001,
    status: 409,
    meaning: 'A compute node cannot apply a DDL statement of its cluster.',
    hint:
      'Remove the cause that the message names. On the compute node, kluster.ddl_failure() shows the statement, ' +
      'and kluster.skip_ddl() skips it.',
  },
  ...featureErrors,
  ...managerErrors,
  ...monitoringErrors,
  ...sqlErrors,
  operation_not_found: {
    code: 70001,
    status: 404,
    meaning: 'The agent has no operation with this key.',
    hint: 'It was deleted, or ended long ago. Start it again.',
  },
  nick_name_exists: {
    code: 70501,
    status: 409,
    meaning: 'Another cluster has this nick name.',
    hint: 'Choose a nick name that no cluster has (`kluster cluster list`).',
  },
} as const satisfies Record<string, ErrorEntry>;

export type ErrorName = keyof typeof errorCatalogue;
