import type { ComputeNode } from '../../../base/core/model.ts';
import { readLocalData } from '../../../base/engines/postgres/local-data.ts';
import { isAway } from '../../jobs/services.ts';
import { answerOf } from '../nodes/held-by-others.ts';
import type { Context } from './orders.ts';

type Scope = Pick<Context, 'services' | 'signal'>;

const mostNamed = 10;

/** For a refusal: what would be lost with the files of a compute node, and what to do. Null if nothing. */
export async function whyIrreplaceable(
  { services, signal }: Scope,
  { clusterId, hostaddr, port }: ComputeNode,
  { withEmptyTables = false } = {},
): Promise<string | null> {
  const access = await services.catalog.nodeAccess(clusterId, signal);
  const address = { hostaddr, port, ...access.account('compute_superuser') };
  const local = await readLocalData(address, signal, { withEmptyTables });
  return local.length === 0
    ? null
    : `only this node has ${local.slice(0, mostNamed).join(', ')}: save these data, and drop them with kluster.local_ddl = on`;
}

/** The same for a node that may be dead, and must then be replaced all the same. */
export async function whyIrreplaceableIfAlive(scope: Scope, node: ComputeNode): Promise<string | null> {
  if (isAway(scope.services.liveness, node)) return null;
  return answerOf(scope.signal, () => whyIrreplaceable(scope, node));
}
