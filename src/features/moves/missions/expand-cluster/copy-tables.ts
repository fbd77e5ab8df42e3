import type { ExpandPrepared } from '../../../../control/catalog/moves/move-plan.ts';
import { copyRowsInstead, setMoveStage, wayOfMove } from '../../catalog/table-moves.ts';
import { KlusterError } from '../../../../base/core/errors/kluster-error.ts';
import { isInUse } from '../../../../base/core/model.ts';
import { exists } from '../../../../base/engines/mysql/table-copies.ts';
import type { Step } from '../../../../control/jobs/plan.ts';
import type { Services } from '../../../../control/jobs/services.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { moveRetry } from './follower.ts';
import { copyFiles, endCopyOfFiles, requireReceivers } from './copy-files.ts';
import { copyRows, endCopyOfRows } from './copy-rows.ts';
import { dropCopies, makeCopies } from './define-copies.ts';
import { moveOf, shardsOf, type Move, sharingBeforeImage } from './move.ts';
import { isPhysical, type Copied } from './prepared.ts';
import { endPause, unlessPaused } from './unless-paused.ts';
import { stalledMs } from '../../../../base/core/progress.ts';
import { besideOthers, repairsAndBackups, untilAlone } from '../../../../control/missions/shared-locks.ts';

/** An agent may have been restarted meanwhile. */
const attemptsWithFiles = 3;
const reason = 'rows are copied, because the machines of the new shard cannot get files from the old one';

/** Copies files, or rows where files cannot be used. */
export function copyTables(prepared: ExpandPrepared): Step<Services> {
  const what = isPhysical(prepared) ? 'files' : 'rows';
  return {
    kind: 'step',
    key: 'copy',
    title: `copy the ${what} of the tables`,
    weight: 10,
    deadlineMs: stalledMs,
    retry: moveRetry,
    async run(context) {
      const move = moveOf(context, prepared);
      const copied = isPhysical(prepared) ? await filesOrRows(context, move) : await rows(context, move);
      const { database } = context.services.catalog;
      await database.write((sql) => setMoveStage(sql, move.job, 'transmitted'), context.signal);
      return { ...copied };
    },
    async undo(context) {
      await endCopy(context, moveOf(context, prepared));
      await endPause(context, 'the move has ended');
    },
  };
}

const pausable = <T>(
  context: Context,
  move: Move,
  copy: (context: Context, move: Move) => Promise<T>,
): Promise<T> =>
  unlessPaused(
    context,
    (own) => copy(own, move),
    () => endCopy(context, move),
  );

const rows = (context: Context, move: Move): Promise<Copied> =>
  besideOthers(context, repairsAndBackups, () => pausable(context, move, copyRows));

function files(context: Context, move: Move): Promise<Copied> {
  return besideOthers(context, sharingBeforeImage(move.prepared), async () => {
    const { receivers, ...copied } = await pausable(context, move, copyFiles);
    // Nothing may copy the new shard, or change its nodes, from the following check until the end of the import.
    await untilAlone(context);
    await requireReceivers(context, move, receivers);
    return copied;
  });
}

async function endCopy(context: Context, move: Move): Promise<void> {
  if (isPhysical(move.prepared)) await endCopyOfFiles(context, move);
  await endCopyOfRows(context, move);
}

async function filesOrRows(context: Context, move: Move): Promise<Copied> {
  const { database } = context.services.catalog;
  if ((await database.read((sql) => wayOfMove(sql, move.job), context.signal)) === 'physical') {
    try {
      return await files(context, move);
    } catch (error) {
      if (context.attempt < attemptsWithFiles || !(await areApart(context, move, error))) throw error;
    }
    // Stored, because another attempt with files would put them over tables with rows.
    await database.write((sql) => copyRowsInstead(sql, move.job), context.signal);
    await context.note(reason);
  }
  await untilAlone(context);
  await makeRoomForRows(context, move);
  return { ...(await rows(context, move)), reason };
}

/** Replaces the copies that wait for files by empty tables. An earlier attempt may have done it, and copied rows. */
async function makeRoomForRows(context: Context, move: Move): Promise<void> {
  const { target } = await shardsOf(context, move);
  // Only a copy of rows makes this table before the import.
  const hasBegun = await target.access.mysql(target.primary, context.signal, (session) =>
    exists(session, move.forward.position),
  );
  if (hasBegun) return;
  // Some machines may still be copying.
  await endCopyOfFiles(context, move);
  await dropCopies(context, move);
  await makeCopies(context, move, 'logical');
}

/** Whether agents could not reach each other, although they answer the manager. */
async function areApart({ services, signal }: Context, move: Move, error: unknown): Promise<boolean> {
  if (!(error instanceof KlusterError) || error.kind !== 'agent_unreachable') return false;
  const { source, target } = await shardsOf({ services, signal }, move);
  const nodes = [...source.nodes, ...target.nodes].filter(isInUse);
  const answers = await Promise.allSettled(nodes.map((node) => services.agents.of(node).about({ signal })));
  return answers.every(({ status }) => status === 'fulfilled');
}
