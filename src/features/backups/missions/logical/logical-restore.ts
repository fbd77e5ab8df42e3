import Type from 'typebox';
import { Check } from 'typebox/value';
import { valuesField } from '../../../../base/core/user-values.ts';
import { shardImages, type BackupImage } from '../../../../base/core/backups/description.ts';
import { parseTables, tablesRule, tablesText } from '../../../../base/core/parameters/table-name.ts';
import { restoreTimeText } from '../../../../base/core/backups/restore-time.ts';
import { KlusterError, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { isJsonObject, type JsonObject } from '../../../../base/core/json.ts';
import { parseTime, zoneHint } from '../../../../base/core/parameters/time.ts';
import { defineMission, type JobView } from '../../../../control/jobs/mission.ts';
import { serial, type Group, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import { registeredCluster } from '../../../../control/missions/create-cluster/prepared.ts';
import { nodeSizing } from '../../../../control/missions/placing/sizing.ts';
import { chooseBackup, restoreViolation as violation } from '../restore/choose-backup.ts';
import { createMs, temporaryClusterStep } from '../restore/temporary-cluster.ts';
import { UsedShards } from '../restore/placement.ts';
import { stepPaths as restoring } from '../restore/prepared.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { copyStep } from './copy-step.ts';
import { requireFreeNames, requireKnownTables } from './restore-checks.ts';
import { logicalRestoreParas, type LogicalRestoreParas, type RestoredEntry } from './parameters.ts';
import {
  copiedItem,
  logicalRestorePrepared,
  type LogicalRestorePrepared,
  type Moment,
  type RestoredItem,
} from './prepared.ts';
import { stalledMs } from '../../../../base/core/progress.ts';

/** Output of the step that restores the temporary cluster; null in jobs of earlier versions. */
const restoredShards = Type.Union([UsedShards, Type.Null()]);

/**
 * Restores single tables. It restores their cluster into a temporary one, copies the tables from there and
 * deletes the temporary cluster.
 */
export const logicalRestore = defineMission<Services>()({
  jobType: 'logical_restore',
  aliases: [],
  touches: 'named clusters',
  summary: 'Restore tables, schemas or databases as they were at a given time',
  paras: logicalRestoreParas,
  prepared: logicalRestorePrepared,
  example: {
    src_cluster_id: '1',
    dst_cluster_id: '1',
    restore: [
      {
        db_table: 'postgres_$$_public.t1',
        new_db_table: 'postgres_$$_rescued.t1',
        restore_time: '2026-12-17 12:00:00',
      },
    ],
  },
  doneText: 'logical restore successfully',

  async admit(services, paras) {
    await decide(services, paras);
    return { admitted: true, locks: [] };
  },

  async prepare({ services, signal }, paras) {
    const prepared = await decide(services, paras);
    await requireKnownTables({ services, signal }, prepared);
    await requireFreeNames({ services, signal }, prepared);
    return prepared;
  },

  plan: (_, prepared) =>
    serial('logical_restore', 'restore tables', [
      ...prepared.moments.map((moment, index) => momentSteps(prepared, moment, index + 1)),
      judge(prepared),
    ]),

  attachment(job) {
    const { prepared, paras, error } = job;
    const failed = Check(logicalRestorePrepared, prepared) ? failures(job, prepared) : [];
    // Consoles show nothing but this list when a restore has failed.
    const isAll = error !== null && failed.length === 0;
    return { fail_dts: isAll ? tablesIn(paras).map((name) => failure(name, error.message)) : failed };
  },
});

function entriesOf({
  restore,
  db_table: table,
  new_db_table: renamed,
  restore_time: time,
}: LogicalRestoreParas): readonly RestoredEntry[] {
  if (restore !== undefined) return restore;
  if (table !== undefined && time !== undefined) {
    return [{ db_table: table, ...(renamed !== undefined && { new_db_table: renamed }), restore_time: time }];
  }
  throw violationsError([violation('restore', undefined, 'is required, or db_table and restore_time')]);
}

async function decide(services: Services, paras: LogicalRestoreParas): Promise<LogicalRestorePrepared> {
  const { src_cluster_id: source, dst_cluster_id: target, restore_type: scope = 'table' } = paras;
  const { catalog } = services;
  const wanted = entriesOf(paras).map((entry) => {
    const { db_table: table, new_db_table: renamed = table, restore_time: time } = entry;
    const from = parseTables(table, scope);
    const to = parseTables(renamed, scope);
    if (from === undefined || to === undefined) {
      const [field, value] = from === undefined ? ['db_table', table] : ['new_db_table', renamed];
      throw violationsError([violation(field, value, tablesRule(scope))]);
    }
    const micros = parseTime(time);
    if (micros === undefined || micros > Date.now() * 1000)
      throw violationsError([
        violation('restore_time', time, `must be a time that has passed${zoneHint(time)}`),
      ]);
    return { time: restoreTimeText(micros), micros, from, to };
  });
  const backups = await catalog.database.read(async (sql) => {
    await requireCluster(catalog, sql, target);
    for (const { to } of wanted) await catalog.imports.requireNone(sql, target, to.database);
    return catalog.backups.list(sql, source);
  });
  const imagesAt = (micros: number): readonly BackupImage[] =>
    shardImages(chooseBackup(backups, source, micros));
  // The backup with the most shards: the temporary cluster has room for each of the requested times.
  const [sourceShards = []] = wanted
    .map(({ micros }) => imagesAt(micros).map(({ shardId }) => shardId))
    .toSorted((left, right) => right.length - left.length);
  const moments = [...Map.groupBy(wanted, ({ time }) => time)].map(([time, items]) => {
    const images = items.slice(0, 1).flatMap(({ micros }) => imagesAt(micros));
    const total = images.reduce((sum, { bytes }) => sum + bytes, 0);
    return {
      time,
      items: items.map(({ from, to }): RestoredItem => ({ from, to })),
      shardMb: Math.ceil(total / Math.max(1, sourceShards.length) / 2 ** 20),
    };
  });
  return { source, target, sourceShards, moments };
}

const groupKey = (number: number): string => `moment_${String(number)}`;
const copyKey = (index: number): string => `copy_${String(index + 1)}`;

function momentSteps(
  prepared: LogicalRestorePrepared,
  { time, items, shardMb }: Moment,
  number: number,
): Group<Services> {
  const past = (context: Context) =>
    clusterId(context.outputOf(`logical_restore/${groupKey(number)}/create`, registeredCluster).clusterId);
  const { source, sourceShards } = prepared;
  const pastShards = (context: Context): readonly number[] =>
    context.outputOf(`logical_restore/${groupKey(number)}/restore`, restoredShards)?.used ?? sourceShards;
  return serial(groupKey(number), `restore what is of ${time}`, [
    temporaryClusterStep('create a temporary cluster', {
      ha_mode: 'no_rep',
      shards: String(sourceShards.length),
      nodes: '1',
      comps: '1',
      dbcfg: '1',
      ...(shardMb !== undefined && {
        data_storage_MB: String(nodeSizing({ dbcfg: true, comps: 1, dataMb: shardMb }).storage.diskMb),
      }),
    }),
    childJob({
      key: 'restore',
      title: `restore the cluster as it was at ${time}`,
      weight: 10,
      deadlineMs: stalledMs,
      jobType: 'cluster_restore',
      paras: (context) => ({
        src_cluster_id: String(source),
        dst_cluster_id: String(past(context)),
        restore_time: time,
      }),
      notes: ({ notes }) => notes,
      result: (job) => {
        const used = outputOf(job, restoring.cut, UsedShards)?.used;
        return used === undefined ? null : { used };
      },
    }),
    ...items.map((item, index) => copyStep(copyKey(index), { prepared, past, pastShards, item })),
    childJob({
      key: 'remove',
      title: 'delete the temporary cluster',
      deadlineMs: createMs,
      jobType: 'delete_cluster',
      paras: (context) => ({ cluster_id: String(past(context)) }),
    }),
  ]);
}

/** A failure in the format of consoles. */
const failure = (name: string, errmsg: string, host = '') => ({ host, db_table: name, errmsg });

/** The tables in a request. */
function tablesIn({ restore, db_table: only }: JsonObject): readonly string[] {
  const entries = Array.isArray(restore) ? restore.filter(isJsonObject) : [{ db_table: only }];
  return entries.flatMap(({ db_table: name }) => (typeof name === 'string' ? [name] : []));
}

function failures(
  job: Pick<JobView, 'steps'>,
  { moments }: LogicalRestorePrepared,
): ReturnType<typeof failure>[] {
  return moments.flatMap(({ items }, moment) =>
    items.flatMap(({ from }, index) => {
      const path = `logical_restore/${groupKey(moment + 1)}/${copyKey(index)}`;
      const output: unknown = job.steps.find((step) => step.path === path)?.output;
      if (!Check(copiedItem, output) || output.error === null) return [];
      return [
        { ...failure(tablesText(from), output.error, output.host), ...valuesField(output.user_values) },
      ];
    }),
  );
}

function judge({ moments }: LogicalRestorePrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'judge',
    title: 'check that all tables were restored',
    deadlineMs: 10_000,
    run(context) {
      const errors = moments.flatMap(({ items }, moment) =>
        items.flatMap(({ from }, index) => {
          const path = `logical_restore/${groupKey(moment + 1)}/${copyKey(index)}`;
          const { error, user_values: values = [] } = context.outputOf(path, copiedItem);
          return error === null ? [] : [{ text: `${tablesText(from)}: ${error}`, values }];
        }),
      );
      if (errors.length === 0) return Promise.resolve(null);
      const [message, userValues] = [
        errors.map(({ text }) => text).join('; '),
        errors.flatMap(({ values }) => values),
      ];
      return Promise.reject(new KlusterError('program_failed', message, { userValues }));
    },
  };
}
