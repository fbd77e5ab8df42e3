import { colonAddress } from '../../../base/core/model.ts';
import type { Diagnosis } from './diagnosis.ts';
import { addresses } from './shared-diagnoses.ts';
import type { NodeObservation } from '../observe/shard-observation.ts';
import {
  acknowledgingReplicas,
  isStarved,
  needed,
  type Acknowledging,
  type Answered,
} from '../observe/evidence.ts';

/** Lowers or raises the acknowledgements per commit if this is due; otherwise null. */
export function dueChange(shard: Acknowledging, primary: Answered): Diagnosis | null {
  if (shard.haMode !== 'rbr') return null;
  const { fullsyncLevel, acknowledgements: certain, degrade, starvedMs } = shard;
  const replicas = acknowledgingReplicas(shard, primary);
  const usable = Math.min(replicas.length, primary.answer.acknowledgers);
  const at = colonAddress(primary.node);
  // The level of the metadata falls when it loses a node. A degraded shard gets its number below.
  const from = primary.answer.acknowledgements;
  if (from > fullsyncLevel && certain >= fullsyncLevel) {
    return {
      state: isStarved(shard, primary) ? 'primary_starved' : 'primary_degraded',
      reason: `commits on ${at} wait for ${String(from)} acknowledgements instead of ${String(fullsyncLevel)}: changing this`,
      action: { kind: 'set_acknowledgements', node: primary.node, from, to: fullsyncLevel },
    };
  }
  if (isStarved(shard, primary)) {
    const to = Math.min(usable, needed(shard, primary) - 1);
    if (!degrade.enabled || starvedMs < degrade.afterSeconds * 1000) return null;
    return {
      state: 'primary_starved',
      reason:
        `for ${String(Math.round(starvedMs / 1000))} s ${said(replicas)}, and commits on ${at} need ${String(fullsyncLevel)}: ` +
        `they now wait for ${String(to)}, because conf_degrade_state is ON`,
      action: { kind: 'set_acknowledgements', node: primary.node, from: certain, to },
    };
  }
  const to = Math.min(fullsyncLevel, usable);
  if (to <= certain) return null;
  return {
    state: 'primary_degraded',
    reason: `${addresses(replicas)} acknowledge: commits on ${at} now wait for ${String(to)} replicas instead of ${String(certain)}`,
    action: { kind: 'set_acknowledgements', node: primary.node, from: certain, to },
  };
}

/** Reports too few acknowledgements, or a lowered number of them, when no action is possible now. */
export function pendingStarvation(shard: Acknowledging, primary: Answered): Diagnosis | null {
  if (shard.haMode !== 'rbr') return null;
  const at = colonAddress(primary.node);
  const { fullsyncLevel, acknowledgements: certain } = shard;
  if (isStarved(shard, primary)) {
    return {
      state: 'primary_starved',
      reason: `commits on ${at} wait: ${said(acknowledgingReplicas(shard, primary))}, ${String(needed(shard, primary))} needed; ${thenWhat(shard)}`,
      action: null,
    };
  }
  if (certain >= fullsyncLevel) return null;
  return {
    state: 'primary_degraded',
    reason: `until replicas are back, commits on ${at} wait for ${String(certain)} acknowledgements instead of ${String(fullsyncLevel)}`,
    action: null,
  };
}

function thenWhat({ degrade, starvedMs }: Acknowledging): string {
  if (!degrade.enabled) return 'they wait until replicas are back, because conf_degrade_state is OFF';
  const passed = String(Math.round(starvedMs / 1000));
  return `after ${String(degrade.afterSeconds)} s (${passed} s have passed) they will wait for fewer replicas`;
}

/**
 * Keeps a closed primary closed while too few replicas receive from it, because its commits could not end.
 * Copying from the primary would then wait for these commits, although a copy may be the only way to get
 * another replica.
 */
export function heldPrimary(
  shard: Acknowledging,
  primary: Answered,
  fault: Diagnosis | null,
): Diagnosis | null {
  if (!primary.answer.superReadOnly || !isStarved(shard, primary)) return null;
  const wanted = String(needed(shard, primary));
  const found = said(acknowledgingReplicas(shard, primary));
  const held = `the primary ${colonAddress(primary.node)} stays read-only, because its commits could not end: ${found}, ${wanted} needed`;
  if (fault === null) return { state: 'primary_held', reason: `${held}; ${thenWhat(shard)}`, action: null };
  if (fault.action === null)
    return { state: 'primary_held', reason: `${held}; ${thenWhat(shard)}; ${fault.reason}`, action: null };
  return { ...fault, state: 'primary_held', reason: `${held}; ${fault.reason}` };
}

function said(replicas: readonly NodeObservation[]): string {
  if (replicas.length === 0) return 'no replica acknowledges';
  return `only ${addresses(replicas)} ${replicas.length === 1 ? 'acknowledges' : 'acknowledge'}`;
}
