import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { electPrimary, groupMembers } from '../../../base/engines/mysql/replication/group.ts';
import { serverUuid } from '../../../base/engines/mysql/replication/gtid.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { sessionOf } from './shard-context.ts';
import { PhaseClock } from './phase-clock.ts';
import { makeRoomForWrites } from './free-applier.ts';
import { Rerouting } from './rerouting.ts';
import type { Switchover, SwitchoverResult } from './switch-over.ts';

/** In seconds; clients with longer transactions are disconnected. */
const electionSeconds = 1;
const limits = { statementTimeoutMs: 20_000 };
const rerouteMs = 2000;

/**
 * Makes another member the primary of an mgr shard's group, records it, and updates the routes of the compute
 * nodes. The group decides about its primary. If the manager dies in between, the health loop finds the new
 * primary and records it.
 */
export async function switchGroup(
  { context, old, target, at, told }: Switchover,
  signal: AbortSignal,
): Promise<SwitchoverResult> {
  const { access, ledger } = context;
  const elect = async ([former, successor]: readonly PromiseSettledResult<SqlSession>[]) => {
    const rerouting = new Rerouting(context, signal);
    try {
      await rerouting.ready();
      const clock = new PhaseClock();
      const uuid = await serverUuid(sessionOf(successor));
      await makeRoomForWrites(sessionOf(successor), told);
      clock.start();
      await electPrimary(sessionOf(former), uuid, electionSeconds);
      clock.mark('elected');
      await requireElected(sessionOf(successor), target, uuid);
      await ledger.setPrimary(target, { uuid }, signal);
      at('recorded');
      clock.mark('recorded');
      const { failed } = await rerouting.reroute(Promise.resolve(), rerouteMs);
      clock.mark('re-routed');
      return { pauseMs: clock.msUntil(['re-routed']), phases: clock.text(), unfinished: failed };
    } finally {
      rerouting.close();
    }
  };
  return access.mysqlEach([old, target], signal, elect, limits);
}

async function requireElected(session: SqlSession, target: StorageNode, uuid: string): Promise<void> {
  const primary = (await groupMembers(session)).find((member) => member.primary);
  if (primary?.serverUuid === uuid) return;
  throw new KlusterError(
    'switchover_refused',
    `the group has not elected ${colonAddress(target)} but ${primary === undefined ? 'no primary' : colonAddress(primary)}`,
    { code: 70_035 },
  );
}
