import { realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Json, JsonObject } from '../../../base/core/json.ts';
import type { ClusterJson, JobJson } from '../../../base/core/api/rest-types.ts';
import type { MachineType } from '../../../base/core/model.ts';
import type { Home } from '../../manager/home.ts';
import type { HomeConfig } from '../../manager/home-config.ts';
import { userName, type CliContext } from '../context.ts';
import { CommandExit, exitCodes } from '../exit.ts';
import type { ManagerApi } from '../manager-api.ts';
import { remark } from '../terminal.ts';
import { portRanges } from './choose-config.ts';
import { followJob } from '../follow-job.ts';

/** Nick name of the cluster that `kluster up` creates. */
const quickstartName = 'quickstart';

export interface Installation {
  readonly context: CliContext;
  readonly api: ManagerApi;
  readonly home: Home;
  readonly config: HomeConfig;
}

/**
 * Watches an unfinished job of this type if there is one; otherwise submits a new job. So a repeated `up`
 * continues an interrupted one.
 */
async function followOrSubmit(
  { context, api }: Installation,
  wanted: {
    readonly jobType: string;
    readonly paras: JsonObject;
    readonly isSame: (paras: JsonObject) => boolean;
  },
): Promise<JobJson> {
  const id = (await unfinishedJob(api, wanted.jobType, wanted.isSame)) ?? (await submit(api, wanted));
  return followJob(context, api, { id, json: false });
}

async function unfinishedJob(
  api: ManagerApi,
  jobType: string,
  isSame: (paras: JsonObject) => boolean,
): Promise<number | undefined> {
  for (const status of ['not_started', 'ongoing']) {
    const { jobs } = await api.jobs({ job_type: jobType, status });
    for (const { job_id: id } of jobs) {
      const job = await api.job(id);
      if (isSame(job.paras)) return id;
    }
  }
  return undefined;
}

async function submit(
  api: ManagerApi,
  wanted: { readonly jobType: string; readonly paras: Json },
): Promise<number> {
  const { jobType, paras } = wanted;
  const reply = await api.submit({ job_type: jobType, paras, user_name: userName() });
  if (!('job_id' in reply)) throw new Error(`${jobType} is not a job`);
  return reply.job_id;
}

/** Registers this machine for storage and compute nodes. */
export async function ensureMachine(installation: Installation): Promise<void> {
  const { api, home, config, context } = installation;
  const machines = await api.machines();
  const roles = machines.find((machine) => machine.hostaddr === config.hostaddr)?.roles ?? [];
  const ranges = portRanges(config);
  // Machines refuse paths with symbolic links, but the path of the home may have one.
  const directory = await realpath(home.dataDirectory);
  const data = (name: string): string => join(directory, name);
  const types: readonly MachineType[] = ['storage', 'computer'];
  for (const machineType of types.filter((type) => !roles.includes(type))) {
    remark(context.terminal, `registering ${config.hostaddr} as a ${machineType} machine`);
    await followOrSubmit(installation, {
      jobType: 'create_machine',
      paras: {
        hostaddr: config.hostaddr,
        machine_type: machineType,
        port_range: ranges[machineType],
        rack_id: '0',
        datadir: data('storage'),
        logdir: data('binlog'),
        wal_log_dir: data('redo'),
        comp_datadir: data('compute'),
        // Empty values: the manager uses those that the agent reports.
        total_mem: '',
        total_cpu_cores: '',
      },
      isSame: (paras) => paras['hostaddr'] === config.hostaddr && paras['machine_type'] === machineType,
    });
  }
}

/** Name of the backup storage that `kluster up` registers. */
const localPlace = 'local';

/** Registers a directory of the home as backup storage, unless there is one already. */
export async function ensureBackupPlace(installation: Installation): Promise<void> {
  const { api, home, context } = installation;
  const reply = await api.submit({ job_type: 'get_backup_storage', paras: {} });
  const places = 'job_id' in reply ? undefined : reply.attachment?.['list_backup_storage'];
  if (!Array.isArray(places) || places.length > 0) return;
  const path = join(await realpath(home.directory), basename(home.backupDirectory));
  remark(context.terminal, `registering the backup storage ${path}`);
  try {
    await followOrSubmit(installation, {
      jobType: 'create_backup_storage',
      paras: { name: localPlace, stype: 'LOCAL', path },
      isSame: (paras) => paras['name'] === localPlace,
    });
  } catch (error) {
    if (!(error instanceof CommandExit && error.exitCode === exitCodes.failed)) throw error;
    // Only a note, because clusters work without backups. The output of the job has the reason.
    remark(
      context.terminal,
      'there is no backup storage: register one with kluster create-backup-storage (docs/tasks/backup.md)',
    );
    return;
  }
  remark(
    context.terminal,
    `backups in ${path} are lost together with this machine: register another backup storage for important data (docs/tasks/backup.md)`,
  );
}

export async function findQuickstart(api: ManagerApi): Promise<ClusterJson | undefined> {
  return (await api.clusters()).find((cluster) => cluster.nick_name === quickstartName);
}

/** Creates the cluster `quickstart` if it does not exist. */
export async function ensureQuickstart(installation: Installation): Promise<ClusterJson> {
  const { api, config, context } = installation;
  const isSame = (paras: JsonObject): boolean => paras['nick_name'] === quickstartName;
  const making = await unfinishedJob(api, 'create_cluster', isSame);
  if (making === undefined) {
    const existing = await findQuickstart(api);
    if (existing !== undefined) return existing;
  }
  remark(context.terminal, `creating cluster ${quickstartName} with a shard of 3 nodes and a compute node`);
  await followOrSubmit(installation, {
    jobType: 'create_cluster',
    paras: {
      nick_name: quickstartName,
      ha_mode: 'rbr',
      shards: '1',
      nodes: '3',
      comps: '1',
      dbcfg: '1',
      fullsync_level: '1',
      storage_iplists: [config.hostaddr],
      computer_iplists: [config.hostaddr],
    },
    isSame,
  });
  const made = await findQuickstart(api);
  if (made === undefined) throw new Error(`the job is done, but there is no cluster ${quickstartName}`);
  return made;
}
