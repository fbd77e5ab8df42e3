import { colonAddress } from '../../../base/core/model.ts';
import { diskTrouble, diskText, type DiskTrouble } from '../observe/disk-report.ts';
import type { Diagnosis } from './diagnosis.ts';
import type { ShardState } from './shard-states.ts';
import { handOverOrWait, type Trouble } from './hand-over-decision.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';

interface Rule {
  readonly state: ShardState;
  /** Added to the time until the agent reports the fault: two seconds, or seven for a write that hangs. */
  readonly patienceMs: number;
}

/**
 * A full disk may be caused by a temporary file, so it gets some time. A disk that has hung for seconds gets
 * none.
 */
const rules: Readonly<Record<DiskTrouble, Rule>> = {
  full: { state: 'primary_full', patienceMs: 3000 },
  frozen: { state: 'primary_frozen', patienceMs: 0 },
  failing: { state: 'primary_frozen', patienceMs: 0 },
};

/**
 * Replaces a primary that cannot write, or reports why this is not possible. Null if it can write. It does
 * not matter whether the primary answers.
 */
export function primaryDisk(shard: ShardObservation, primary: NodeObservation): Diagnosis | null {
  const trouble = primaryDiskTrouble(shard, primary);
  return trouble === null ? null : handOverOrWait(shard, primary, trouble);
}

/** Disk fault of a writable primary, as its agent reports it; null if there is none. */
export function primaryDiskTrouble(shard: ShardObservation, primary: NodeObservation): Trouble | null {
  const trouble = diskTrouble(primary);
  if (trouble === null || primary.answer?.superReadOnly === true) return null;
  const { state, patienceMs } = rules[trouble];
  return {
    state,
    what: `the primary ${colonAddress(primary.node)} ${diskText(primary)}, so writes wait`,
    ms: shard.diskMs,
    neededMs: patienceMs,
  };
}

/** Reports a replica that cannot write. It does not acknowledge, and repairs of its server have to wait. */
export function otherDisk({ nodes }: ShardObservation): Diagnosis | null {
  const found = nodes.find((node) => diskTrouble(node) !== null);
  if (found === undefined) return null;
  const then =
    found.answer === null
      ? 'its agent starts it when the disk accepts writes'
      : 'it is used again when the disk accepts writes';
  return {
    state: diskTrouble(found) === 'full' ? 'node_full' : 'node_frozen',
    reason: `${colonAddress(found.node)} ${diskText(found)}: ${then}`,
    action: null,
  };
}
