import { colonAddress } from '../../../base/core/model.ts';
import { hasRoom } from '../observe/disk-report.ts';
import { answered } from '../observe/evidence.ts';
import type { Diagnosis } from './diagnosis.ts';
import { whyIncomplete } from './incomplete-replicas.ts';
import type { ShardState } from './shard-states.ts';
import { addresses } from './shared-diagnoses.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';

/** Why a primary that still runs cannot commit. */
export interface Trouble {
  readonly state: ShardState;
  /** Start of the sentence that people read. */
  readonly what: string;
  /** Duration of the fault in ms. */
  readonly ms: number;
  /** Duration in ms before the primary is replaced. */
  readonly neededMs: number;
  /** True if the fault ends as soon as replicas reach the primary. */
  readonly endsWhenReached?: boolean;
}

/**
 * Decides whether a replica replaces a primary that still runs but cannot commit. The proof is the same as
 * for a failover: n-k+1 of n replicas must answer. It must also help: k replicas must remain that can
 * acknowledge.
 */
export function handOverOrWait(
  shard: ShardObservation,
  primary: NodeObservation,
  trouble: Trouble,
): Diagnosis {
  const { state, what } = trouble;
  const wait = hindrance(shard, primary, trouble);
  if (wait !== null) return { state, reason: `${what}; ${wait}`, action: null };
  const replicas = replicasOf(shard, primary);
  const candidates = replicas.filter(isAble);
  return {
    state,
    reason: `${what}: making ${colonAddress(primary.node)} read-only and promoting one of ${addresses(candidates)}`,
    action: {
      kind: 'hand_over',
      node: primary.node,
      replicas: replicas.map(({ node }) => node),
      quorum: quorumOf(shard),
      candidates: candidates.map(({ node }) => node),
      acknowledgers: shard.acknowledgements,
      unlessReached: trouble.endsWhenReached ?? false,
    },
  };
}

/** The replicas that answer. */
function replicasOf(shard: ShardObservation, primary: NodeObservation): readonly NodeObservation[] {
  return shard.nodes.filter(({ node, answer }) => node.id !== primary.node.id && answer !== null);
}

const countedReplicas = ({ nodes, stopped }: ShardObservation): number => nodes.length - 1 + stopped.length;
const quorumOf = (shard: ShardObservation): number => countedReplicas(shard) - shard.acknowledgements + 1;

/** Why the primary is not replaced, or not yet; null if it can be replaced. */
function hindrance(shard: ShardObservation, primary: NodeObservation, trouble: Trouble): string | null {
  const { acknowledgements: needed } = shard;
  const replicas = replicasOf(shard, primary);
  if (needed === 0) return 'the shard is degraded: only this node certainly has every transaction';
  const quorum = quorumOf(shard);
  if (replicas.length < quorum) {
    return (
      `${String(replicas.length)} of ${String(countedReplicas(shard))} replicas answer, and ` +
      `${String(quorum)} are needed to prove that a new primary has every acknowledged transaction`
    );
  }
  const incomplete = whyIncomplete(answered(replicas), quorum);
  if (incomplete !== null) return incomplete;
  const able = replicas.filter(isAble);
  if (able.length <= needed) {
    return (
      `${able.length === 0 ? 'no replica' : `only ${addresses(able)}`} could continue, ` +
      `and a new primary needs ${String(needed)} more to acknowledge its commits`
    );
  }
  return whyNotYet(shard, trouble);
}

/** Why a working primary is not replaced yet, although another node could take over; null if it is time. */
export function whyNotYet(
  { failoverPolicy, recentFailovers, noSwitchUntil }: ShardObservation,
  { ms, neededMs }: Pick<Trouble, 'ms' | 'neededMs'>,
): string | null {
  if (noSwitchUntil !== null)
    return `automatic failover is suspended until ${noSwitchUntil.toISOString()} (set_noswitch)`;
  const restless = recentFailovers >= failoverPolicy.fastPerHour;
  const patience = restless ? Math.max(neededMs, failoverPolicy.cautiousMs) : neededMs;
  if (ms >= patience) return null;
  const often = restless
    ? `, because it has failed over ${String(recentFailovers)} times within an hour`
    : '';
  return `this has lasted for ${String(Math.round(ms))} ms; another node takes over after ${String(patience)} ms${often}`;
}

/** Whether a replica can apply its transactions and become the primary or follow it. */
function isAble(replica: NodeObservation): boolean {
  return replica.answer?.channel?.applierRunning === true && hasRoom(replica);
}
