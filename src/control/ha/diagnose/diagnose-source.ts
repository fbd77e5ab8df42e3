import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { diskTrouble } from '../observe/disk-report.ts';
import { acknowledgingReplicas, answered, demanded, isStarved, type Answered } from '../observe/evidence.ts';
import type { NodeObservation, ShardObservation } from '../observe/shard-observation.ts';
import { dueChange, heldPrimary, pendingStarvation } from './degrade.ts';
import { replicaFault } from './diagnose-replica.ts';
import type { Diagnosis } from './diagnosis.ts';
import { otherDisk, primaryDisk } from './disk-faults.ts';
import { incompleteReplicas } from './incomplete-replicas.ts';
import { cutOffReplica, isolatedPrimary } from './isolated-primary.ts';
import { addresses, healthy, staleRoute, unreachableNode, wrongOpening } from './shared-diagnoses.ts';
import { silentPrimary } from './silent-primary.ts';

/** For no_rep and rbr: the catalog names the primary. */
export function diagnoseSource(shard: ShardObservation): Diagnosis {
  const primary = shard.nodes.find(({ node }) => node.memberState === 'source');
  if (primary === undefined) return withoutPrimary(shard);
  return (
    secondWriter(shard, primary.node, (node) => !cannotBeClosed(node)) ??
    primaryFault(shard, primary) ??
    staleRoute(shard, primary.node) ??
    dueHandOver(shard, primary) ??
    secondWriter(shard, primary.node, cannotBeClosed) ??
    ofAnswered(primary, (answering) => dueChange(shard, answering)) ??
    ofAnswered(primary, (answering) => unacknowledgedCommits(shard, answering)) ??
    ofAnswered(primary, (answering) => heldPrimary(shard, answering, replicaFault(shard, answering))) ??
    ofAnswered(primary, (answering) => replicaFault(shard, answering)) ??
    primaryDisk(shard, primary) ??
    isolatedPrimary(shard, primary) ??
    ofAnswered(primary, (answering) => pendingStarvation(shard, answering)) ??
    ofAnswered(primary, (answering) => cutOffReplica(shard, answering)) ??
    otherDisk(shard) ??
    unreachableNode(shard) ??
    incompleteReplicas(shard) ??
    healthy
  );
}

function withoutPrimary(shard: ShardObservation): Diagnosis {
  const stopped = shard.stopped.find(({ memberState }) => memberState === 'source');
  if (stopped !== undefined) {
    return {
      state: 'primary_stopped',
      reason: `the primary ${colonAddress(stopped)} was stopped by an operator: start it again`,
      action: null,
    };
  }
  return {
    state: 'primary_unreachable',
    reason: `${shard.name} has no recorded primary`,
    action: null,
  };
}

/** If a working primary has to be replaced, this comes before any other repair of the shard. */
function dueHandOver(shard: ShardObservation, primary: NodeObservation): Diagnosis | null {
  const diagnoses = [primaryDisk(shard, primary), isolatedPrimary(shard, primary)];
  return diagnoses.find((diagnosis) => diagnosis !== null && diagnosis.action !== null) ?? null;
}

/**
 * Closing would hang on a frozen disk. The fence protects the shard instead, so the failover need not wait.
 */
const cannotBeClosed = (node: NodeObservation): boolean => diskTrouble(node) === 'frozen';

function secondWriter(
  shard: ShardObservation,
  primary: StorageNode,
  isMeant: (node: NodeObservation) => boolean,
): Diagnosis | null {
  const writer = answered(shard.nodes.filter(isMeant)).find(
    ({ node, answer }) => node.id !== primary.id && !answer.superReadOnly,
  );
  if (writer === undefined) return null;
  return {
    state: 'second_writer',
    reason: `${colonAddress(writer.node)} accepts writes, but the primary is ${colonAddress(primary)}: making it read-only`,
    action: { kind: 'close', node: writer.node },
  };
}

function primaryFault(shard: ShardObservation, primary: NodeObservation): Diagnosis | null {
  const wanted = shard.haMode === 'rbr' ? demanded(shard) : 0;
  const at = colonAddress(primary.node);
  if (primary.answer === null) return dueHandOver(shard, primary) ?? silentPrimary(shard, primary);
  const closed = (reason: string): Diagnosis => {
    return { state: 'primary_closed', reason, action: { kind: 'open', node: primary.node } };
  };
  const { superReadOnly, acknowledgements, channel } = primary.answer;
  if (superReadOnly && !isStarved(shard, { node: primary.node, answer: primary.answer })) {
    return closed(`the primary ${at} is read-only, as after a restart: allowing writes`);
  }
  // Also needed on a closed primary, because it still accepts the commit of prepared transactions.
  if (acknowledgements < wanted) {
    return closed(
      `commits on ${at} wait for ${String(acknowledgements)} acknowledgements instead of ${String(wanted)}: changing this`,
    );
  }
  if (channel === null) return wrongOpening(shard, primary);
  return closed(`the primary ${at} still has a replication channel to another server: removing it`);
}

function ofAnswered(
  { node, answer }: NodeObservation,
  judge: (primary: Answered) => Diagnosis | null,
): Diagnosis | null {
  return answer === null ? null : judge({ node, answer });
}

/**
 * For rbr: finds commits that wait for an acknowledgement that never comes. A replica does not acknowledge a
 * transaction it already has, if its connection broke in between or started before semi-sync was on. The
 * acknowledgement of a later transaction also counts for the earlier one, but without other commits there is
 * no later one.
 */
function unacknowledgedCommits(shard: ShardObservation, primary: Answered): Diagnosis | null {
  const { superReadOnly, commitsWaiting, acknowledgements, gtids } = primary.answer;
  if (shard.haMode !== 'rbr' || superReadOnly || commitsWaiting === 0) return null;
  const { agent } = shard.nodes.find(({ node }) => node.id === primary.node.id) ?? { agent: null };
  // Short waits are normal. The agent reports when no commit has ended for seconds.
  if (agent?.instance?.standing?.stalled !== true || isStarved(shard, primary)) return null;
  const executed = GtidSet.parse(gtids);
  const holders = acknowledgingReplicas(shard, primary).filter(
    ({ answer }) => answer !== null && !executed.contains(GtidSet.parse(answer.gtids)),
  );
  if (acknowledgements === 0 || holders.length < acknowledgements) return null;
  const verb = holders.length === 1 ? 'has' : 'have';
  return {
    state: 'primary_unheard',
    reason:
      `commits on ${colonAddress(primary.node)} wait: ${addresses(holders)} ${verb} received them, but lost the connection before ` +
      'the acknowledgement. Committing an empty transaction, whose acknowledgement covers them',
    action: { kind: 'commit_nothing', node: primary.node },
  };
}
