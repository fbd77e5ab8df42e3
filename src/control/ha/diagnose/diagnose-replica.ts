import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { stoppedAtInterruptedBranch } from '../../../base/engines/mysql/replication/interrupted-branch.ts';
import { diskTrouble } from '../observe/disk-report.ts';
import { rebuild, type Diagnosis } from './diagnosis.ts';
import { errantNode, unsavableNode } from './errant-node.ts';
import { oneRebuild } from './shared-diagnoses.ts';
import { type NodeObservation, type ShardObservation } from '../observe/shard-observation.ts';
import { errantOf, isBroken, isStarved, ownTransactions, type Answered } from '../observe/evidence.ts';

/** In ms; the fault may end by itself, or somebody may be repairing it. */
const rebuildAfterMs = 60_000;

type Replica = Answered & Pick<NodeObservation, 'brokenMs'>;

/**
 * Chooses one fault to repair. Faults that can be repaired at once come first, then faults that need a job.
 * So a fault without an action does not hide the others.
 */
export function replicaFault(shard: ShardObservation, primary: Answered): Diagnosis | null {
  const faults = shard.nodes.flatMap((observed) => {
    const { node, answer, brokenMs } = observed;
    // A node that cannot write cannot start replication or follow another source.
    if (answer === null || node.id === primary.node.id || diskTrouble(observed) !== null) return [];
    const replica = { node, answer, brokenMs };
    const fault = channelFault(replica, primary);
    if (fault?.action?.kind !== 'rebuild') return fault ?? [];
    return unsavableNode(replica, primary.node, errantOf(replica, primary)) ?? fault;
  });
  faults.push(...shard.unfinished.map(unfinishedNode));
  const atOnce = faults.find(({ action }) => action !== null && action.kind !== 'rebuild');
  const job = oneRebuild(faults, isStarved(shard, primary));
  if (atOnce === undefined) return job ?? faults[0] ?? null;
  return job?.action.urgent === true ? { ...atOnce, rebuild: job.action } : atOnce;
}

/** Whether only a rebuild lets the replica execute further transactions of the primary. */
export function isStuck(replica: Answered, primary: Answered): boolean {
  const { channel } = replica.answer;
  const applies = channel?.applierRunning === true && (channel.receiverRunning || channel.connecting);
  if (applies && sameAddress(channel.source, primary.node)) return false;
  const state = channelFault({ ...replica, brokenMs: 0 }, primary)?.state;
  return state === 'replica_errant' || state === 'replica_broken' || state === 'replica_behind';
}

function channelFault(replica: Replica, primary: Answered): Diagnosis | null {
  const { node, answer, brokenMs } = replica;
  const at = colonAddress(node);
  const { channel } = answer;
  if (channel === null) return astray(replica, primary);
  const follows = sameAddress(channel.source, primary.node);
  if (isInterrupted(replica)) return follows ? interrupted(replica, primary) : astray(replica, primary);
  const receives = channel.receiverRunning || channel.connecting;
  if (follows && receives && channel.applierRunning) {
    const own = ownTransactions(replica, primary);
    return own.isEmpty
      ? null
      : errantNode(replica, primary.node, { errant: own, wait: brokenMs < rebuildAfterMs });
  }
  // Also checked if it has another source: its relay logs may be deleted only after they are applied.
  if (isBroken(answer)) {
    const stopped = `replication on ${at} stopped: ${channel.applierError ?? ''}`;
    const wait = brokenMs < rebuildAfterMs;
    return {
      state: 'replica_broken',
      reason: wait ? `${stopped}; the node is rebuilt if this lasts` : `${stopped}: rebuilding the node`,
      action: wait ? null : rebuild(node, 'broken'),
    };
  }
  if (!follows) return astray(replica, primary);
  return (
    behind(replica, primary) ?? {
      state: 'replica_stopped',
      reason: `replication on ${at} does not run, as after a restart: starting it`,
      action: { kind: 'start_replica', node },
    }
  );
}

/** Whether it has stopped at an interrupted XA branch, or the repair of this is not complete yet. */
function isInterrupted({ answer, brokenMs }: Replica): boolean {
  if (brokenMs >= rebuildAfterMs) return false;
  return isBroken(answer)
    ? stoppedAtInterruptedBranch(answer.channel)
    : answer.channel?.autoPosition === false;
}

function interrupted(replica: Answered, primary: Answered): Diagnosis {
  return (
    behind(replica, primary) ?? {
      state: 'replica_stopped',
      reason:
        `${colonAddress(replica.node)} has lost its connection within a transaction over several shards, which stops ` +
        'its replication: applying what it has received, and starting it again',
      action: { kind: 'follow', node: replica.node, primary: primary.node },
    }
  );
}

/** The primary no longer has the binary logs that the replica needs, so following would always fail. */
function behind({ node, answer }: Answered, primary: Answered): Diagnosis | null {
  const missing = GtidSet.parse(primary.answer.purged).subtract(GtidSet.parse(answer.gtids));
  if (missing.isEmpty) return null;
  return {
    state: 'replica_behind',
    reason:
      `${colonAddress(node)} lacks ${String(missing.size)} transactions that are no longer in the logs of the primary ` +
      `${colonAddress(primary.node)} (${missing.toString()}): rebuilding the node`,
    action: rebuild(node, 'behind'),
  };
}

/** For a node that a failed job has left without data. */
export function unfinishedNode(node: StorageNode): Diagnosis {
  return {
    state: 'replica_unfinished',
    reason: `the job that created ${colonAddress(node)} has failed: rebuilding the node`,
    action: rebuild(node, 'unfinished'),
  };
}

/**
 * A node without a source or with a wrong one: the former primary, or a replica that missed a failover. After
 * a restart, an old primary commits transactions that no replica had acknowledged (MySQL bug 99370). So its
 * transactions are compared before it may follow.
 */
function astray(replica: Answered, primary: Answered): Diagnosis {
  const at = colonAddress(replica.node);
  const errant = errantOf(replica, primary);
  if (!errant.isEmpty) return errantNode(replica, primary.node, { errant, wait: false });
  const lacking = behind(replica, primary);
  if (lacking !== null) return lacking;
  const { channel } = replica.answer;
  const source = channel === null ? 'no server' : colonAddress(channel.source);
  return {
    state: 'replica_astray',
    reason: `${at} follows ${source} instead of the primary ${colonAddress(primary.node)}: changing this`,
    action: { kind: 'follow', node: replica.node, primary: primary.node },
  };
}
