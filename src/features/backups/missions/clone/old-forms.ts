/** The job types with which the first consoles back up and restore. They identify clusters by name. */
import Type from 'typebox';
import { Check } from 'typebox/value';
import { KlusterError, throwIfAny, violationsError } from '../../../../base/core/errors/kluster-error.ts';
import type { MachineType } from '../../../../base/core/model.ts';
import { hostAddress, moment, text } from '../../../../base/core/parameters/fields.ts';
import { defineMission } from '../../../../control/jobs/mission.ts';
import { serial } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import { outputOf } from '../../../../control/missions/attachment-parts.ts';
import { manualBackupCluster } from '../backup/manual-backup-cluster.ts';
import { placeOfCluster } from '../backup/place.ts';
import { restoreViolation } from '../restore/choose-backup.ts';
import { isSameName } from './coming-names.ts';
import { cloneCodes as codes, cloneParas, clonePrepared, type CloneOrder } from './parameters.ts';
import { cloneAttachment, clonePlan } from './plan.ts';
import { admitClone, prepareClone } from './prepare.ts';
import { backupStep, Present, presentStep } from './present.ts';

const exampleName = 'cluster_1651903646_000001';

const clusterName = text({
  names: 'cluster',
  description: 'Generated name of the cluster, or its nick name if no other cluster has the same one.',
  maxLength: 120,
  codes,
  example: exampleName,
});

/** @throws KlusterError invalid_parameters */
async function clusterCalled(
  { catalog }: Services,
  name: string,
  { alsoDeleted }: { readonly alsoDeleted: boolean },
) {
  const [found, another] = await catalog.database.read(async (sql) => {
    const existing = await catalog.clusters.findCalled(sql, name);
    if (existing.length > 0 || !alsoDeleted)
      return existing.map((one) => ({ id: one.id, name: one.name, isDeleted: false }));
    const backups = await catalog.backups.list(sql);
    const named = backups.find(({ clusterName: own }) => own === name);
    const called =
      named === undefined ? backups.filter(({ nickName }) => isSameName(nickName, name)) : [named];
    const ids = [...new Set(called.map(({ clusterId }) => clusterId))];
    // A cluster that was renamed has backups under its former nick name.
    const living = new Set((await catalog.clusters.list(sql)).map(({ id }) => id));
    return ids.filter((id) => !living.has(id)).map((id) => ({ id, name, isDeleted: true }));
  });
  if (found !== undefined && another === undefined) return found;
  const rule =
    found === undefined
      ? 'must be the name of a cluster'
      : 'several clusters have this nick name: give the generated name';
  throw violationsError([restoreViolation('backup_cluster_name', name, rule)]);
}

const backupPrepared = Type.Object({ id: Type.Integer(), name: Type.String(), storage: Type.String() });

async function backupOf(services: Services, name: string): Promise<Type.Static<typeof backupPrepared>> {
  const cluster = await clusterCalled(services, name, { alsoDeleted: false });
  return {
    id: cluster.id,
    name: cluster.name,
    storage: (await placeOfCluster(services, cluster.id, undefined)).name,
  };
}

export const backupCluster = defineMission<Services>()({
  jobType: 'backup_cluster',
  aliases: [],
  touches: 'named clusters',
  summary: 'Back up a cluster, and answer a timestamp for restore_new_cluster (old form)',
  paras: Type.Object({ backup_cluster_name: clusterName }),
  prepared: backupPrepared,
  example: { backup_cluster_name: exampleName },
  doneText: 'backup cluster successfully',
  async admit(services, { backup_cluster_name: name }) {
    const { id, storage } = await backupOf(services, name);
    await manualBackupCluster.admit(services, { cluster_id: id, storage });
    return { admitted: true, locks: [] };
  },
  prepare: ({ services }, { backup_cluster_name: name }) => backupOf(services, name),
  plan: (_, prepared) =>
    serial('backup_cluster', `back up ${prepared.name}`, [
      backupStep(prepared, prepared.storage),
      presentStep(prepared),
    ]),
  attachment(job) {
    const { prepared } = job;
    if (!Check(backupPrepared, prepared)) return null;
    const timestamp = outputOf(job, 'backup_cluster/present', Present)?.time ?? '';
    return { cluster_id: String(prepared.id), cluster_name: prepared.name, timestamp };
  },
});

const restoreParas = Type.Object({
  backup_cluster_name: clusterName,
  nick_name: Type.Optional(cloneParas.properties.nick_name),
  timestamp: Type.Optional(
    moment({
      description:
        'The time to restore, such as the one that backup_cluster has answered. In UTC, or with an offset. Default: now.',
      codes,
      example: '2026-12-17 12:00:00',
    }),
  ),
  machinelist: Type.Optional(
    Type.Array(Type.Object({ hostaddr: hostAddress({ description: 'Address of the machine.', codes }) }), {
      description: 'Machines for the new nodes, each as `{hostaddr}`. Default: all running machines.',
      maxItems: 4096,
    }),
  ),
  ha_mode: Type.Optional({
    ...cloneParas.properties.ha_mode,
    description: 'How the new shards replicate. Default: as in the restored cluster; rbr if it is deleted.',
  }),
});
type RestoreParas = Type.Static<typeof restoreParas>;

/** The parameters of the old form for those of clone_cluster. */
const oldNames: Readonly<Record<string, string>> = {
  cluster_id: 'backup_cluster_name',
  restore_time: 'timestamp',
  storage_iplists: 'machinelist',
  computer_iplists: 'machinelist',
};

async function machinesOf(
  { catalog }: Services,
  { machinelist }: RestoreParas,
): Promise<Partial<CloneOrder>> {
  if (machinelist === undefined) return {};
  const machines = await catalog.database.read((sql) => catalog.machines.list(sql));
  const given = [...new Set(machinelist.map(({ hostaddr }) => hostaddr))];
  const ofType = (type: MachineType): string[] =>
    given.filter((address) =>
      machines.some(({ hostaddr, machineType }) => hostaddr === address && machineType === type),
    );
  const [storage, computer] = [ofType('storage'), ofType('computer')];
  const unknown = given.filter((address) => !storage.includes(address) && !computer.includes(address));
  throwIfAny(
    unknown.map((address) => restoreViolation('machinelist', address, 'must be a registered machine')),
  );
  if (storage.length === 0 || computer.length === 0)
    throwIfAny([
      restoreViolation('machinelist', given, 'must have machines for storage nodes and for compute nodes'),
    ]);
  return { storage_iplists: storage, computer_iplists: computer };
}

/** Runs a part of clone_cluster. Its refusals name the parameters of the old form. */
async function asClone<T>(
  services: Services,
  paras: RestoreParas,
  work: (order: CloneOrder) => Promise<T>,
): Promise<T> {
  const { backup_cluster_name: name, nick_name, timestamp } = paras;
  const { id, isDeleted } = await clusterCalled(services, name, { alsoDeleted: true });
  // The old consoles cannot give a mode, and a backup does not tell it.
  const { ha_mode = isDeleted ? ('rbr' as const) : undefined } = paras;
  const order = {
    ...(await machinesOf(services, paras)),
    cluster_id: id,
    ...(nick_name !== undefined && { nick_name }),
    ...(ha_mode !== undefined && { ha_mode }),
    ...(timestamp !== undefined && { restore_time: timestamp }),
  };
  return work(order).catch((error: unknown) => {
    throwIfAny(
      (error instanceof KlusterError ? error.violations : []).map((violation) => {
        const old = oldNames[/^paras\.(\w+)/.exec(violation.field)?.[1] ?? ''];
        return old === undefined ? violation : { ...violation, field: `paras.${old}` };
      }),
    );
    throw error;
  });
}

export const restoreNewCluster = defineMission<Services>()({
  jobType: 'restore_new_cluster',
  aliases: [],
  touches: 'installation',
  summary: 'Restore a cluster into a new one (old form of clone_cluster)',
  paras: restoreParas,
  prepared: clonePrepared,
  example: { backup_cluster_name: exampleName, nick_name: 'restored', timestamp: '2026-12-17 12:00:00' },
  doneText: 'restore new cluster successfully',
  admit: (services, paras) => asClone(services, paras, (order) => admitClone(services, order)),
  prepare: (context, paras) => asClone(context.services, paras, (order) => prepareClone(context, order)),
  plan: clonePlan,
  attachment: cloneAttachment,
});
