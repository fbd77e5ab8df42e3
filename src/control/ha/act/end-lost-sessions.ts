import type { ComputeNode } from '../../../base/core/model.ts';
import { eachAtOnce } from '../../../base/core/worker-pool.ts';
import { disconnectComputeNode } from '../../../base/engines/mysql/session/clients.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Catalog } from '../../catalog/catalog.ts';

/** In ms. A compute node that neither the manager, the metadata server nor the shard has heard for so long counts as lost. */
export const lostAfterMs = 15_000;

const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 5000 };
const shardsAtOnce = 8;

/**
 * A machine that loses its power or its network closes no connection, so the transactions of its compute node would keep their
 * row locks until TCP gives up. If the node lives after all, this is a lost connection to it like any other.
 * @returns false if it should be tried again
 */
export async function endLostSessions(
  catalog: Catalog,
  { id, clusterId }: Pick<ComputeNode, 'id' | 'clusterId'>,
  signal: AbortSignal,
): Promise<boolean> {
  const end = (session: SqlSession): Promise<boolean> =>
    disconnectComputeNode(session, id, lostAfterMs / 1000);
  // First, because a node that lives reads there every few seconds.
  if (!(await catalog.database.administer(end, signal))) return false;
  const access = await catalog.nodeAccess(clusterId, signal);
  const primaries = (await catalog.readStorageNodes({ clusterId }, signal)).filter(
    ({ memberState }) => memberState === 'source',
  );
  let isDone = true;
  await eachAtOnce(primaries, shardsAtOnce, async (primary) => {
    try {
      if (!(await access.mysql(primary, signal, end, limits))) isDone = false;
    } catch (error) {
      if (!(error instanceof EngineSqlError)) throw error;
      isDone = false;
    }
  });
  return isDone;
}
