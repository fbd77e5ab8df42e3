import { errorText, KlusterError } from '../../base/core/errors/kluster-error.ts';
import type { ClusterId } from '../../base/core/ids.ts';
import type { ComputeNode } from '../../base/core/model.ts';
import { withPostgres } from '../../base/engines/postgres/connection.ts';
import { EngineSqlError } from '../../base/engines/sql-error.ts';
import type { SqlAddress } from '../../base/engines/sql.ts';
import type { Services } from '../jobs/services.ts';

export interface AddressedCompute {
  readonly node: ComputeNode;
  /** With the account of the superuser. */
  readonly address: SqlAddress;
}

export function computeAddresses(
  { catalog }: Pick<Services, 'catalog'>,
  cluster: ClusterId,
  signal: AbortSignal,
): Promise<readonly AddressedCompute[]> {
  const { database, computeNodes, topologies } = catalog;
  return database.read(async (sql) => {
    const found: AddressedCompute[] = [];
    for (const node of await computeNodes.list(sql, { clusterId: cluster })) {
      const { at, access } = await topologies.wanted(sql, node.id);
      found.push({ node, address: { ...at, ...access.account('compute_superuser') } });
    }
    return found;
  }, signal);
}

/**
 * Access to a compute node as its superuser; only compute nodes know on which shard each table is.
 * @throws KlusterError engine_sql when none answers. Steps of jobs try again then
 */
export async function answeringCompute(
  { catalog }: Pick<Services, 'catalog'>,
  cluster: ClusterId,
  signal: AbortSignal,
): Promise<SqlAddress> {
  const failures: EngineSqlError[] = [];
  for (const { address } of await computeAddresses({ catalog }, cluster, signal)) {
    try {
      await withPostgres(address, signal, (session) => session.query('SELECT 1'));
      return address;
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof EngineSqlError)) throw error;
      failures.push(error);
    }
  }
  throw new KlusterError(
    'engine_sql',
    `no compute node answers, and only they know the shards of the tables: ${failures.map(errorText).join('; ')}`,
    { cause: failures.find((failure) => failure.connectionLost) },
  );
}
