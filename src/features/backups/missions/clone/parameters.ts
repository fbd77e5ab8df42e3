import Type from 'typebox';
import { haModes } from '../../../../base/core/model.ts';
import { choice, count, identifier, moment, text } from '../../../../base/core/parameters/fields.ts';
import { createClusterParas } from '../../../../control/missions/create-cluster/parameters.ts';
import { Change } from '../../../../control/missions/shapes/change.ts';
import { storageName } from '../backup-storage/parameters.ts';
import { restoreCode } from '../restore/choose-backup.ts';

export const cloneCodes = { missing: restoreCode, invalid: restoreCode };
const codes = cloneCodes;
const { storage_iplists, computer_iplists, computer_password, mysql_version } = createClusterParas.properties;

export const cloneParas = Type.Object({
  cluster_id: identifier({
    description: 'The cluster to copy. It may be deleted already, if it has backups.',
    alsoDeleted: true,
    codes,
  }),
  nick_name: text({
    description: 'Name of the new cluster. No other cluster may have it.',
    maxLength: 120,
    codes,
    example: 'staging',
  }),
  restore_time: Type.Optional(
    moment({
      description: 'The time to copy, in UTC or as ISO 8601 with an offset. Default: now.',
      codes,
      example: '2026-12-17 12:00:00',
    }),
  ),
  ha_mode: Type.Optional(
    choice(haModes, {
      description:
        'How the new shards replicate. Default: as in the copied cluster; required if it is deleted.',
      codes,
    }),
  ),
  comps: Type.Optional(
    count({ description: 'Number of compute nodes. Default: as in the copied cluster.', codes }),
  ),
  mysql_version: Type.Optional({
    ...mysql_version,
    description:
      'MySQL of the storage nodes, such as 8.4 or 9.7.4. Default: the series of the copied cluster.',
  }),
  storage_iplists,
  computer_iplists,
  computer_password,
  storage: Type.Optional({
    ...storageName,
    description:
      'Backup storage, if the job must back up the cluster first. Default: the one in use, or the first one.',
  }),
});

/** Without a nick name, the clone has its generated name. */
export type CloneOrder = Omit<Type.Static<typeof cloneParas>, 'nick_name'> & { readonly nick_name?: string };

export const clonePrepared = Type.Object({
  source: Type.Object({ id: Type.Integer(), name: Type.String() }),
  /** Null: the present. */
  time: Type.Union([Type.String(), Type.Null()]),
  /** The storage for a backup before the clone; null if none is needed. */
  backupTo: Type.Union([Type.String(), Type.Null()]),
  /** Ids of the shards that the source may have had at that time. */
  shards: Type.Array(Type.Integer()),
  /** How many of them it may not have used. Only the restore finds out. */
  doubtful: Type.Integer(),
  /** For create_cluster. */
  creation: Change.properties.paras,
  changes: Type.Array(Change),
});
export type ClonePrepared = Type.Static<typeof clonePrepared>;
