import { createHash } from 'node:crypto';
import { KlusterError } from '../../core/errors/kluster-error.ts';
import { numberOf, type SqlSession } from '../../engines/sql.ts';
import type { MetadataDatabase } from '../database/database.ts';
import { withOthers } from '../database/with-others.ts';

const lockWaitSeconds = 20;

/**
 * Name of the lock that compute nodes use (`lock_name` in `compute/src/definitions/log/ddl_store.c`).
 * @param password password of the compute nodes' account on the metadata server
 */
export function definitionsLock(password: string): string {
  return `DDL ${createHash('sha256').update(password).digest('hex').slice(0, 40)}`;
}

/**
 * Prevents schema changes on all compute nodes of the cluster until the session ends.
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
  throw new KlusterError('cluster_has_definitions', `another session runs DDL in ${clusterName}`);
}

/**
 * Runs `work` while no compute node of the cluster can run DDL.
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
