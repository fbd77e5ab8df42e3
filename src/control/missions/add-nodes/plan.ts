import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import {
  clusterId,
  instanceId,
  metadataClusterId,
  metadataShardId,
  shardId,
} from '../../../base/core/ids.ts';
import { until } from '../../../base/core/timing.ts';
import { leaveGroup, ownGroupState } from '../../../base/engines/mysql/replication/group.ts';
import { readShardContext } from '../../ha/act/shard-context.ts';
import { parallel, pointOfNoReturn, serial, type Group, type Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { placeOf, type ShardOrder } from '../clusters/orders.ts';
import { startStorageNode } from '../clusters/start-storage-node.ts';
import { updateComputeNodes } from '../clusters/update-compute-nodes.ts';
import { chooseDonor } from '../nodes/clone-source.ts';
import { drain } from '../nodes/drain.ts';
import { fillStep, followStep, serveStep, setNodeStatus, type JoiningNode } from '../nodes/life-cycle.ts';
import { readShard } from '../nodes/shard-now.ts';
import { nodeSizing } from '../placing/sizing.ts';
import { metadataSizing } from './metadata-sizing.ts';
import { stepPaths, type AddNodesPrepared, type Growing, type GrowingShard } from './prepared.ts';
import { recordNodes } from './record-nodes.ts';
import { takeOverMetadata } from './take-over-metadata.ts';
import { catalogStep } from '../catalog-step.ts';
import { besideSwitchovers } from '../shared-locks.ts';

/** Maximum lag in seconds of a replica that is copied; if all lag more, the primary is copied. */
const replicaDelay = 15;

/**
 * 1. Start each new node, copy the data to it and let it follow. It does not acknowledge yet.
 * 2. Record all new nodes in one transaction.
 * 3. Let them acknowledge commits, or join their group, and make them active.
 *
 * An error before the last step removes all new nodes.
 */
export function addNodesPlan(prepared: AddNodesPrepared, limitMbPerSecond = 0): Group<Services> {
  const growing = prepared.shards.map((shard) => ({
    shard,
    order: shardOrder(prepared, shard),
    limitMbPerSecond,
  }));
  return serial('add_nodes', `add nodes to ${prepared.clusterName}`, [
    ...(isMetadata(prepared) ? [takeOverMetadata()] : []),
    parallel(
      'install',
      'install the nodes',
      growing.map((one) => besideSwitchovers(installNodes(prepared, one))),
    ),
    recordNodes(prepared, growing),
    parallel(
      'serve',
      'put the nodes into service',
      growing.map((one) =>
        serial(
          one.shard.name,
          `put the new nodes of ${one.shard.name} into service`,
          eachNode(one, (index) => serve(one, index)),
        ),
      ),
    ),
    pointOfNoReturn,
    complete(prepared, growing),
    updateComputeNodes(prepared.comps),
    ...(isMetadata(prepared) ? [awaitAcknowledgements()] : []),
  ]);
}

const isMetadata = ({ clusterId: id }: AddNodesPrepared): boolean => id === metadataClusterId;

function shardOrder(prepared: AddNodesPrepared, shard: GrowingShard): ShardOrder {
  const { settings } = prepared;
  return {
    clusterName: prepared.clusterName,
    haMode: prepared.haMode,
    fullsyncLevel: settings.fullsync_level ?? 0,
    sizing: isMetadata(prepared) ? metadataSizing : nodeSizing({ ...settings, comps: prepared.comps.length }),
    name: shard.name,
    groupName: shard.groupName,
    nodes: shard.nodes,
    parent: stepPaths.install,
    clusterOf: () => clusterId(prepared.clusterId),
    instanceOf: (_, node) => instanceId(`${shard.instancePrefix}-n${String(node)}`),
  };
}

/** One step for each new node; nodes are numbered from 1. */
function eachNode({ shard }: Growing, step: (index: number) => Step<Services>): readonly Step<Services>[] {
  return shard.nodes.map((_, index) => step(index + 1));
}

function installNodes({ haMode }: AddNodesPrepared, one: Growing): Group<Services> {
  const { name } = one.shard;
  return serial(name, `install nodes of ${name}`, [
    parallel(
      'nodes',
      `start the nodes of ${name}`,
      one.shard.nodes.map((place, index) => startStorageNode(one.order, place, index + 1)),
    ),
    parallel(
      'copies',
      `copy the data of ${name}`,
      eachNode(one, (index) => copy(one, index)),
    ),
    ...(haMode === 'mgr'
      ? []
      : [
          parallel(
            'follow',
            `catch up with ${name}`,
            eachNode(one, (index) => follow(one, index)),
          ),
        ]),
  ]);
}

function joining(one: Growing, index: number): JoiningNode {
  return {
    async find(context) {
      const now = await readShard(context.services, shardId(one.shard.shardId), context.signal);
      return { now, target: placeOf(context, one.order, index) };
    },
    async chooseFilling({ signal }, now) {
      const wish = { except: [], allowPrimary: true, maximumDelay: replicaDelay };
      return { source: await chooseDonor(now, wish, signal), limitMbPerSecond: one.limitMbPerSecond };
    },
  };
}

function copy(one: Growing, index: number): Step<Services> {
  const node = String(index);
  return fillStep(
    { key: `copy_${node}`, title: `copy the data of ${one.shard.name} to its new node ${node}` },
    joining(one, index),
  );
}

function follow(one: Growing, index: number): Step<Services> {
  const node = String(index);
  return followStep(
    { key: `follow_${node}`, title: `let new node ${node} of ${one.shard.name} catch up` },
    joining(one, index),
  );
}

function serve(one: Growing, index: number): Step<Services> {
  const node = String(index);
  const joiner = joining(one, index);
  return {
    ...serveStep(
      { key: `node_${node}`, title: `put new node ${node} of ${one.shard.name} into service` },
      joiner,
    ),
    async undo(context) {
      const { signal } = context;
      const { now, target } = await joiner.find(context);
      const row = now.nodes.find(({ instanceId: id }) => id === target.instanceId);
      if (row === undefined) return;
      // Other nodes must have everything that this node has acknowledged before it leaves the shard.
      if (row.status === 'active') await drain(now, row, signal);
      else if (now.cluster.haMode === 'mgr') {
        await now.access.mysql(target, signal, async (session) => {
          if ((await ownGroupState(session)) !== 'OFFLINE') await leaveGroup(session);
        });
      }
      await setNodeStatus(context, now, target, 'deleted');
    },
  };
}

function complete(prepared: AddNodesPrepared, growing: readonly Growing[]): Step<Services> {
  return catalogStep({
    key: 'complete',
    title: 'record the ports and the number of nodes',
    deadlineMs: 60_000,
    async write({ ports, clusters, storageNodes }, sql) {
      const cluster = clusterId(prepared.clusterId);
      for (const one of growing) {
        for (const index of one.shard.nodes.keys()) {
          await ports.markUsed(sql, one.order.instanceOf(cluster, index + 1));
        }
      }
      if (isMetadata(prepared)) return;
      const nodes = await storageNodes.list(sql, { clusterId: cluster });
      // Consoles show one number for the whole cluster: the largest number of nodes in a shard.
      const counts = nodes.map((node) => nodes.filter((other) => other.shardId === node.shardId).length);
      const most = Math.max(...counts);
      await clusters.changeMemo(sql, cluster, { nodes: String(most) });
    },
  });
}

const patienceMs = 30_000;

/**
 * The health checks let commits of the metadata cluster wait for its new replicas. Until then no replica can replace the
 * primary, so the job does not end before.
 */
function awaitAcknowledgements(): Step<Services> {
  return {
    kind: 'step',
    key: 'acknowledge',
    title: 'wait until commits need the new replicas',
    deadlineMs: 2 * patienceMs,
    async run(context) {
      const { services, signal } = context;
      try {
        await until(signal, patienceMs, 'the replicas to acknowledge', async () => {
          const { shard } = await readShardContext(services.catalog, metadataShardId, signal);
          return shard.acknowledgements >= shard.fullsyncLevel ? true : 'the primary cannot be replaced yet';
        });
      } catch (error) {
        if (!(error instanceof KlusterError) || error.kind !== 'step_deadline') throw error;
        await context.note(`${error.message}; the health checks continue`);
      }
      return null;
    },
  };
}
