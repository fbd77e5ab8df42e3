import Type, { type Static } from 'typebox';
import { tableBackupStates, type TableBackup } from '../../../../control/catalog/backups/table-backups.ts';
import { tableScopes, type TableScope } from '../../../../base/core/parameters/table-name.ts';

const scope = Type.Unsafe<TableScope>({ type: 'string', enum: [...tableScopes] });

const entry = Type.Object({
  tables: Type.String(),
  scope,
  /** Time of the daily backup; empty without one. */
  window: Type.String(),
  /** False if the request only ends the daily backup. */
  isStored: Type.Boolean(),
  /** What was recorded for the same tables before this job. */
  former: Type.Union([
    Type.Object({
      scope,
      window: Type.String(),
      job: Type.Integer(),
      state: Type.Unsafe<TableBackup['state']>({ type: 'string', enum: [...tableBackupStates] }),
      host: Type.String(),
      storage: Type.String(),
      isEncrypted: Type.Boolean(),
    }),
    Type.Null(),
  ]),
});
export type StoredEntry = Static<typeof entry>;

export const logicalBackupPrepared = Type.Object({
  clusterId: Type.Integer(),
  clusterName: Type.String(),
  storage: Type.String(),
  isEncrypted: Type.Boolean(),
  /** The first backup of the cluster: from then on the tables can be restored as they were at any time. */
  needsCluster: Type.Boolean(),
  entries: Type.Array(entry),
});
export type LogicalBackupPrepared = Static<typeof logicalBackupPrepared>;
