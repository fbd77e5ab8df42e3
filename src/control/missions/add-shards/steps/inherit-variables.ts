import { violationsError } from '../../../../base/core/errors/kluster-error.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { placeOf, type Context, type ShardOrder } from '../../clusters/orders.ts';
import { findWholeCluster } from '../../clusters/whole-cluster.ts';
import { copyVariables } from '../../nodes/copy-variables.ts';
import { restartRetry } from '../../nodes/instances.ts';
import { commonTo, readVariables } from '../../shapes/read-variables.ts';

/** Before replication starts, because a node may have to restart. */
export function inheritVariables(order: ShardOrder): Step<Services> {
  return {
    kind: 'step',
    key: 'variables',
    title: `give ${order.name} the variables that all other shards have`,
    deadlineMs: 240_000 * order.nodes.length,
    retry: restartRetry,
    async run(context) {
      const variables = await commonVariables(context, order);
      if (variables.size === 0) return null;
      const access = await context.services.catalog.nodeAccess(order.clusterOf(context), context.signal);
      for (const index of order.nodes.keys())
        await copyVariables(
          context,
          { access },
          placeOf(context, order, index + 1),
          Object.fromEntries(variables),
        );
      return null;
    },
  };
}

async function commonVariables(context: Context, order: ShardOrder): Promise<ReadonlyMap<string, string>> {
  const { catalog } = context.services;
  const whole = await catalog.database.read(
    (sql) =>
      findWholeCluster(catalog, sql, order.clusterOf(context), { unknown: 70_005, withoutMemo: 70_005 }),
    context.signal,
  );
  if ('rule' in whole) throw violationsError([whole]);
  const nodes = (await readVariables(context, { ...whole, comps: [] }, whole.shards)).shards.flat();
  if (nodes.length === 0)
    await context.note(`no other shard answers, so ${order.name} has the default variables: set yours again`);
  return commonTo(nodes.map(({ own }) => own));
}
