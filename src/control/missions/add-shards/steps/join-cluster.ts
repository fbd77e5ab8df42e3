import { topologyChanged } from '../../../catalog/topology-changed.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import type { MirrorOrder } from '../../clusters/mirror-steps.ts';
import { catalogStep } from '../../catalog-step.ts';

/** From now on users can create tables on the new shards. */
export function joinCluster({ cluster, shards: joining }: MirrorOrder): Step<Services> {
  return catalogStep({
    key: 'join',
    title: 'activate the shards',
    deadlineMs: 60_000,
    async write({ shards, clusters, topologyLog }, sql, context) {
      for (const id of joining(context)) await shards.setMirrorsOnly(sql, id, false);
      await topologyChanged(sql, cluster);
      await topologyLog.record(sql, cluster);
      const all = await shards.list(sql, cluster);
      await clusters.changeMemo(sql, cluster, { shards: String(all.length) });
    },
  });
}
