import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import type { StorageNode } from '../../../base/core/model.ts';
import {
  readChannel,
  removeChannel,
  startApplier,
  stopChannel,
} from '../../../base/engines/mysql/replication/channel.ts';
import { executedGtids, receivedGtids } from '../../../base/engines/mysql/replication/gtid.ts';
import { applyReceived } from '../../../base/engines/mysql/replication/interrupted-branch.ts';
import { makePrimary, type Openness } from '../../../base/engines/mysql/replication/read-only.ts';
import { readSemiSync, requireAcknowledgements } from '../../../base/engines/mysql/replication/semi-sync.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { RepairContext } from './repair-context.ts';
import { demanded } from '../observe/evidence.ts';

const applyWaitSeconds = 30;

interface ToBeOpened {
  readonly node: StorageNode;
  /** Number of replicas that are starting to follow it. */
  readonly promised: number;
  /** Called when it accepts writes. */
  readonly onOpen?: () => void;
}

/**
 * Makes the recorded primary accept writes, with the required acknowledgements per commit. If too few
 * replicas receive from it or are starting to follow it, the primary is prepared but stays closed.
 * @returns whether it accepts writes
 */
export async function openPrimary(
  context: RepairContext,
  { node, promised, onOpen }: ToBeOpened,
  signal: AbortSignal,
): Promise<boolean> {
  await context.ledger.requireLeadership(signal);
  const acknowledgements = context.cluster.haMode === 'rbr' ? demanded(context.shard) : 0;
  return context.access.mysql(node, signal, async (session) => {
    if (promised < acknowledgements) {
      await becomeReady(session, acknowledgements);
      if ((await readSemiSync(session)).clients < acknowledgements) return false;
    }
    await becomePrimary(session, acknowledgements, { cluster: context.cluster, ...(onOpen && { onOpen }) });
    return true;
  });
}

/** Prepares a primary completely, but does not make it writable. */
async function becomeReady(session: SqlSession, acknowledgements: number): Promise<void> {
  if (acknowledgements > 0) await requireAcknowledgements(session, acknowledgements);
  if ((await readChannel(session)) === null) return;
  await leaveSource(session);
  await removeChannel(session);
}

/** What the caller has already done, and a callback. */
export interface Opening {
  readonly cluster: Openness;
  /** The result of `leaveSource`; absent if it has not been called yet. */
  readonly followed?: boolean | undefined;
  /** Called when the node accepts writes. */
  readonly onOpen?: () => void;
}

/** Like `openPrimary`, in an open session. The caller has just checked that this manager still leads. */
export async function becomePrimary(
  session: SqlSession,
  acknowledgements: number,
  { cluster, followed, onOpen }: Opening,
): Promise<void> {
  const hasChannel = followed ?? (await leaveSource(session));
  if (acknowledgements > 0) await requireAcknowledgements(session, acknowledgements);
  await makePrimary(session, cluster);
  onOpen?.();
  // Done last because it takes longest, and writes need not wait for it.
  if (hasChannel) await removeChannel(session);
}

/**
 * Stops the replication from the former source of a promoted node, after everything received has been
 * applied.
 * @returns whether the node still has a channel to remove
 */
export async function leaveSource(session: SqlSession): Promise<boolean> {
  const channel = await readChannel(session);
  if (channel === null) return false;
  const received = await receivedGtids(session);
  // The applier is stopped after a restart or an interrupted repair. Starting it without need would delay the writes.
  if (!channel.applierRunning && !(await hasExecuted(session, received))) await startApplier(session);
  if (!(await applyReceived(session, received, applyWaitSeconds))) {
    throw new KlusterError('engine_sql', `received transactions are not applied yet: ${received}`);
  }
  await stopChannel(session);
  return true;
}

const hasExecuted = async (session: SqlSession, gtids: string): Promise<boolean> =>
  GtidSet.parse(await executedGtids(session)).contains(GtidSet.parse(gtids));
