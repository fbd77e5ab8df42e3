import { clusterId } from '../../../base/core/ids.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { withTextSession } from '../../../base/engines/postgres/text-session.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Services } from '../../jobs/services.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';

interface Side {
  readonly cluster: number;
  readonly database: string;
}

/**
 * The active compute nodes.
 * @throws KlusterError engine_sql when there is none
 */
export async function servingComps(
  { catalog }: Services,
  { cluster }: Pick<Side, 'cluster'>,
  signal: AbortSignal,
): Promise<readonly ComputeNode[]> {
  const comps = await catalog.database.read(
    (sql) => catalog.computeNodes.list(sql, { clusterId: clusterId(cluster) }),
    signal,
  );
  const found = comps.filter(({ status }) => status === 'active');
  if (found.length > 0) return found;
  // Like a lost connection, so that steps wait for the restart of the node.
  const fault = { code: undefined, errno: undefined, sqlState: undefined, lost: true };
  throw new EngineSqlError(`cluster ${String(cluster)} has no active compute node`, fault);
}

/**
 * Opens a session in a database of a cluster, as the superuser of a compute node that
 * answers.
 */
export async function onSide<T>(
  services: Services,
  side: Side,
  signal: AbortSignal,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const { compute_superuser: account } = await readClusterAccounts(services, clusterId(side.cluster), signal);
  const comps = await servingComps(services, side, signal);
  for (const [index, { hostaddr, port }] of comps.entries()) {
    let isOpen = false;
    try {
      return await withTextSession(
        { hostaddr, port, ...account, database: side.database },
        signal,
        (session) => {
          isOpen = true;
          return work(session);
        },
      );
    } catch (error) {
      const isAway = error instanceof EngineSqlError && error.connectionLost && !isOpen;
      if (!isAway || index === comps.length - 1) throw error;
    }
  }
  throw new TypeError('a cluster without compute nodes');
}
