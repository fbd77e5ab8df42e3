import type { ClusterId } from '../../../base/core/ids.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { patientLogin, type SqlSession } from '../../../base/engines/sql.ts';
import type { Context } from './orders.ts';

type Asking = Pick<Context, 'services' | 'signal'>;

/** @throws KlusterError program_failed */
export async function servingComputeNode(
  { services, signal }: Asking,
  cluster: ClusterId,
): Promise<ComputeNode> {
  const { catalog } = services;
  const comps = await catalog.readComputeNodes({ clusterId: cluster }, signal);
  const found = comps.find(({ status }) => status === 'active');
  if (found !== undefined) return found;
  throw new KlusterError('program_failed', `cluster ${String(cluster)} has no active compute node`);
}

/** Runs `work` as the superuser of the compute node. */
export async function onCompute<T>(
  { services, signal }: Asking,
  comp: ComputeNode,
  database: string,
  work: (session: SqlSession) => Promise<T>,
): Promise<T> {
  const access = await services.catalog.nodeAccess(comp.clusterId, signal);
  return access.postgres(comp, signal, work, { database, ...patientLogin });
}

/** A database of a compute node, as operations of agents expect it. The password is sent separately. */
export const databaseOf = ({ hostaddr, port }: ComputeNode, user: string, database: string) => ({
  hostaddr,
  port,
  user,
  database,
});
