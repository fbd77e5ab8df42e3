import { GtidSet } from '../../../base/core/gtid-set.ts';
import { colonAddress, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { unfinishedNode } from './diagnose-replica.ts';
import type { Diagnosis } from './diagnosis.ts';
import { otherDisk } from './disk-faults.ts';
import { errantNode } from './errant-node.ts';
import { groupPrimaryDisk } from './group-disk.ts';
import {
  addresses,
  busyPrimary,
  healthy,
  oneRebuild,
  staleRoute,
  unreachableNode,
  wrongOpening,
} from './shared-diagnoses.ts';
import { type NodeAnswer, type ShardObservation } from '../observe/shard-observation.ts';
import { answered, writtenOutsideGroup, type Answered } from '../observe/evidence.ts';

/** For mgr: the group elects its primary itself. The manager records the result and brings members back. */
export function diagnoseGroup(shard: ShardObservation): Diagnosis {
  const present = answered(shard.nodes);
  const online = present.filter(({ answer }) => answer.groupState === 'ONLINE');
  if (online.length === 0) return groupWithoutMembers(shard, present);
  const recorded = online.find(({ node }) => node.memberState === 'source');
  return (
    forkedGroup(shard, present) ??
    movedPrimary(online) ??
    groupPrimaryDisk(shard) ??
    closedPrimary(online) ??
    secondWriter(online) ??
    (recorded === undefined ? null : wrongOpening(shard, recorded)) ??
    (recorded === undefined ? null : staleRoute(shard, recorded.node)) ??
    memberFault(shard, present, online) ??
    healthy
  );
}

function groupWithoutMembers(shard: ShardObservation, present: readonly Answered[]): Diagnosis {
  const silent = shard.nodes.filter(({ answer }) => answer === null);
  if (silent.length > 0) {
    return {
      state: 'group_unknown',
      reason: `no member of the group is online, but ${addresses(silent)} did not answer and may be online`,
      action: null,
    };
  }
  if (shard.stopped.length > 0) {
    return {
      state: 'group_unknown',
      reason:
        `no member of the group is online, and an operator has stopped ${addresses(shard.stopped.map((node) => ({ node })))}: ` +
        'start it, because it may have transactions that the others lack',
      action: null,
    };
  }
  const joining = present.filter(({ answer }) => answer.groupState === 'RECOVERING');
  if (joining.length > 0) {
    return { state: 'member_down', reason: `${addresses(joining)} is joining the group`, action: null };
  }
  const best = mostAdvanced(present);
  if (best === null) {
    return {
      state: 'group_unknown',
      reason: `no member has all transactions (${addresses(present)}): an operator must choose one`,
      action: null,
    };
  }
  return {
    state: 'group_down',
    reason: `no member of the group is online: bootstrapping the group on ${colonAddress(best)}, which has every transaction`,
    action: { kind: 'bootstrap_group', node: best },
  };
}

/** The node whose transactions include those of all others; if several have them, the recorded primary. */
function mostAdvanced(present: readonly Answered[]): StorageNode | null {
  const sets = present.map(({ node, answer }) => ({ node, gtids: GtidSet.parse(answer.gtids) }));
  const candidates = sets.filter(({ gtids }) => sets.every((other) => gtids.contains(other.gtids)));
  const recorded = candidates.find(({ node }) => node.memberState === 'source');
  return (recorded ?? candidates[0])?.node ?? null;
}

/** A member without the majority still calls itself primary for some seconds. */
function seesMajority({ group }: NodeAnswer): boolean {
  return group.filter((member) => member.state === 'ONLINE').length * 2 > group.length;
}

function leads({ node, answer }: Answered): boolean {
  return seesMajority(answer) && answer.group.some((member) => member.primary && sameAddress(member, node));
}

/**
 * Finds a group that has split from the shard's group. This happens when a member joins while its group loses
 * the majority (seen with 9.7, when the last remaining member gave up). The new group accepts writes, but
 * lacks transactions that the old group has acknowledged. Transactions that were not written by the group are
 * ignored.
 *
 * The group of most nodes is the shard's group. So is the group of the recorded primary: it joins another
 * group only after its successor is recorded. A node outside may have transactions of such a split group.
 */
function forkedGroup({ nodes, stopped }: ShardObservation, present: readonly Answered[]): Diagnosis | null {
  const isSmall = ({ answer }: Answered): boolean => answer.group.length * 2 <= nodes.length + stopped.length;
  const leaders = present.filter((one) => one.answer.groupState === 'ONLINE' && leads(one));
  const isDoubtful = (one: Answered): boolean => one.node.memberState !== 'source' && isSmall(one);
  const trusted = leaders.filter((one) => !isDoubtful(one));
  for (const primary of leaders.filter(isDoubtful)) {
    const sign = signOfFork(primary, present, trusted);
    if (sign === null) continue;
    return {
      state: 'group_forked',
      reason: `${colonAddress(primary.node)} leads a group of its own, ${sign}: it leaves this group`,
      action: { kind: 'leave_group', node: primary.node },
    };
  }
  return null;
}

const lists = ({ answer }: Answered, { node }: Answered): boolean =>
  answer.group.some((member) => sameAddress(member, node));

/** In words; null if the group of `primary` may be the shard's group. Until somebody writes, both groups have the same transactions. */
function signOfFork(
  primary: Answered,
  present: readonly Answered[],
  trusted: readonly Answered[],
): string | null {
  const has = GtidSet.parse(primary.answer.gtids);
  const outside = present.filter((other) => !lists(primary, other));
  const ahead = outside.filter(
    ({ answer }) => !GtidSet.parse(answer.gtids).ofSourcesIn(has).subtract(has).isEmpty,
  );
  if (ahead.length > 0) return `and lacks transactions of ${addresses(ahead)}`;
  const rivals = outside.filter((other) => trusted.includes(other) && !lists(other, primary));
  return rivals.length === 0 ? null : `beside the group of ${addresses(rivals)}`;
}

function movedPrimary(online: readonly Answered[]): Diagnosis | null {
  const primary = online.find(leads);
  if (primary === undefined || primary.node.memberState === 'source') return null;
  return {
    state: 'primary_moved',
    reason: `the group has elected ${colonAddress(primary.node)} as its primary: recording it`,
    action: { kind: 'record_primary', node: primary.node },
  };
}

/**
 * A group makes its primary writable only at the election. If somebody closes the primary later, the manager
 * has to open it.
 */
function closedPrimary(online: readonly Answered[]): Diagnosis | null {
  const primary = online.find((one) => one.node.memberState === 'source' && leads(one));
  if (primary?.answer.superReadOnly !== true) return null;
  return {
    state: 'primary_closed',
    reason: `the primary ${colonAddress(primary.node)} leads its group but is read-only: allowing writes`,
    action: { kind: 'open', node: primary.node },
  };
}

/** A group makes its other members read-only when they join, and does not check them again. */
function secondWriter(online: readonly Answered[]): Diagnosis | null {
  const writer = online.find(
    (one) => !one.answer.superReadOnly && seesMajority(one.answer) && isLedByAnother(one),
  );
  if (writer === undefined) return null;
  return {
    state: 'second_writer',
    reason: `${colonAddress(writer.node)} accepts writes, but is not the primary of its group: making it read-only`,
    action: { kind: 'close', node: writer.node },
  };
}

const isLedByAnother = ({ node, answer }: Answered): boolean =>
  answer.group.some((member) => member.primary && !sameAddress(member, node));

/** The group is about to elect another primary, so the next check must come soon. */
function lostPrimary({ nodes }: ShardObservation, online: readonly Answered[]): Diagnosis | null {
  const recorded = nodes.find(({ node }) => node.memberState === 'source');
  if (recorded === undefined || recorded.answer?.groupState === 'ONLINE') return null;
  if (recorded.busy) return busyPrimary(recorded);
  const { node, answer, failure } = recorded;
  const what =
    answer === null ? `does not answer (${failure ?? 'no reason known'})` : `is ${answer.groupState}`;
  return {
    state: 'primary_unreachable',
    reason: `the primary ${colonAddress(node)} ${what}, and ${addresses(online)} have not elected another one yet`,
    action: null,
  };
}

/** Faults with an action come first, so that a node that has to wait does not hide the others. */
function memberFault(
  shard: ShardObservation,
  present: readonly Answered[],
  online: readonly Answered[],
): Diagnosis | null {
  const outside = present
    .filter(({ answer }) => answer.groupState === 'OFFLINE' || answer.groupState === 'ERROR')
    .map((down) => outsideGroup(down, online));
  return (
    outside.find(({ action }) => action?.kind === 'join_group') ??
    oneRebuild(outside, false) ??
    lostPrimary(shard, online) ??
    outside.find(({ state }) => state === 'member_down') ??
    otherDisk(shard) ??
    unreachableNode(shard) ??
    shard.unfinished.map(unfinishedNode)[0] ??
    // This node waits for an operator, which may take days.
    outside[0] ??
    null
  );
}

function outsideGroup(down: Answered, online: readonly Answered[]): Diagnosis {
  const is = `${colonAddress(down.node)} is ${down.answer.groupState}`;
  const waiting = (reason: string): Diagnosis => ({ state: 'member_down', reason, action: null });
  // A member that was killed can be back before the group has expelled its old instance (5 s). Joining would hang until
  // then, and delay the record of the new primary.
  if (online.some((member) => lists(member, down)))
    return waiting(`${is}, but its group has not expelled it yet`);
  const errant = writtenOutsideGroup(down, online);
  if (errant.isEmpty) {
    return {
      state: 'member_down',
      reason: `${is} in its group: it joins again`,
      action: { kind: 'join_group', node: down.node },
    };
  }
  // The group would refuse it.
  const primary = online.find(leads);
  return primary === undefined
    ? waiting(
        `${is} and has transactions that the group lacks: its rebuild waits until the group has a primary`,
      )
    : errantNode(down, primary.node, { errant, wait: false });
}
