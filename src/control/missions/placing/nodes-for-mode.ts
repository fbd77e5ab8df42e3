import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { HaMode } from '../../../base/core/model.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** Minimum number of nodes of a shard that can still commit after the loss of one node. */
export const comfortableNodes = 3;

/** Checks that `paras.nodes` fits the HA mode. */
export function nodesForMode(
  mode: HaMode,
  nodes: number,
  { code, fewest }: { readonly code: number; readonly fewest: number },
): Violation | undefined {
  const violation = (rule: string): Violation => parasViolation('nodes', nodes, rule, code);
  if (mode === 'no_rep') {
    return nodes === 1 ? undefined : violation('must be 1 when ha_mode is no_rep');
  }
  return nodes >= fewest
    ? undefined
    : violation(`must be at least ${String(fewest)} when ha_mode is ${mode}`);
}
