import { join } from 'node:path';
import Type, { type Static } from 'typebox';
import type { InstanceId } from '../../core/ids.ts';
import { instanceFields, portNumber } from '../instance-spec.ts';

/** What an agent must be told to make a pooler. It needs no accounts. */
export const pgbouncerSpec = Type.Object({
  engine: Type.Literal('pgbouncer'),
  ...instanceFields,
  /** The compute node, on the same machine and in the same base directory. */
  server: Type.Object({
    instanceId: Type.String({ pattern: '^[a-z0-9][a-z0-9-]{0,62}$' }),
    port: portNumber,
  }),
  /** The largest number of connections to the compute node, for each database. */
  poolSize: Type.Integer({ minimum: 1, maximum: 100_000 }),
});

export type PgbouncerInstanceSpec = Readonly<Static<typeof pgbouncerSpec>>;

/** Where a pooler keeps what. */
export interface PgbouncerLayout {
  readonly directory: string;
  readonly configuration: string;
  /** The agent's own password for the admin console. Those of other users are on the compute node. */
  readonly users: string;
  readonly log: string;
}

export function pgbouncerLayout(id: InstanceId, datadir: string): PgbouncerLayout {
  const directory = join(datadir, id);
  return {
    directory,
    configuration: join(directory, 'pgbouncer.ini'),
    users: join(directory, 'passwords'),
    log: join(directory, 'pgbouncer.log'),
  };
}
