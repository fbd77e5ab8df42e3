import type { StorageNodeJson } from '../../src/base/core/api/rest-types.ts';
import type { SqlAddress } from '../../src/base/engines/sql.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { managementOf } from '../support/management.ts';

/** In ms, for statements on all rows. */
export const statementMs = 3_600_000;

export async function createCluster(
  installation: BenchInstallation,
  haMode: 'rbr' | 'mgr' | 'no_rep',
  nodes: number,
): Promise<void> {
  const shape = { ha_mode: haMode, shards: '1', nodes: String(nodes), comps: '1' };
  await installation.run('create_cluster', shape);
}

/** The address of a node of the only shard, with the account of the manager. */
export async function nodeOf(
  installation: BenchInstallation,
  cluster: number,
  role: StorageNodeJson['role'],
): Promise<SqlAddress> {
  const { shards } = await installation.client.cluster(String(cluster));
  const node = shards[0]?.nodes.find((one) => one.role === role);
  if (node === undefined) throw new Error(`cluster ${String(cluster)} has no ${role}`);
  const { hostaddr, port } = node;
  return { hostaddr, port, ...(await managementOf(installation, cluster)), statementTimeoutMs: statementMs };
}
