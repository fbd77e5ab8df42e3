import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterId } from '../../../base/core/ids.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { numberOf, type SqlSession } from '../../../base/engines/sql.ts';
import type { MetadataDatabase } from '../database/database.ts';
import { withOthers } from '../database/with-others.ts';

const lockWaitSeconds = 20;
const pauseMs = 20;

const busy = (clusterName: string): KlusterError =>
  new KlusterError('cluster_has_definitions', `another session runs DDL in ${clusterName}`);

/**
 * Name of the lock that compute nodes use (`lock_name` in `compute/src/definitions/log/ddl_store.c`).
 * @param password password of the compute nodes' account on the metadata server
 */
export function definitionsLock(password: string): string {
  return `DDL ${createHash('sha256').update(password).digest('hex').slice(0, 40)}`;
}

/**
 * Keeps all compute nodes of the cluster from beginning or committing DDL until the session ends.
 * @returns the id of the connection that holds the lock
 * @throws KlusterError cluster_has_definitions
 */
export async function lockDefinitions(
  session: SqlSession,
  clusterName: string,
  lock: string,
): Promise<number> {
  const [row] = await session.rows('SELECT GET_LOCK(?, ?) AS locked, CONNECTION_ID() AS id', [
    lock,
    lockWaitSeconds,
  ]);
  if (row?.['locked'] === 1) return numberOf(row, 'id');
  throw busy(clusterName);
}

/**
 * The same, and waits for the transactions that have run DDL and are still open. They need the lock for their commit.
 * @throws KlusterError cluster_has_definitions
 */
export async function lockSettledDefinitions(
  session: SqlSession,
  cluster: { readonly id: ClusterId; readonly name: string },
  lock: string,
): Promise<number> {
  const deadline = performance.now() + lockWaitSeconds * 1000;
  do {
    const connection = await lockDefinitions(session, cluster.name, lock);
    const open = await session.rows(
      'SELECT 1 FROM kluster_all_lockers WHERE cluster_id = ? AND defines LIMIT 1',
      [cluster.id],
    );
    if (open.length === 0) return connection;
    await session.rows('SELECT RELEASE_LOCK(?)', [lock]);
    await sleep(pauseMs);
  } while (performance.now() < deadline);
  throw busy(cluster.name);
}

/**
 * Runs `work` while no compute node of the cluster can begin or commit DDL.
 * @param passwords all passwords that compute nodes may have now, because the lock depends on them
 * @throws KlusterError cluster_has_definitions
 */
export function holdingDefinitions<T>(
  database: MetadataDatabase,
  { name, passwords }: { readonly name: string; readonly passwords: readonly string[] },
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  return withOthers((others) =>
    database.administer(async (session) => {
      for (const password of passwords) await lockDefinitions(session, name, definitionsLock(password));
      return others(work);
    }, signal),
  );
}
