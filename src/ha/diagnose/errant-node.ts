import { GtidSet } from '../../core/gtid-set.ts';
import { colonAddress, type StorageNode } from '../../core/model.ts';
import type { Answered } from '../observe/evidence.ts';
import { rebuild, type Diagnosis } from './diagnosis.ts';

/**
 * For a node with transactions that the primary lacks. While it exists, no other node has all transactions: a failover
 * would fail, or would make these writes part of the shard's data.
 * @param wait true while the fault may still end by itself
 */
export function errantNode(
  { node, answer }: Answered,
  primary: StorageNode,
  { errant, wait }: { readonly errant: GtidSet; readonly wait: boolean },
): Diagnosis {
  const lacked = `transactions that the primary ${colonAddress(primary)} lacks (${errant.toString()})`;
  const has = `${colonAddress(node)} has ${String(errant.size)} ${lacked}`;
  const unlogged = errant.intersect(GtidSet.parse(answer.purged));
  // A rebuild would refuse to lose them. Only an operator may decide this.
  if (!unlogged.isEmpty) {
    return {
      state: 'replica_errant',
      reason:
        `${has}. ${String(unlogged.size)} of them are in no binary log, so they cannot be saved: ` +
        'copy the data that you need, and then run rebuild_node with discard_unsaved 1',
      action: null,
    };
  }
  return {
    state: 'replica_errant',
    reason: wait
      ? `${has}; if this lasts, they are saved and the node is rebuilt`
      : `${has}: saving them and rebuilding the node`,
    action: wait ? null : rebuild(node, `errant ${errant.toString()}`),
  };
}
