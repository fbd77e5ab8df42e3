import { eachAtOnce } from '../../../../base/core/worker-pool.ts';
import { errorText, KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { colonAddress, type MachineType, type StorageNode } from '../../../../base/core/model.ts';
import { candidateMachines, type Candidates } from '../../../../control/missions/placing/candidates.ts';
import { isAway } from '../../../../control/jobs/services.ts';
import { drainedAmong } from '../../../../control/missions/machine/catalog.ts';
import { managersNow } from '../../../../control/queries/managers-now.ts';
import { readPairs } from '../../../../control/queries/pairs.ts';
import { metadataNow } from '../../../../control/queries/metadata-now.ts';
import { earlierSuccessors } from '../../catalog/successors.ts';
import { spareNodes } from '../../core/redundancy.ts';
import { clusterName, replicationOf, serversOn, shardName, type Fleet } from '../../queries/fleet.ts';
import { clusterGroup, machineServerOf } from '../steps.ts';
import { computeNeed, storageNeed, type Scope, type SurveyScope } from './needs.ts';
import type { ReplacedManager, ReplacedServer, ReplaceParas, ReplacePrepared } from './parameters.ts';
import { Room, type Need } from './room.ts';

const askedAtOnce = 16;
/** Fewer managers do not survive the loss of one. */
const enoughManagers = 3;
const enoughNodes = 3;

type Peer = Pick<StorageNode, 'instanceId' | 'hostaddr' | 'status'>;

interface Leaving {
  readonly server: Omit<ReplacedServer, 'target' | 'hasSuccessor'>;
  /** The lowest is rebuilt first. */
  readonly rank: number;
  readonly peers: readonly Peer[];
  readonly need: () => Promise<Omit<Need, 'peers'>>;
}

type Wish = Pick<ReplaceParas, 'hostaddr' | 'to' | 'while_dead'>;

/** Decides where each server of the machine is rebuilt. Changes nothing. */
export async function surveyReplacement(
  scope: SurveyScope,
  fleet: Fleet,
  wish: Wish,
): Promise<Omit<ReplacePrepared, 'former'>> {
  const { services, signal } = scope;
  const leaving = leavingServers(scope, fleet, wish).toSorted((one, other) => one.rank - other.rank);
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
    const made = peers.find(({ instanceId }) => instanceId === earlier.get(server.instanceId));
    const siblings = servers
      .filter(({ group, kind }) => group === server.group && kind === server.kind)
      .map(({ target }) => target);
    try {
      if (typeof need === 'string') missing.push(`${server.name}: ${need}`);
      else if (made === undefined) {
        // Shards without replicas need not keep apart from each other.
        const others = server.kind === 'shard' ? [] : [...peers.map(({ hostaddr }) => hostaddr), ...siblings];
        servers.push({ ...server, target: room.take({ ...need, peers: others }), hasSuccessor: false });
      } else if (works(scope, made)) servers.push({ ...server, target: made.hostaddr, hasSuccessor: true });
      else
        missing.push(`${server.name}: its successor on ${made.hostaddr} does not work; start or delete it`);
    } catch (error) {
      missing.push(`${server.name}: ${reasonOf(error, signal)}${orDelete(scope, one)}`);
    }
  }
  missing.push(...(await keptChanges(scope, fleet, wish.hostaddr)));
  const manager = await surveyManager(scope, fleet, wish);
  if (typeof manager === 'string') return { servers, manager: null, missing: [manager, ...missing] };
  return { servers, manager, missing };
}

const works = ({ services }: Scope, server: Peer): boolean =>
  server.status === 'active' && !isAway(services.liveness, server);

/** The catalog cannot tell a successor that was made by hand from a node that is wanted besides. */
function orDelete(scope: Scope, { server, peers }: Leaving): string {
  const working = peers.filter((peer) => works(scope, peer)).length;
  if (server.kind !== 'storage' || working < enoughNodes) return '';
  const { clusterId: cluster, hostaddr, port } = server;
  return ` (if its ${String(working)} other nodes are enough: kluster delete-node --cluster-id ${String(cluster)} --hostaddr ${hostaddr} --port ${String(port)})`;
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
function leavingServers(scope: SurveyScope, { shards, trees }: Fleet, wish: Wish): readonly Leaving[] {
  const { hostaddr: address } = wish;
  const isThere = ({ hostaddr }: { readonly hostaddr: string }): boolean => hostaddr === address;
  const stays = (server: Peer): boolean => !isThere(server) && works(scope, server);
  const peersAmong = (servers: readonly Peer[]): readonly Peer[] =>
    servers.filter((server) => !isThere(server));
  const storage = shards.flatMap((one) =>
    one.nodes.filter(isThere).map((node): Leaving => {
      const { cluster, shard } = one;
      const server = { ...machineServerOf(node), name: shardName(one), clusterId: cluster.id, id: shard.id };
      const facts = {
        rank: spareNodes(replicationOf(one), one.nodes, stays),
        need: () => storageNeed(scope, node),
      };
      if (cluster.haMode !== 'no_rep')
        return { ...facts, server: { ...server, kind: 'storage' }, peers: peersAmong(one.nodes) };
      const all = shards.filter((other) => other.cluster.id === cluster.id).flatMap(({ nodes }) => nodes);
      // While a shard is emptied, another one of its cluster could get the tables, and the move needs its compute node.
      const group = clusterGroup(cluster.id);
      return { ...facts, server: { ...server, kind: 'shard', group }, peers: peersAmong(all) };
    }),
  );
  const compute = trees.flatMap(({ cluster, comps }) =>
    comps.filter(isThere).map((comp): Leaving => {
      const name = `${comp.name} of ${clusterName(cluster)}`;
      return {
        server: { ...machineServerOf(comp), kind: 'compute', name, clusterId: cluster.id, id: comp.id },
        rank: comps.some(stays) ? Number.MAX_SAFE_INTEGER : Number.MIN_SAFE_INTEGER,
        peers: peersAmong(comps),
        need: () => computeNeed(scope, comp, wish.while_dead !== true),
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

/** The follower of a standby keeps received changes on one of its machines, and gives them up when that is removed. */
async function keptChanges(
  { services, signal }: Scope,
  fleet: Fleet,
  address: string,
): Promise<readonly string[]> {
  const { catalog, liveness } = services;
  if (isAway(liveness, { hostaddr: address })) return [];
  const { storage } = serversOn(fleet, address);
  const pairs = await catalog.database.read((sql) => readPairs(catalog, sql), signal);
  return pairs
    .filter(({ role, reason }) => role === 'standby' && reason !== null)
    .filter(({ cluster_id: id }) => storage.some(({ clusterId }) => clusterId === id))
    .map(
      ({ cluster_id: id, reason }) =>
        `the standby cluster ${String(id)} may keep changes there that it cannot get again: ${reason ?? ''}`,
    );
}

/**
 * Only a person can make a new manager, because it gets all secrets of the installation. So this takes one that is a member
 * already, or waits to become one.
 * @returns a text if it cannot be replaced; null if the machine has none, or if healing finds it alive
 */
async function surveyManager(
  { services, signal }: Scope,
  { machines }: Fleet,
  { hostaddr: address, while_dead: isHealing }: Wish,
): Promise<ReplacedManager | string | null> {
  const { managers } = services;
  const members = await managers.members();
  const own = members.find(({ hostaddr }) => hostaddr === address);
  if (own === undefined) return null;
  const peer = colonAddress(own);
  const all = await managersNow(services);
  // It needs no agent.
  if (isHealing === true && all.some(({ hostaddr, status }) => hostaddr === address && status === 'online'))
    return null;
  const { nodes } = await metadataNow(services, signal);
  if (nodes.length === 1 && nodes[0]?.hostaddr === address)
    return `the manager ${peer} keeps the only metadata server: give it replicas first (kluster add-nodes --cluster-id -1 --nodes 2)`;
  const drained = drainedAmong(machines);
  const others = all.filter(({ hostaddr }) => hostaddr !== address);
  const ready = others.filter(({ hostaddr, status }) => status === 'online' && !drained.has(hostaddr)).length;
  if (others.length > 0 && ready <= others.length / 2)
    return `the manager ${peer}: only ${String(ready)} of the ${String(others.length)} others are in service, which is no majority`;
  if (members.length > enoughManagers || members.length === 2) return { peer, successor: null };
  const hosts = new Set(
    machines.filter(({ absence }) => absence === undefined).map(({ hostaddr }) => hostaddr),
  );
  for (const { hostaddr } of members) hosts.delete(hostaddr);
  const waiting = await Promise.all(
    [...hosts].map((hostaddr) => managers.candidate({ hostaddr, port: own.port })),
  );
  const successor = waiting.find((one) => one !== undefined);
  if (successor !== undefined) return { peer, successor: colonAddress(successor) };
  return `the manager ${peer}: ${String(members.length - 1)} would be left, so another machine must join with a manager (kluster machine invite --manager)`;
}
