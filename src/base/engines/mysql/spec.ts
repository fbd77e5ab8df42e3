import Type, { type Static } from 'typebox';
import { baseDirectory, databaseFields, instanceFields, portNumber } from '../instance-spec.ts';

/** Settings for a storage node or a node of the metadata cluster. */
export const mysqlSpec = Type.Object({
  engine: Type.Literal('mysql'),
  ...instanceFields,
  ...databaseFields,
  /** Port for the protocol of group replication; used only with ha_mode mgr. */
  groupReplicationPort: portNumber,
  logdir: baseDirectory,
  walLogDir: baseDirectory,
  serverId: Type.Integer({ minimum: 1, maximum: 4_294_967_295 }),
  /** In MiB; default: depends on the profile. */
  bufferPoolMb: Type.Optional(Type.Integer({ minimum: 5, maximum: 16_777_216 })),
  /** Capacity of the redo log in MiB; default: depends on the profile. */
  redoMb: Type.Optional(Type.Integer({ minimum: 8, maximum: 131_072 })),
  /** Name (UUID) of the replication group. Missing for a single server or semi-sync. */
  groupName: Type.Optional(Type.String({ pattern: '^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$' })),
});

export type MysqlInstanceSpec = Readonly<Static<typeof mysqlSpec>>;
