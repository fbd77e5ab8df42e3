import type { ShardRecord } from '../../catalog/shard-records.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import type { SourceContacts } from './contact.ts';
import { observeNode } from './observe-node.ts';
import { observeRoutes } from './routes.ts';
import type { AgentReport, FailoverPolicy, NodeObservation, ShardObservation } from './shard-observation.ts';
import { diskTrouble, freshReportMs } from './disk-report.ts';
import type { Silences, Since } from './silences.ts';
import { answered, isIsolated, isSpoilt, isStarved } from './evidence.ts';

/**
 * A shard with the nodes that the health loop is responsible for. Other nodes belong to jobs that create,
 * rebuild or delete them.
 */
export interface WatchedShard extends ShardRecord {
  /** Active nodes. */
  readonly serving: readonly StorageNode[];
  /**
   * Nodes that an operator has stopped, or that are rebuilt although other nodes may lack their data. Their
   * earlier acknowledgements count in the proof of a failover.
   */
  readonly stopped: readonly StorageNode[];
  /** Nodes whose job ended before it had finished them. */
  readonly unfinished: readonly StorageNode[];
}

export interface ShardWitnesses {
  readonly failoverPolicy: FailoverPolicy;
  report(node: StorageNode): AgentReport | null;
}

/** Facts about a shard that need several checks. */
export interface ShardMemory {
  readonly witnesses: ShardWitnesses;
  /** Since when each node has not answered. */
  readonly silences: Silences;
  /**
   * Since when the replication of each node has been stopped by an error, or the node has had transactions of
   * its own.
   */
  readonly breaks: Silences;
  readonly contacts: SourceContacts;
  readonly starvation: Since;
  readonly isolation: Since;
  /** Since when the disk of the primary has accepted no writes. */
  readonly primaryDisk: Since;
}

/** In ms; time for a machine that is probably lost to accept a connection. */
const suspectedMs = 150;

/**
 * Asks all nodes and compute nodes in parallel; the longest timeout limits the duration of a check. Compute nodes are
 * not waited for if the primary is silent: they may have been lost with it, and their routes do not matter then.
 */
export async function observeShard(
  record: WatchedShard,
  { witnesses, silences, breaks, contacts, starvation, isolation, primaryDisk }: ShardMemory,
  signal: AbortSignal,
): Promise<ShardObservation> {
  const { shard, cluster, serving, comps, access } = record;
  const lookedAt = performance.now();
  const routing = observeRoutes({ shard, comps, access }, signal);
  // Not waited for in each case.
  routing.catch(() => undefined);
  const unheardSince = (node: StorageNode): number | undefined => {
    const silentMs = witnesses.report(node)?.silentMs ?? 0;
    return silentMs > freshReportMs ? performance.now() - silentMs : undefined;
  };
  const answers = await Promise.all(
    serving.map(async (node) => {
      const reachTimeoutMs = silences.isSuspected(node, unheardSince(node)) ? suspectedMs : undefined;
      return contacts.note(await observeNode(access, node, { ...cluster, reachTimeoutMs }, signal));
    }),
  );
  const asked = answered(answers).find(({ node }) => node.memberState === 'source');
  const observed = answers.map((observation): NodeObservation => ({
    ...observation,
    ...silences.note(observation.node, observation.answer !== null, lookedAt, unheardSince(observation.node)),
    brokenMs: breaks.note(observation.node, !isSpoilt(observation, asked), lookedAt).silentMs,
    agent: witnesses.report(observation.node),
  }));
  const routes = cluster.haMode !== 'mgr' && asked === undefined ? [] : await routing;
  const observation: ShardObservation = {
    name: shard.name,
    haMode: cluster.haMode,
    closure: cluster.closure,
    fullsyncLevel: shard.fullsyncLevel,
    acknowledgements: shard.acknowledgements,
    degrade: shard.degrade,
    starvedMs: 0,
    isolatedMs: 0,
    diskMs: 0,
    noSwitchUntil: record.noSwitchUntil,
    nodes: observed,
    stopped: record.stopped,
    unfinished: record.unfinished,
    recentFailovers: record.recentFailovers,
    failoverPolicy: witnesses.failoverPolicy,
    routes,
  };
  const primary = answered(observed).find(({ node }) => node.memberState === 'source');
  const starved = primary !== undefined && isStarved(observation, primary);
  const source = observed.find(({ node }) => node.memberState === 'source');
  const isolated = primary !== undefined && isIsolated(observation, primary);
  return {
    ...observation,
    starvedMs: starvation.note(starved, lookedAt),
    isolatedMs: isolation.note(isolated, lookedAt),
    diskMs: primaryDisk.note(source !== undefined && diskTrouble(source) !== null, lookedAt),
  };
}
