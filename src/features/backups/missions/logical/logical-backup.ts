import { Check } from 'typebox/value';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { clusterId } from '../../../../base/core/ids.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { placeOfCluster, requirePlace } from '../backup/place.ts';
import { childJob } from '../../../../control/missions/child-job.ts';
import { requireCluster } from '../../../../control/missions/shard-parameters.ts';
import { backupEntries, logicalBackupParas } from './backup-parameters.ts';
import { logicalBackupPrepared, type LogicalBackupPrepared } from './backup-prepared.ts';
import { recordBeginning, recordCopies } from './backup-records.ts';
import { storedTables, storeTablesStep } from './store-tables-step.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { tableCopiesLock } from '../../core/table-copy-names.ts';

/**
 * Stores copies of tables as SQL text, now and every day. It also makes the first backup of their cluster, because
 * logical_restore needs one.
 */
export const logicalBackup = defineMission<Services>()({
  jobType: 'logical_backup',
  aliases: [],
  touches: 'named clusters',
  priority: 'background',
  summary: 'Store copies of tables as SQL text, once or every day',
  paras: logicalBackupParas,
  prepared: logicalBackupPrepared,
  example: {
    cluster_id: '1',
    backup: [{ db_table: 'postgres_$$_public.t1', backup_time: '01:00:00-02:00:00' }],
  },
  doneText: 'logical backup successfully',

  async admit(services, paras) {
    backupEntries(paras);
    const { catalog } = services;
    await catalog.database.read((sql) => requireCluster(catalog, sql, paras.cluster_id));
    await requirePlace(services, undefined);
    return { admitted: true, locks: [tableCopiesLock(paras.cluster_id)] };
  },

  async prepare({ services, signal }, paras) {
    const { catalog } = services;
    const place = await placeOfCluster(services, clusterId(paras.cluster_id), undefined, signal);
    return catalog.database.read(async (sql) => {
      const cluster = await requireCluster(catalog, sql, paras.cluster_id);
      const known = await catalog.tableBackups.list(sql, cluster.id);
      // fetch-table finds the copies of a table in one storage only.
      const used = known.find((one) => one.storage !== '')?.storage;
      const storage =
        used !== undefined && (await catalog.backupStorages.exists(sql, used)) ? used : place.name;
      const entries = backupEntries(paras).map((entry) => {
        const former = known.find(({ tables }) => tables === entry.tables);
        const isStored = entry.window !== '' || former === undefined || former.window === '';
        return { ...entry, isStored, former: former ?? null };
      });
      return {
        clusterId: cluster.id,
        clusterName: cluster.name,
        storage,
        isEncrypted: (await catalog.backupKeys.find(sql, cluster.id))?.isUsed ?? false,
        needsCluster: (await catalog.backups.list(sql, cluster.id)).length === 0,
        entries,
      };
    }, signal);
  },

  plan: (_, prepared) =>
    serial('logical_backup', 'back up tables', [
      recordBeginning(prepared),
      ...(prepared.needsCluster ? [backUpCluster(prepared)] : []),
      ...prepared.entries.flatMap((entry, index) =>
        entry.isStored ? [storeTablesStep(storeKey(index), prepared, entry)] : [],
      ),
      recordCopies(prepared, storePath),
      judge(prepared),
    ]),

  attachment({ prepared, steps }) {
    if (!Check(logicalBackupPrepared, prepared)) return null;
    const outputs = new Map(steps.map(({ path, output }) => [path, output]));
    const failures = prepared.entries.flatMap(({ tables }, index) => {
      const output = outputs.get(storePath(index));
      if (!Check(storedTables, output) || output.error === null) return [];
      return [{ host: output.host, db_table: tables, errmsg: output.error }];
    });
    return { fail_dts: failures };
  },
});

const storeKey = (index: number): string => `store_${String(index + 1)}`;
const storePath = (index: number): string => `logical_backup/${storeKey(index)}`;

const backUpCluster = ({ clusterId: id }: LogicalBackupPrepared): Step<Services> =>
  childJob({
    key: 'cluster',
    title: 'make the first backup of the cluster',
    weight: 10,
    deadlineMs: stalledMs,
    jobType: 'manual_backup_cluster',
    paras: () => ({ cluster_id: String(id) }),
  });

/** Reports tables without a copy. Those of the others stay. */
function judge({ entries }: LogicalBackupPrepared): Step<Services> {
  return {
    kind: 'step',
    key: 'judge',
    title: 'list tables that could not be stored',
    deadlineMs: 10_000,
    run(context) {
      const errors = entries.flatMap(({ tables, isStored }, index) => {
        const error = isStored ? context.outputOf(storePath(index), storedTables).error : null;
        return error === null ? [] : [`${tables}: ${error}`];
      });
      if (errors.length === 0) return Promise.resolve(null);
      return Promise.reject(new KlusterError('program_failed', errors.join('; ')));
    },
  };
}
