import { metadataVersion } from '../../catalog/database/metadata-version.ts';
import { throwIfAny, type Violation } from '../../../base/core/errors/kluster-error.ts';
import { metadataClusterId, metadataShardId } from '../../../base/core/ids.ts';
import { isLoopback } from '../../../base/core/url-host.ts';
import type { Machine } from '../../../base/core/model.ts';
import type { Admission } from '../../jobs/mission.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { placeMoreNodes } from '../placing/place-more-nodes.ts';
import { requireRoom } from '../placing/place-nodes.ts';
import { fleetSize } from '../../catalog/inspection.ts';
import { metadataDemand, metadataSizing } from './metadata-sizing.ts';
import type { AddNodesParas } from './parameters.ts';
import type { AddNodesPrepared } from './prepared.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';
import { textOf } from '../../catalog/database/sql.ts';

const mostNodes = 9;

interface Found {
  /** Machines of the existing metadata servers. */
  readonly hosts: readonly string[];
  /** Machine of the first server; undefined if no agent is registered there. */
  readonly home: Machine | undefined;
  readonly storage: readonly Machine[];
}

async function find({ catalog }: Services, signal?: AbortSignal): Promise<Found> {
  return catalog.database.read(async (sql) => {
    const nodes = await catalog.metadataNodes.list(sql);
    const machines = await catalog.machines.list(sql);
    return {
      hosts: nodes.map(({ hostaddr }) => hostaddr),
      home: machines.find(({ hostaddr }) => hostaddr === nodes[0]?.hostaddr),
      storage: machines.filter(({ machineType }) => machineType === 'storage'),
    };
  }, signal);
}

function violationsOf(
  { hosts, home, storage }: Found,
  { shard_id: shard, nodes, storage_iplists: addresses }: AddNodesParas,
): readonly Violation[] {
  const violations: Violation[] = [];
  const add = (field: string, value: unknown, rule: string, code: number): void => {
    violations.push(parasViolation(field, value, rule, code));
  };
  if (shard !== undefined && shard !== metadataShardId)
    add('shard_id', shard, 'must be -1 or absent: the metadata cluster has one shard', 70_161);
  if (hosts.length + nodes > mostNodes) {
    const rule = `must leave the metadata cluster, which has ${String(hosts.length)} nodes, with at most ${String(mostNodes)}`;
    add('nodes', nodes, rule, 70_156);
  }
  const [first = ''] = hosts;
  if (home === undefined) {
    const rule = `needs a registered machine at ${first}, whose agent takes the metadata server over (create_machine)`;
    add('cluster_id', metadataClusterId, rule, 70_154);
  }
  const wanted = addresses ?? storage.map(({ hostaddr }) => hostaddr);
  const remote = wanted.find((hostaddr) => !isLoopback(hostaddr));
  if (isLoopback(first) && remote !== undefined) {
    const rule = `cannot be reached from ${first}, where the metadata server is: replicas on other machines need one with an address of the network`;
    add('storage_iplists', remote, rule, 70_183);
  }
  return violations;
}

/** Checks the request before it becomes a job. `others`: violations by the machines that it names. */
export async function admitMetadataNodes(
  services: Services,
  paras: AddNodesParas,
  others: readonly Violation[],
): Promise<Admission> {
  const [first, ...rest] = [...violationsOf(await find(services), paras), ...others];
  if (first !== undefined) return { admitted: false, violations: [first, ...rest] };
  const { storage_iplists: addresses, nodes: nodesPerShard } = paras;
  await requireRoom(services, {
    storage: { addresses, shards: 1, nodesPerShard, demand: metadataSizing.storage },
  });
  return { admitted: true, locks: [`cluster:${String(metadataClusterId)}`] };
}

/** Like for a cluster's shard; the metadata cluster has exactly one. */
export async function prepareMetadataNodes(
  context: Context,
  paras: AddNodesParas,
): Promise<AddNodesPrepared> {
  const { services, signal, jobId } = context;
  const found = await find(services, signal);
  throwIfAny(violationsOf(found, paras));
  const name = 'metadata';
  const [architecture] = await services.catalog.database.read(
    (sql) => sql.rows('SELECT @@version_compile_machine AS machine', [], (row) => textOf(row, 'machine')),
    signal,
  );
  const { dataMb } = await services.catalog.database.read(fleetSize, signal);
  const [nodes = []] = await placeMoreNodes(context, {
    shards: [
      {
        name,
        hosts: found.hosts,
        demand: metadataDemand(Math.ceil(dataMb)),
        architecture,
        version: await services.catalog.database.read(metadataVersion, signal),
      },
    ],
    nodes: paras.nodes,
    addresses: paras.storage_iplists,
  });
  if (found.hosts.length + nodes.length === 2)
    await context.note(
      'with two servers, the other one continues alone when one fails; with three, any one may fail at any time',
    );
  const instancePrefix = `metadata-j${String(jobId)}`;
  return {
    clusterId: metadataClusterId,
    clusterName: name,
    haMode: 'rbr',
    settings: { dbcfg: true, cpu_limit_mode: 'quota' },
    everyShard: false,
    shardCount: 1,
    shards: [{ shardId: metadataShardId, name, groupName: '', instancePrefix, nodes: [...nodes] }],
    comps: [],
    promised: nodes.map(({ hostaddr }, index) => ({
      instanceId: `${instancePrefix}-n${String(index + 1)}`,
      hostaddr,
      machineType: 'storage' as const,
      memoryMb: metadataSizing.storage.memoryMb,
      isPrimary: false,
    })),
  };
}
