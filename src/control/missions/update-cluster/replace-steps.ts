import { topologyChanged } from '../../catalog/topology-changed.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { clusterId, instanceId } from '../../../base/core/ids.ts';
import { colonAddress, type ComputeNode } from '../../../base/core/model.ts';
import { checkComputeNode } from '../../ha/act/check-compute-node.ts';
import { serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { catalogStep } from '../catalog-step.ts';
import type { Context } from '../clusters/orders.ts';
import { definitionsDeadlineMs } from '../clusters/remake-compute-node.ts';
import { deleteCompSteps } from '../delete-comp.ts';
import { readClusterAccounts } from '../nodes/accounts.ts';
import { restartRetry } from '../nodes/instances.ts';
import { instancePlaceOf } from '../nodes/removal.ts';
import { proxyOf, recordProxies, startProxies } from '../proxies/start-proxies.ts';
import { restartComputeNode } from '../restarts/compute-node.ts';
import { drainAndStop } from '../restarts/drain-compute-node.ts';
import { restartedNodeOf } from '../restarts/restart.ts';
import { restartDeadlineMs } from '../restarts/steps.ts';
import {
  discardComputeNode,
  findRecord,
  makeComputeNode,
  orderOf,
  type NewComputeNode,
} from './new-compute-node.ts';
import { localDataObstacles } from './prepare-compute.ts';
import { viewOf } from './survey.ts';

/** Shows that the new version accepts the definitions and settings, while the update of the shards can still be undone. */
export function trialStep(model: NewComputeNode): Step<Services> {
  const made = {
    ...model,
    successor: { ...model.successor, instanceId: `${model.successor.instanceId}-trial` },
  };
  return {
    kind: 'step',
    key: 'try_postgres',
    title: `try the definitions of the cluster on PostgreSQL ${made.old.to}`,
    weight: 3,
    deadlineMs: definitionsDeadlineMs,
    retry: restartRetry,
    async run(context) {
      // An earlier attempt may have removed only a part.
      await discardComputeNode(context, made);
      await makeComputeNode(context, made);
      await discardComputeNode(context, made);
      return null;
    },
    undo: (context) => discardComputeNode(context, made),
  };
}

/**
 * The new node starts on another port, and works before the old one is deleted. Then it moves to the port of the old one,
 * and so do its proxy and pooler.
 * @param parent path of the group that this group is in
 */
export function replaceSteps(made: NewComputeNode, parent: string): Group<Services> {
  const { old, successor, settings } = made;
  const deletion = {
    clusterId: made.clusterId,
    clusterName: made.clusterName,
    comp: { id: old.nodeId, name: old.name },
    place: instancePlaceOf(old),
    proxies: successor.proxies,
  };
  return serial(old.name, `replace ${old.name} by a node with PostgreSQL ${old.to}`, [
    addStep(made),
    activateStep(made),
    drainStep(made),
    ...deleteCompSteps(deletion),
    moveStep(made),
    ...startProxies(settings, [orderOf(made)]),
    recordStep(made, `${parent}/${old.name}`),
  ]);
}

async function recordOf(context: Context, made: NewComputeNode): Promise<ComputeNode> {
  const node = await findRecord(context, made);
  if (node !== undefined) return node;
  throw new KlusterError('metadata', `${made.successor.instanceId} is not in the catalog`);
}

function addStep(made: NewComputeNode): Step<Services> {
  return {
    kind: 'step',
    key: 'add',
    title: `start a new compute node on ${made.old.hostaddr}, and let it apply all definitions`,
    weight: 3,
    deadlineMs: definitionsDeadlineMs,
    async run(context) {
      await makeComputeNode(context, made);
      // The first check may have been weeks ago.
      const [obstacle] = await localDataObstacles(context, clusterId(made.clusterId), [made.old]);
      if (obstacle === undefined) return null;
      await discardComputeNode(context, made);
      throw new KlusterError('update_stopped', obstacle);
    },
  };
}

function activateStep(made: NewComputeNode): Step<Services> {
  return {
    kind: 'step',
    key: 'activate',
    title: 'activate the new compute node',
    deadlineMs: 60_000,
    async run(context) {
      const { catalog } = context.services;
      const node = await recordOf(context, made);
      await catalog.database.write(async (sql) => {
        await catalog.ports.markUsed(sql, node.instanceId);
        await catalog.computeNodes.setStatus(sql, node.id, 'inactive');
        await topologyChanged(sql, node.clusterId);
      }, context.signal);
      await checkComputeNode(catalog, node.id, context.signal);
      return { comp_id: node.id };
    },
  };
}

/** The ports change their owners first, so that no other job gets them when the old node is removed. */
function drainStep({ clusterId: cluster, old, successor }: NewComputeNode): Step<Services> {
  return {
    kind: 'step',
    key: 'drain',
    title: `let the transactions of ${old.name} end, and stop it`,
    deadlineMs: restartDeadlineMs,
    async run(context) {
      const { services, signal } = context;
      const { database, ports } = services.catalog;
      await database.write(async (sql) => {
        await ports.handOver(sql, old.instanceId, successor.instanceId);
        for (const { instanceId: id, kind } of successor.proxies)
          await ports.handOver(sql, id, proxyOf({ name: kind }, successor.instanceId));
      }, signal);
      await drainAndStop(context, { ...old, clusterId: clusterId(cluster) }, async () => {
        await services.agents.of(old).stop(instanceId(old.instanceId), 'fast', { signal });
      });
      return null;
    },
  };
}

function moveStep(made: NewComputeNode): Step<Services> {
  const { port } = made.old;
  return {
    kind: 'step',
    key: 'move',
    title: `move the new compute node to ${colonAddress(made.old)}`,
    deadlineMs: restartDeadlineMs,
    async run(context) {
      const { services, signal } = context;
      const { database, computeNodes } = services.catalog;
      const node = await recordOf(context, made);
      await restartComputeNode(context, node.clusterId, restartedNodeOf(node), {
        reason: 'move',
        isDone: async () => (await viewOf(context, node)).port === port,
        async whileStopped() {
          await database.write((sql) => computeNodes.setPort(sql, node, port), signal);
          await services.agents.of(node).startAt(node.instanceId, port, { signal });
        },
      });
      return null;
    },
  };
}

function recordStep(made: NewComputeNode, parent: string): Step<Services> {
  return catalogStep({
    key: 'record',
    title: 'record the new compute node with its proxy and pooler',
    deadlineMs: 60_000,
    async write(_, sql, context) {
      const { id, clusterId: cluster } = await recordOf(context, made);
      const { application } = await readClusterAccounts(context.services, cluster, context.signal);
      const started = { settings: made.settings, parent, orders: [orderOf(made)], comps: [id], application };
      await recordProxies(context, sql, started);
    },
  });
}
