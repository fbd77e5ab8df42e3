import { colonAddress } from '../../../base/core/model.ts';
import type { Diagnosis } from './diagnosis.ts';
import { handOverOrWait } from './hand-over-decision.ts';
import { addresses } from './shared-diagnoses.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';
import { cutOffReplicas, isIsolated, type Answered, type Isolating } from '../observe/evidence.ts';

/**
 * In ms; for this time too few replicas must have been in contact with a primary that the manager can reach.
 * The time until a missing heartbeat counts as lost contact is added.
 */
export const isolationPatienceMs = 3000;

/**
 * In ms. A replica that can reach the primary again reconnects within two seconds. If it has not done so
 * after this time, the primary refuses it, and waiting for the network does not help.
 */
const reconnectMs = 15_000;

/** Replaces an isolated primary, or reports why this is not possible. Null if the primary is not isolated. */
export function isolatedPrimary(shard: ShardObservation, observed: NodeObservation): Diagnosis | null {
  const { node, answer } = observed;
  if (answer === null) return null;
  const primary = { node, answer };
  if (!isIsolated(shard, primary)) return null;
  const cutOff = cutOffReplicas(shard, primary);
  const errors = cutOff.flatMap(({ answer }) => answer.channel?.error ?? []);
  const said = errors[0] === undefined ? '' : ` (${errors[0]})`;
  const verb = cutOff.length === 1 ? 'has' : 'have';
  return handOverOrWait(shard, observed, {
    state: 'primary_isolated',
    what:
      `the primary ${colonAddress(primary.node)} answers, but ${addresses(cutOff)} ${verb} lost contact with it${said}, ` +
      `so commits do not get their ${String(shard.acknowledgements)} acknowledgements`,
    ms: shard.isolatedMs,
    neededMs: isolationPatienceMs,
    endsWhenReached: shard.isolatedMs < reconnectMs,
  });
}

/** Reports a replica without contact to its source, while enough others acknowledge. */
export function cutOffReplica(shard: Isolating, primary: Answered): Diagnosis | null {
  const [replica] = cutOffReplicas(shard, primary);
  if (replica === undefined) return null;
  const { channel } = replica.answer;
  const said = channel?.error === undefined || channel.error === null ? '' : ` (${channel.error})`;
  return {
    state: 'replica_cut_off',
    reason: `${colonAddress(replica.node)} has lost contact with the primary ${colonAddress(primary.node)}${said}: it tries again every second`,
    action: null,
  };
}
