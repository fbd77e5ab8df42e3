import Type from 'typebox';
import { Parse } from 'typebox/value';
import type { BackupDescription } from '../../../../base/core/backups/description.ts';
import { FoundKey, type FoundBackups } from '../../core/operations.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { JobId } from '../../../../base/core/ids.ts';
import { text } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial, type Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { findBackups, findParas } from './find.ts';
import { requirePlace } from './place.ts';

const importParas = Type.Object({
  ...findParas,
  cluster_name: Type.Optional(
    text({
      description: 'Only the backups of this cluster, with its name from find_backups. Default: all.',
      maxLength: 128,
      codes: { invalid: 70_516 },
    }),
  ),
});
type ImportParas = Type.Static<typeof importParas>;

const imported = Type.Object({
  clusters: Type.Array(
    Type.Object({
      cluster_id: Type.String(),
      cluster_name: Type.String(),
      nick_name: Type.String(),
      shards: Type.String(),
    }),
  ),
});

/** Adds backups of another installation to the catalog, so that cluster_restore can restore them. */
export const importBackups = defineMission<Services>()({
  jobType: 'import_backups',
  aliases: [],
  touches: 'installation',
  summary: 'Import the list of backups of another installation, so that they can be restored here',
  paras: importParas,
  prepared: Type.Object({}),
  example: { storage: 'backups' },
  doneText: 'import backups successfully',

  async admit(services, { storage }) {
    const { name } = await requirePlace(services, storage);
    return { admitted: true, locks: [`import from ${name}`] };
  },

  prepare: () => Promise.resolve({}),
  plan: (paras) => serial('import_backups', 'import backups', [importStep(paras)]),
  attachment: (job) => outputOf(job, 'import_backups/import', imported) ?? null,
});

function importStep(paras: ImportParas): Step<Services> {
  return {
    kind: 'step',
    key: 'import',
    title: 'read the list of backups',
    deadlineMs: 600_000,
    async run(context) {
      const { services, signal, jobId } = context;
      const { storage, found } = await findBackups(services, paras, signal);
      const { cluster_name: wanted } = paras;
      const chosen = found.filter(({ folder }) => wanted === undefined || folder.endsWith(`/${wanted}`));
      const clusters: Type.Static<typeof imported>['clusters'] = [];
      for (const one of chosen) {
        const { folder, description, reason } = one;
        if (description === null) {
          await context.note(`${folder} was left out: ${reason}`);
          continue;
        }
        const id = await record(services, { jobId, storage, found: one, description }, signal);
        if (id === null) {
          await context.note(`${folder} was left out: it is of this installation`);
          continue;
        }
        const { name, nickName } = description.cluster;
        const shards = Math.max(0, ...description.backups.map(({ images }) => images.length - 1));
        clusters.push({ cluster_id: id, cluster_name: name, nick_name: nickName, shards: String(shards) });
      }
      if (clusters.length > 0) return { clusters };
      const [first] = chosen;
      const why = first === undefined ? 'no backup is there' : `${first.folder}: ${first.reason}`;
      throw new KlusterError('backups_not_found', `${storage}: ${why === '' ? 'nothing new is there' : why}`);
    },
    async undo({ services, signal, jobId }) {
      const { database, backups } = services.catalog;
      await database.write(async (sql) => {
        const mine = (await backups.list(sql)).filter(({ job }) => job === jobId);
        for (const backup of mine) await backups.remove(sql, backup);
      }, signal);
    },
  };
}

interface Found {
  readonly jobId: JobId;
  readonly storage: string;
  readonly found: FoundBackups;
  readonly description: BackupDescription;
}

/**
 * Records an imported backup.
 * @returns the id of the cluster in this catalog; null if the cluster belongs to this installation
 */
async function record(
  { catalog, metadata }: Services,
  { jobId, storage, found, description }: Found,
  signal: AbortSignal,
): Promise<string | null> {
  const { database, backups, backupKeys } = catalog;
  const { id, name, nickName } = description.cluster;
  return database.write(async (sql) => {
    const known = (await backups.list(sql)).filter(({ clusterName }) => clusterName === name);
    if (known.some(({ importedId }) => importedId === null)) return null;
    const cluster = await backups.importedCluster(sql, name);
    for (const backup of known.filter((one) => one.storage === storage)) await backups.remove(sql, backup);
    for (const { takenAt, series, isEncrypted, images } of description.backups) {
      await backups.insert(sql, {
        job: jobId,
        clusterId: cluster,
        clusterName: name,
        nickName,
        series,
        isEncrypted,
        importedId: id,
        storage,
        takenAt: new Date(takenAt),
        images,
        trial: null,
      });
    }
    if (found.sealedKey !== null) {
      const opened: unknown = JSON.parse(metadata.operations.unseal('backup-key', found.sealedKey));
      const { key, lock } = Parse(FoundKey, opened);
      await backupKeys.put(sql, cluster, {
        isUsed: false,
        key: Buffer.from(key, 'base64'),
        lock: Buffer.from(lock, 'base64'),
        untaken: null,
      });
    }
    return String(cluster);
  }, signal);
}
