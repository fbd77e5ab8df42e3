import Value from 'typebox/value';
import type { JsonObject } from '../../../../base/core/json.ts';
import { underscoreAddress } from '../../../../base/core/model.ts';
import { defineMission, type JobView } from '../../../../control/jobs/mission.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { ClusterView, ShardView } from '../../../../base/core/pairs/side.ts';
import { admitMs } from '../pair/other-jobs.ts';
import { createPlan } from './plan.ts';
import { createParas, CreatePrepared, prepareCreate } from './prepare.ts';

const isDone = ({ steps }: JobView, path: string): boolean =>
  steps.some((step) => step.path === `create_rcr/${path}` && step.state === 'done');

/** The word of the first stage whose step is not done. */
const stageOf = (job: JobView, stages: readonly (readonly [path: string, word: string])[]): string =>
  stages.find(([path]) => !isDone(job, path))?.[1] ?? 'done';

const nodeSteps =
  'check_param,xtracback_data,checksum_data,backup_old_data,clear_old_data,recover_data,rebuild_sync,done';

function shardPart(job: JobView, { id, name, nodes }: ShardView): JsonObject {
  const step = stageOf(job, [
    ['close', 'check_param'],
    [`fetch/${name}`, 'xtracback_data'],
    ['replace/take_out', 'clear_old_data'],
    [`replace/shards/${name}/replicas`, 'recover_data'],
    [`replace/shards/${name}/serve`, 'rebuild_sync'],
  ]);
  const status = step === 'done' ? 'done' : job.error === null ? 'ongoing' : 'failed';
  const node = {
    job_steps: nodeSteps,
    step,
    status,
    error_info: status === 'failed' ? (job.error?.message ?? '') : '',
  };
  return {
    shard_id: String(id),
    job_steps: 'rebuild_shard_data,build_rcr_relation,done',
    step: stageOf(job, [
      [`replace/shards/${name}/serve`, 'rebuild_shard_data'],
      ['catch_up', 'build_rcr_relation'],
    ]),
    sub_jobs: nodes.map((at) => ({ [underscoreAddress(at)]: node })),
  };
}

/** Consoles cut off the last comma. */
const shardIds = ({ shards }: ClusterView): string => shards.map(({ id }) => `${String(id)},`).join('');
const primaries = ({ shards }: ClusterView): string =>
  shards.map(({ primary }) => `${primary === null ? '' : underscoreAddress(primary)},`).join('');

function attachment(job: JobView): JsonObject | null {
  const { prepared } = job;
  if (!Value.Check(CreatePrepared, prepared)) return null;
  const { primary, standby } = prepared;
  return {
    job_steps: 'check_params,check_shard_in_sw,build_rcrs,update_meta_record,done',
    step: stageOf(job, [
      ['close', 'check_shard_in_sw'],
      ['catch_up', 'build_rcrs'],
      ['announce', 'update_meta_record'],
    ]),
    master_cluster_id: String(primary.cluster),
    master_rcr_meta: primary.metaDb,
    master_shard_ids: shardIds(primary),
    master_master_hosts: primaries(primary),
    master_sync_hosts: primaries(primary),
    slave_cluster_id: String(standby.cluster),
    slave_cluster_name: standby.clusterName,
    slave_rcr_meta: standby.metaDb,
    slave_shard_ids: shardIds(standby),
    slave_master_hosts: primaries(standby),
    build_rcrs: standby.shards.map((shard) => shardPart(job, shard)),
  };
}

export const createRcr = defineMission<Services>()({
  jobType: 'create_rcr',
  aliases: [],
  touches: 'installation',
  summary: 'Make an empty cluster the standby of another cluster, in this installation or in another one',
  paras: createParas,
  prepared: CreatePrepared,
  example: { cluster_id: '2', master_info: { cluster_id: '1' } },
  doneText: 'OK',
  // The servers of the standby start on files of the primary cluster, and execute what it sends.
  async admit(services, paras) {
    await prepareCreate({ services, signal: AbortSignal.timeout(admitMs) }, paras);
    // The primary cluster is not locked: its repairs and backups must not wait for a copy that takes hours.
    return { admitted: true, locks: [`cluster:${String(paras.cluster_id)}`] };
  },
  prepare: prepareCreate,
  plan: createPlan,
  attachment,
});
