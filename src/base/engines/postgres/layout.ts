import { join } from 'node:path';
import type { PostgresInstanceSpec } from './spec.ts';
import type { InstanceId } from '../../core/ids.ts';
import { directoriesOutside, socketDirectory } from '../../system/socket-path.ts';

/** The directories of a compute node. */
export interface PostgresLayout {
  /** All directories that the instance owns. */
  readonly directories: readonly [string, ...string[]];
  readonly data: string;
  /** The data of a server that tries a snapshot. */
  readonly trial: string;
  readonly configuration: string;
  readonly hostAccess: string;
  readonly identities: string;
  readonly log: string;
  readonly sockets: string;
}

export function postgresLayout(
  id: InstanceId,
  { datadir }: Pick<PostgresInstanceSpec, 'datadir'>,
): PostgresLayout {
  const home = join(datadir, id);
  const sockets = socketDirectory(home);
  return {
    directories: [home, ...directoriesOutside(home, sockets)],
    data: join(home, 'data'),
    trial: join(home, 'trial'),
    configuration: join(home, 'postgresql.conf'),
    hostAccess: join(home, 'pg_hba.conf'),
    identities: join(home, 'pg_ident.conf'),
    log: join(home, 'postgres.log'),
    sockets,
  };
}
