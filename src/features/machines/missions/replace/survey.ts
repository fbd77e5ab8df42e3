import { eachAtOnce } from '../../../../base/core/worker-pool.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress, type MachineType, type StorageNode } from '../../../../base/core/model.ts';
import { candidateMachines, type Candidates } from '../../../../control/missions/placing/candidates.ts';
import { metadataNow } from '../../../../control/queries/metadata-now.ts';
import { earlierSuccessors } from '../../catalog/successors.ts';
import { spareNodes } from '../../core/redundancy.ts';
import { clusterName, replicationOf, shardName, type Fleet } from '../../queries/fleet.ts';
import { machineServerOf } from '../steps.ts';
import { computeNeed, storageNeed, type Scope } from './needs.ts';
import type { ReplacedManager, ReplacedServer, ReplaceParas, ReplacePrepared } from './parameters.ts';
import { Room, type Need } from './room.ts';

const askedAtOnce = 16;
/** Fewer managers do not survive the loss of one. */
const enoughManagers = 3;

interface Leaving {
  readonly server: Omit<ReplacedServer, 'target' | 'hasSuccessor'>;
  /** The lowest is rebuilt first. */
  readonly rank: number;
  readonly peers: readonly string[];
  readonly need: () => Promise<Omit<Need, 'peers'>>;
}

type Wish = Pick<ReplaceParas, 'hostaddr' | 'to'>;

/** Decides where each server of the machine is rebuilt. Changes nothing. */
export async function surveyReplacement(
  scope: Scope,
  fleet: Fleet,
  wish: Wish,
): Promise<Omit<ReplacePrepared, 'former'>> {
  const { services, signal } = scope;
  const leaving = leavingServers(scope, fleet, wish.hostaddr).toSorted((one, other) => one.rank - other.rank);
  const needs = new Map<Leaving, Omit<Need, 'peers'> | string>();
  await eachAtOnce(leaving, askedAtOnce, async (one) => {
    needs.set(one, await one.need().catch((error: unknown) => reasonOf(error, signal)));
  });
  const room = await roomOf(scope, fleet, wish);
  const earlier = await services.catalog.database.read(earlierSuccessors, signal);
  const servers: ReplacedServer[] = [];
  const missing: string[] = [];
  for (const one of leaving) {
    const { server, peers } = one;
    const need = needs.get(one) ?? '';
    const made = earlier.get(server.instanceId);
    const siblings = servers.filter(({ group }) => group === server.group).map(({ target }) => target);
    try {
      if (typeof need === 'string') missing.push(`${server.name}: ${need}`);
      else if (made !== undefined && peers.includes(made))
        servers.push({ ...server, target: made, hasSuccessor: true });
      else {
        // Shards without replicas need not keep apart from each other.
        const others = server.kind === 'shard' ? [] : [...peers, ...siblings];
        servers.push({ ...server, target: room.take({ ...need, peers: others }), hasSuccessor: false });
      }
    } catch (error) {
      missing.push(`${server.name}: ${reasonOf(error, signal)}`);
    }
  }
  const manager = await surveyManager(scope, fleet, wish);
  if (typeof manager === 'string') return { servers, manager: null, missing: [manager, ...missing] };
  return { servers, manager, missing };
}

function reasonOf(error: unknown, signal: AbortSignal): string {
  signal.throwIfAborted();
  if (!(error instanceof KlusterError)) throw error;
  return errorText(error);
}

/**
 * A cluster without a compute node comes first, then the shards by the number of nodes that may still fail. Further compute nodes
 * come last, because their jobs may have to wait for others.
 */
function leavingServers(scope: Scope, { shards, trees }: Fleet, address: string): readonly Leaving[] {
  const isThere = ({ hostaddr }: { readonly hostaddr: string }): boolean => hostaddr === address;
  const stays = (server: Pick<StorageNode, 'hostaddr' | 'status'>): boolean =>
    !isThere(server) && server.status === 'active' && !scope.services.liveness.isSilent(server.hostaddr);
  const hostsOf = (servers: readonly Pick<StorageNode, 'hostaddr'>[]): readonly string[] =>
    servers.filter((server) => !isThere(server)).map(({ hostaddr }) => hostaddr);
  const storage = shards.flatMap((one) =>
    one.nodes.filter(isThere).map((node): Leaving => {
      const { cluster, shard } = one;
      const server = { ...machineServerOf(node), name: shardName(one), clusterId: cluster.id, id: shard.id };
      const facts = {
        rank: spareNodes(replicationOf(one), one.nodes, stays),
        need: () => storageNeed(scope, node),
      };
      if (cluster.haMode !== 'no_rep')
        return { ...facts, server: { ...server, kind: 'storage' }, peers: hostsOf(one.nodes) };
      const all = shards.filter((other) => other.cluster.id === cluster.id).flatMap(({ nodes }) => nodes);
      // While one shard is emptied, another one of its cluster could get the tables.
      const group = `shards of ${String(cluster.id)}`;
      return { ...facts, server: { ...server, kind: 'shard', group }, peers: hostsOf(all) };
    }),
  );
  const compute = trees.flatMap(({ cluster, comps }) =>
    comps.filter(isThere).map((comp): Leaving => {
      const name = `${comp.name} of ${clusterName(cluster)}`;
      return {
        server: { ...machineServerOf(comp), kind: 'compute', name, clusterId: cluster.id, id: comp.id },
        rank: comps.some(stays) ? Number.MAX_SAFE_INTEGER : Number.MIN_SAFE_INTEGER,
        peers: hostsOf(comps),
        need: () => computeNeed(scope, comp),
      };
    }),
  );
  return [...storage, ...compute];
}

async function roomOf(
  { services, signal }: Scope,
  { machines }: Fleet,
  { hostaddr: address, to }: Wish,
): Promise<Room> {
  const others = (to ?? machines.map(({ hostaddr }) => hostaddr)).filter((hostaddr) => hostaddr !== address);
  const find = (type: MachineType): Promise<Candidates> => candidateMachines(services, type, others, signal);
  const [storage, computer] = await Promise.all([find('storage'), find('computer')]);
  return new Room({ storage, computer }, new Map(machines.map(({ hostaddr, rackId }) => [hostaddr, rackId])));
}

/**
 * Only a person can make a new manager, because it gets all secrets of the installation. So this takes one that is a member
 * already, or waits to become one.
 * @returns a text if it cannot be replaced; null if the machine has none
 */
async function surveyManager(
  { services, signal }: Scope,
  { machines }: Fleet,
  { hostaddr: address }: Wish,
): Promise<ReplacedManager | string | null> {
  const { managers } = services;
  const members = await managers.members();
  const own = members.find(({ hostaddr }) => hostaddr === address);
  if (own === undefined) return null;
  const peer = colonAddress(own);
  const { nodes } = await metadataNow(services, signal);
  if (nodes.length === 1 && nodes[0]?.hostaddr === address)
    return `the manager ${peer} keeps the only metadata server: give it replicas first (kluster add-nodes --cluster-id -1 --nodes 2)`;
  if (members.length > enoughManagers || members.length === 2) return { peer, successor: null };
  const hosts = new Set(machines.map(({ hostaddr }) => hostaddr));
  for (const { hostaddr } of members) hosts.delete(hostaddr);
  const waiting = await Promise.all(
    [...hosts].map((hostaddr) => managers.candidate({ hostaddr, port: own.port })),
  );
  const successor = waiting.find((one) => one !== undefined);
  if (successor !== undefined) return { peer, successor: colonAddress(successor) };
  return `the manager ${peer}: ${String(members.length - 1)} would be left, so another machine must join with a manager (kluster machine invite --manager)`;
}
