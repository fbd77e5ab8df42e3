import { colonAddress, isClosed, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';
import type { Diagnosis, RebuildAction } from './diagnosis.ts';

export const healthy: Diagnosis = { state: 'healthy', reason: 'every node works', action: null };

export function addresses(nodes: readonly { readonly node: StorageNode }[]): string {
  return nodes.map(({ node }) => colonAddress(node)).join(', ');
}

export function staleRoute(shard: ShardObservation, primary: StorageNode): Diagnosis | null {
  const stale = shard.routes.find(({ route }) => route === null || !sameAddress(route, primary));
  if (stale === undefined) return null;
  const route = stale.route === null ? 'nowhere' : `to ${colonAddress(stale.route)}`;
  return {
    state: 'route_stale',
    reason: `${stale.comp.name} at ${colonAddress(stale.comp)} sends statements ${route} instead of ${colonAddress(primary)}: sending it the new topology`,
    action: { kind: 'reroute', comp: stale.comp, primary },
  };
}

/** Compares who may write to the primary with the closure of its cluster. Other clusters keep what an operator has set. */
export function wrongOpening(
  shard: ShardObservation,
  { node, answer }: Pick<NodeObservation, 'node' | 'answer'>,
): Diagnosis | null {
  if (shard.closure === undefined || answer === null || answer.superReadOnly) return null;
  if (answer.readOnly === isClosed(shard)) return null;
  const at = colonAddress(node);
  return answer.readOnly
    ? {
        state: 'primary_closed',
        reason: `the primary ${at} refuses applications, but its cluster is no longer a standby: allowing writes`,
        action: { kind: 'open', node },
      }
    : {
        state: 'primary_open',
        reason: `the primary ${at} accepts writes of applications, but ${shard.closure.reason}: refusing them`,
        action: { kind: 'close_for_clients', node },
      };
}

export function busyPrimary({ node, failure }: NodeObservation): Diagnosis {
  return {
    state: 'primary_busy',
    reason: `the primary ${colonAddress(node)} works, but all its connections are in use (${failure ?? ''})`,
    action: null,
  };
}

export function unreachableNode(shard: ShardObservation): Diagnosis | null {
  const silent = shard.nodes.filter(({ answer }) => answer === null);
  if (silent.length === 0) return null;
  return {
    state: 'node_unreachable',
    reason: `no answer from ${addresses(silent)}; agents restart a server that has ended, but not one that hangs`,
    action: null,
  };
}

/** One rebuild at a time. The node is chosen among the candidates when the job is submitted. */
export function oneRebuild(
  faults: readonly Diagnosis[],
  urgent: boolean,
): (Diagnosis & { readonly action: RebuildAction }) | null {
  const all = faults.flatMap(({ action, ...fault }) =>
    action?.kind === 'rebuild' ? [{ ...fault, action }] : [],
  );
  const [first, ...rest] = all;
  if (first === undefined) return null;
  const others = rest.map(({ action: { node, cause } }) => ({ node, cause }));
  return { ...first, action: { ...first.action, others, urgent } };
}
