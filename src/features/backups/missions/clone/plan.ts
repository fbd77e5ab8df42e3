import Type from 'typebox';
import { Check } from 'typebox/value';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { JsonObject } from '../../../../base/core/json.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import type { JobView } from '../../../../control/jobs/mission.ts';
import { serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { registeredCluster } from '../../../../control/missions/create-cluster/prepared.ts';
import { renameCluster } from '../../../../control/missions/rename-cluster.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { changeStep, createdAt, parasOf, type Change } from '../../../../control/missions/shapes/change.ts';
import { counted } from '../../../../control/missions/shapes/shape-changes.ts';
import { updateShardDegradeConf } from '../../../../control/missions/update-shard-degrade-conf.ts';
import { latestRestorable } from '../restore/archive-step.ts';
import { onlyIf, UsedShards } from '../restore/placement.ts';
import { stepPaths as restoring } from '../restore/prepared.ts';
import { temporaryClusterStep } from '../restore/temporary-cluster.ts';
import { clonePrepared, type CloneOrder, type ClonePrepared } from './parameters.ts';
import { backupStep, Present, presentStep } from './present.ts';

const paths = {
  present: 'clone_cluster/present',
  create: 'clone_cluster/create',
  restore: 'clone_cluster/restore',
  name: 'clone_cluster/name',
} as const;

const Restored = Type.Object({ used: Type.Array(Type.Integer()), latest: Type.Optional(Type.Integer()) });
const Named = Type.Object({ cluster_name: Type.String(), nick_name: Type.String() });

const cloneOf = (context: Context) => createdAt(context, paths.create);
const usedShards = (context: Context): readonly number[] => context.outputOf(paths.restore, Restored).used;

/** The clone gets its name last, so that nobody takes it for complete before. Until then an error deletes it. */
export function clonePlan(
  order: Pick<CloneOrder, 'nick_name' | 'computer_password'>,
  prepared: ClonePrepared,
): Group<Services> {
  const { source, time, backupTo, creation, shards } = prepared;
  const changes = prepared.changes.map((change, index) => ({
    change,
    step: settingStep(prepared, change, index),
  }));
  // The definitions may need the variables of the compute nodes. The restore would replace those of the shards.
  const isEarly = ({ change }: { readonly change: Change }): boolean =>
    change.subject.startsWith('computer ');
  return serial('clone_cluster', `clone ${source.name}`, [
    ...(backupTo === null ? [] : [backupStep(source, backupTo)]),
    ...(time === null ? [presentStep(source)] : []),
    temporaryClusterStep(
      `create a cluster (${String(creation['ha_mode'])}) with ${counted(shards.length, 'shard')} and ${counted(Number(creation['comps']), 'compute node')}`,
      { ...creation, computer_password: order.computer_password },
    ),
    ...changes.filter(isEarly).map(({ step }) => step),
    restoreStep(prepared),
    ...(time === null ? [completeStep(prepared)] : []),
    ...Array.from({ length: prepared.doubtful }, (_, index) => trimStep(shards.length - index)),
    ...changes.filter((one) => !isEarly(one)).map(({ step }) => step),
    nameStep(order),
  ]);
}

function restoreStep({ source, time, shards }: ClonePrepared): Step<Services> {
  return childJob({
    key: 'restore',
    title: `restore ${source.name} as it ${time === null ? 'is now' : `was at ${time}`}`,
    weight: 10,
    deadlineMs: stalledMs,
    jobType: 'cluster_restore',
    paras: (context) => ({
      src_cluster_id: String(source.id),
      dst_cluster_id: String(cloneOf(context)),
      restore_time: time ?? context.outputOf(paths.present, Present).time,
    }),
    notes: ({ notes }) => notes,
    result: (job) => ({
      used: outputOf(job, restoring.cut, UsedShards)?.used ?? shards,
      latest: latestRestorable(job.steps),
    }),
  });
}

/** A restore does without the last commits of a shard that is lost. A clone of the present must not. */
function completeStep({ source }: ClonePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'complete',
    title: 'check that the clone has all commits',
    deadlineMs: 10_000,
    run(context) {
      const { latest = 0 } = context.outputOf(paths.restore, Restored);
      if (latest >= context.outputOf(paths.present, Present).micros) return Promise.resolve(null);
      const why = `the last commits of ${source.name} may not be stored: try again when all its shards work, or give restore_time`;
      return Promise.reject(new KlusterError('restore_time_unreachable', why));
    },
  };
}

const immediateJobs = [updateShardDegradeConf];

/** The restore fills the first shards. */
function trimStep(number: number): Step<Services> {
  const title = `remove shard ${String(number)}, if it was not in use at that time`;
  const change = { title, jobType: 'delete_shard', paras: {}, subject: 'shards', shard: number - 1 };
  const paras = (context: Context) => parasOf(context, cloneOf(context), change);
  return onlyIf(
    (context) => usedShards(context).length < number,
    changeStep({ key: `trim_${String(number)}`, title, jobType: change.jobType, paras, immediateJobs }),
  );
}

function settingStep({ shards }: ClonePrepared, change: Change, index: number): Step<Services> {
  const { title, jobType, shard } = change;
  const placeIn = (context: Context, planned: number): number =>
    usedShards(context).indexOf(shards[planned] ?? 0);
  const paras = (context: Context) =>
    parasOf(context, cloneOf(context), {
      ...change,
      ...(shard !== undefined && { shard: placeIn(context, shard) }),
    });
  const step = changeStep({ key: `change_${String(index + 1)}`, title, jobType, paras, immediateJobs });
  return onlyIf(
    (context) => shard === undefined || placeIn(context, shard) >= 0,
    jobType === 'set_cluster_variable' ? unlessRefused(step) : step,
  );
}

/** Another version of MySQL may refuse a variable. That is no reason to delete the restored data. */
const unlessRefused = (step: Step<Services>): Step<Services> => ({
  ...step,
  run: (context) =>
    step.run(context).catch(async (error: unknown) => {
      if (!(error instanceof KlusterError) || !['variable_write', 'invalid_parameters'].includes(error.kind))
        throw error;
      await context.note(`could not ${step.title}: ${errorText(error)}`);
      return null;
    }),
});

function nameStep({ nick_name: wanted }: Pick<CloneOrder, 'nick_name'>): Step<Services> {
  return {
    kind: 'step',
    key: 'name',
    title: wanted === undefined ? 'give the clone its name' : `name the clone ${wanted}`,
    deadlineMs: 60_000,
    async run(context) {
      const { services, signal } = context;
      const { catalog } = services;
      const { id, name } = await catalog.database.read(
        (sql) => requireCluster(catalog, sql, cloneOf(context)),
        signal,
      );
      const rename = async (nickName: string) => {
        await renameCluster.answer(services, { cluster_id: id, nick_name: nickName }, signal);
        return { cluster_name: name, nick_name: nickName };
      };
      return rename(wanted ?? name).catch(async (error: unknown) => {
        if (!(error instanceof KlusterError) || error.kind !== 'nick_name_exists') throw error;
        await context.note(`${error.message}, so the clone is called ${name}: rename_cluster changes this`);
        return rename(name);
      });
    },
  };
}

export function cloneAttachment(job: JobView): JsonObject | null {
  const { prepared, status } = job;
  if (!Check(clonePrepared, prepared)) return null;
  const clone = status === 'failed' ? undefined : outputOf(job, paths.create, registeredCluster);
  return {
    src_cluster_id: String(prepared.source.id),
    restore_time: prepared.time ?? outputOf(job, paths.present, Present)?.time ?? '',
    cluster_id: clone === undefined ? '' : String(clone.clusterId),
    ...(clone && outputOf(job, paths.name, Named)),
  };
}
