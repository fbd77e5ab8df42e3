import { computeNodeId } from '../../../base/core/ids.ts';
import { alteredSettings } from '../../../base/engines/postgres/settings.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { keepVariables, withoutSecrets } from '../../catalog/nodes/compute-variables.ts';
import type { Context } from './orders.ts';

/** Records the variables of a compute node for its successor. The node may be gone before the leader's next check does this. */
export async function rememberVariables(
  { services, signal }: Pick<Context, 'services' | 'signal'>,
  id: number,
  session: SqlSession,
): Promise<void> {
  const variables = withoutSecrets(await alteredSettings(session));
  await services.catalog.database.write((sql) => keepVariables(sql, computeNodeId(id), variables), signal);
}
