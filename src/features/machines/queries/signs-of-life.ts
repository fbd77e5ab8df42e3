import { isInUse } from '../../../base/core/model.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Services } from '../../../control/jobs/services.ts';
import type { Servers } from './fleet.ts';

/** Of each engine. The servers of a machine that works do not all fail together. */
const asked = 3;
const limits = { connectTimeoutMs: 2000, statementTimeoutMs: 2000 };

const ping = (session: SqlSession): Promise<unknown> => session.query('SELECT 1');

/** Whether neither the agent of a machine nor its servers answer. Servers go on working without their agent. */
export async function isDead(
  { catalog, liveness }: Services,
  { hostaddr, storage, comps }: Servers & { readonly hostaddr: string },
  signal: AbortSignal,
): Promise<boolean> {
  if (!liveness.isSilent(hostaddr)) return false;
  const answers = await Promise.allSettled([
    ...storage
      .filter(isInUse)
      .slice(0, asked)
      .map(async (node) =>
        (await catalog.shardRecords.get(node.shardId, signal)).access.mysql(node, signal, ping, limits),
      ),
    ...comps
      .filter(isInUse)
      .slice(0, asked)
      .map(async (comp) =>
        (await catalog.nodeAccess(comp.clusterId, signal)).postgres(comp, signal, ping, limits),
      ),
  ]);
  signal.throwIfAborted();
  return answers.every(
    (one) => one.status === 'rejected' && one.reason instanceof EngineSqlError && one.reason.connectionLost,
  );
}
