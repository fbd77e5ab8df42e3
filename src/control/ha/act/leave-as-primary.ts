import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, isClosed, sameAddress, type StorageNode } from '../../../base/core/model.ts';
import { sleep } from '../../../base/core/timing.ts';
import {
  groupMembers,
  leaveGroup,
  setElectionWeight,
} from '../../../base/engines/mysql/replication/group.ts';
import { isSuperReadOnly, makePrimary } from '../../../base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { closeOldPrimary } from './close-old-primary.ts';
import { PhaseClock } from './phase-clock.ts';
import { makeRoomForWrites } from './free-applier.ts';
import { Rerouting } from './rerouting.ts';
import { sessionOf } from './shard-context.ts';
import type { Switchover, SwitchoverResult } from './switch-over.ts';

const limits = { statementTimeoutMs: 60_000 };
const electionMs = 30_000;
const pollMs = 5;
const rerouteMs = 2000;

/**
 * Replaces the primary of an mgr shard by a newer member. A group appoints only members of its oldest version (MySQL
 * manual, "Combining Different Member Versions in a Group"), so the primary leaves it, and the others elect a new one.
 * The former primary is then recorded as stopped: it cannot join again before it is updated.
 *
 * If this fails or the manager dies, the health loop opens the old primary again, or records the elected one.
 */
export async function leaveAsPrimary(switchover: Switchover, signal: AbortSignal): Promise<SwitchoverResult> {
  const { context, old, target, at, told } = switchover;
  const { access, ledger } = context;
  const leave = async (opened: readonly PromiseSettledResult<SqlSession>[]): Promise<SwitchoverResult> => {
    const [closing, control, successor] = [sessionOf(opened[0]), sessionOf(opened[1]), sessionOf(opened[2])];
    const rerouting = new Rerouting(context, signal);
    const weight = await setElectionWeight(successor, 100);
    try {
      await rerouting.ready();
      await makeRoomForWrites(successor, told);
      const clock = new PhaseClock();
      await closeOldPrimary({ closing, control, serviceUsers: access.serviceUsers, clock }, signal);
      at('closed');
      clock.mark('closed');
      // The statement returns seconds after the election.
      const left = Promise.allSettled([leaveGroup(closing)]);
      const { node, uuid } = await elected(switchover, successor, signal);
      clock.mark('elected');
      await ledger.setPrimary(node, { uuid }, signal);
      at('recorded');
      const opening = access.mysql(node, signal, (session) =>
        isClosed(context.cluster) ? makePrimary(session, context.cluster) : untilOpen(session, signal),
      );
      const [{ failed }] = await Promise.all([rerouting.reroute(opening, rerouteMs), opening]);
      clock.mark('re-routed');
      await ledger.setStatus(old, 'manual_stop', signal);
      await left;
      return { pauseMs: clock.msUntil(['re-routed']), phases: clock.text(), unfinished: failed };
    } finally {
      rerouting.close();
      // A restart resets it too.
      await Promise.allSettled([setElectionWeight(successor, weight)]);
    }
  };
  return access.mysqlEach([old, old, target], signal, leave, limits);
}

async function elected(
  { context, old }: Switchover,
  member: SqlSession,
  signal: AbortSignal,
): Promise<{ readonly node: StorageNode; readonly uuid: string }> {
  for (
    const deadline = performance.now() + electionMs;
    performance.now() < deadline;
    await sleep(pollMs, signal)
  ) {
    const primary = (await groupMembers(member)).find((one) => one.primary && !sameAddress(one, old));
    const node = context.nodes.find((one) => primary !== undefined && sameAddress(one, primary));
    if (primary !== undefined && node !== undefined) return { node, uuid: primary.serverUuid };
  }
  throw new KlusterError(
    'switchover_refused',
    `the group has elected no primary after ${colonAddress(old)}`,
    {
      code: 70_035,
    },
  );
}

/** The group opens its new primary when this one has applied all commits of the old one. */
async function untilOpen(session: SqlSession, signal: AbortSignal): Promise<void> {
  const deadline = performance.now() + electionMs;
  while (performance.now() < deadline && (await isSuperReadOnly(session))) await sleep(pollMs, signal);
}
