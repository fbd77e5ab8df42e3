import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import type { SqlSession } from '../../../../base/engines/sql.ts';
import { readClusterAccounts } from '../../../../control/missions/nodes/accounts.ts';
import { lastToken, presentPosition, type LoggedCluster } from '../../catalog/metadata-log/present-state.ts';
import { readLog } from '../../catalog/metadata-log/read-log.ts';
import { positionAfter, readMetadataLog, type MetadataPosition } from '../../core/metadata-log.ts';
import type { Side } from '../../../../base/core/pairs/side.ts';
import { definePeerHandler } from '../pair/peer-handler.ts';
import type { Scope } from '../pair/sides.ts';

export async function loggedCluster({ services, signal }: Scope, id: ClusterId): Promise<LoggedCluster> {
  const { database, clusters } = services.catalog;
  const cluster = await database.read((sql) => clusters.find(sql, id), signal);
  if (cluster === undefined) throw new KlusterError('cluster_not_found', `there is no cluster ${String(id)}`);
  const { compute_superuser: superuser } = await readClusterAccounts(services, id, signal);
  return { id, name: cluster.name, superuser: superuser.user };
}

export async function withLog<T>(
  scope: Scope,
  id: ClusterId,
  work: (session: SqlSession, cluster: LoggedCluster) => Promise<T>,
): Promise<T> {
  const cluster = await loggedCluster(scope, id);
  return scope.services.catalog.database.administer((session) => work(session, cluster), scope.signal);
}

/** @throws KlusterError pair_wrong_state */
export function requirePrimary({ role, cluster }: Side): void {
  if (role !== 'primary')
    throw new KlusterError('pair_wrong_state', `cluster ${String(cluster)} is not the primary of its pair`);
}

export const metadataLogHandler = definePeerHandler(readMetadataLog, (scope, { from }) => {
  const { services, side, signal } = scope;
  requirePrimary(side);
  const cluster = (): Promise<LoggedCluster> => loggedCluster(scope, side.cluster);
  return readLog({ database: services.catalog.database, id: side.cluster, cluster, signal }, from);
});

/** The end of the metadata log of a closed cluster. A peer with the same definitions can follow from there. */
export const metadataPosition = (
  scope: Scope,
  cluster: ClusterId,
): Promise<MetadataPosition & { readonly gtids: string }> => withLog(scope, cluster, presentPosition);

/** Where a standby without a position begins: it gets a copy of all that its DDL log lacks. */
export async function startPosition(scope: Scope, cluster: ClusterId): Promise<MetadataPosition> {
  return positionAfter(await withLog(scope, cluster, lastToken));
}
