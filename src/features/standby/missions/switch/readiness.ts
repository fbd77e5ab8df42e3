import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../../../base/core/ids.ts';
import { isInUse, type ComputeNode } from '../../../../base/core/model.ts';
import { readFailingDefinition } from '../../../../base/engines/postgres/definitions.ts';
import { numberOf, type SqlSession } from '../../../../base/engines/sql.ts';
import { loggedCluster } from '../definitions/metadata-log.ts';
import type { Scope } from '../pair/sides.ts';

const limits = { connectTimeoutMs: 3000, statementTimeoutMs: 5000 };

/**
 * A cluster without a working compute node must not get the role of the primary.
 * @param needs `all DDL`: it must also have applied the whole DDL log
 * @returns why no compute node is ready; null if one is
 */
export async function computeObstacle(
  scope: Scope,
  cluster: ClusterId,
  needs: 'all DDL' | 'no failure',
): Promise<string | null> {
  const {
    services: { catalog },
    signal,
  } = scope;
  const { name } = await loggedCluster(scope, cluster);
  const { comps, entry } = await catalog.database.read(
    async (sql) => ({
      comps: (await catalog.computeNodes.list(sql, { clusterId: cluster })).filter(isInUse),
      entry: needs === 'all DDL' ? await catalog.clusterLogs.lastDefinition(sql, name) : 0,
    }),
    signal,
  );
  const access = await catalog.nodeAccess(cluster, signal);
  const check = async (session: SqlSession, comp: ComputeNode): Promise<void> => {
    const failing = await readFailingDefinition(session);
    // The first attempts may have failed because of a lock.
    if (failing !== null && failing.attempts > 2)
      throw new KlusterError('definitions_not_applied', `${comp.name} cannot apply DDL: ${failing.error}`);
    const [row] = await session.rows('SELECT applied::float8 FROM kluster.ddl_position()');
    if (row === undefined || numberOf(row, 'applied') < entry)
      throw new KlusterError('definitions_not_applied', `${comp.name} has not applied all DDL yet`);
  };
  try {
    await Promise.any(
      comps.map((comp) => access.postgres(comp, signal, (session) => check(session, comp), limits)),
    );
    return null;
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof AggregateError)) throw error;
    return `no compute node of the standby is ready: ${error.errors.map(errorText).join('; ') || 'all are stopped'}`;
  }
}
