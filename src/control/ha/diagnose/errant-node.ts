import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import type { Answered } from '../observe/evidence.ts';
import { rebuild, type Diagnosis } from './diagnosis.ts';

const described = (node: StorageNode, primary: StorageNode, errant: GtidSet): string =>
  `${colonAddress(node)} has ${String(errant.size)} transactions that the primary ${colonAddress(primary)} lacks (${errant.toString()})`;

/**
 * For a node with transactions that the primary lacks. While it exists, no other node has all transactions: a failover
 * would fail, or would make these writes part of the shard's data.
 * @param wait true while the fault may still end by itself
 */
export function errantNode(
  found: Answered,
  primary: StorageNode,
  { errant, wait }: { readonly errant: GtidSet; readonly wait: boolean },
): Diagnosis {
  const has = described(found.node, primary, errant);
  return (
    unsavableNode(found, primary, errant) ?? {
      state: 'replica_errant',
      reason: wait
        ? `${has}; if this lasts, they are saved and the node is rebuilt`
        : `${has}: saving them and rebuilding the node`,
      action: wait ? null : rebuild(found.node, `errant ${errant.toString()}`),
    }
  );
}

/**
 * A rebuild refuses to lose errant transactions that it cannot save, so it would fail again and again.
 * @returns null if the node has all of `errant` in its binary logs
 */
export function unsavableNode(
  { node, answer }: Answered,
  primary: StorageNode,
  errant: GtidSet,
): Diagnosis | null {
  const unlogged = errant.intersect(GtidSet.parse(answer.purged));
  if (unlogged.isEmpty) return null;
  return {
    state: 'replica_errant',
    reason:
      `${described(node, primary, errant)}. ${String(unlogged.size)} of them are in no binary log, so a rebuild may lose them: ` +
      'copy the data that you need, and then run rebuild_node with discard_unsaved 1',
    action: null,
  };
}
