import { topologyChanged } from '../../../catalog/topology-changed.ts';
import { clusterId, computeNodeId, instanceId } from '../../../../base/core/ids.ts';
import type { Step } from '../../../jobs/plan.ts';
import type { Services } from '../../../jobs/services.ts';
import { readClusterAccounts } from '../../nodes/accounts.ts';
import type { ComputeOrder } from '../../clusters/orders.ts';
import { recordProxies } from '../../proxies/start-proxies.ts';
import { recordedComps, stepPaths, type AddCompsPrepared } from '../prepared.ts';

/**
 * Adds the compute nodes to the cluster. Each becomes active in the next steps, when it has proved that it
 * works with the new topology.
 */
export function activate(prepared: AddCompsPrepared, orders: readonly ComputeOrder[]): Step<Services> {
  return {
    kind: 'step',
    key: 'activate',
    title: 'activate the compute nodes',
    deadlineMs: 60_000,
    async run(context) {
      const { catalog } = context.services;
      const cluster = clusterId(prepared.clusterId);
      const { application } = await readClusterAccounts(context.services, cluster, context.signal);
      const { comps } = context.outputOf(stepPaths.record, recordedComps);
      await catalog.database.write(async (sql) => {
        for (const comp of prepared.comps) await catalog.ports.markUsed(sql, instanceId(comp.instanceId));
        await recordProxies(context, sql, {
          settings: prepared.settings,
          parent: 'add_comps',
          orders,
          comps: comps.map(({ id }) => id),
          application,
        });
        for (const { id } of comps) {
          await catalog.computeNodes.setStatus(sql, computeNodeId(id), 'inactive');
        }
        await topologyChanged(sql, cluster);
        const all = await catalog.computeNodes.list(sql, { clusterId: cluster });
        await catalog.clusters.changeMemo(sql, cluster, { comps: String(all.length) });
      }, context.signal);
      return null;
    },
  };
}
