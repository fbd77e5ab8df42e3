import {
  expectRenaming,
  renamable,
  renameTables,
  type Renaming,
} from '../../../../base/engines/mysql/table-copies.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { unfollow, unfollowForRestart } from './follower.ts';
import { followingOf, type Move } from './move.ts';

/** In ms; long, because connecting takes time on a busy machine. */
export const patient = { connectTimeoutMs: 15_000 };

const toUse = ({ tables }: Move): readonly Renaming[] =>
  tables.map(({ database, table, copy }) => ({ from: copy, to: { database, table } }));

export const reversed = (renamings: readonly Renaming[]): readonly Renaming[] =>
  renamings.map(({ from, to }) => ({ from: to, to: from }));

/**
 * Gives the copies the names of the tables, shortly before applications are switched: otherwise applications would wait for
 * this too. No compute node uses the copies yet.
 * @returns the move with the new names. The replication of changes has ended, and must be started with them
 */
export async function nameCopies(context: Context, move: Move): Promise<Move> {
  const following = await followingOf(context, move);
  await unfollowForRestart(context, following);
  const { access, primary } = following.to;
  await access.mysql(
    primary,
    context.signal,
    async (session) => {
      await expectRenaming(session);
      await renameTables(session, toUse(move));
    },
    patient,
  );
  context.faultPoint('copies_named');
  const named = ({ database, table }: Move['tables'][number]) => ({ copy: { database, table } });
  return { ...move, tables: move.tables.map((one) => ({ ...one, ...named(one) })) };
}

/** Reverts `nameCopies`. Can be repeated. Must not be called when the switch is final. */
export async function unnameCopies(context: Context, move: Move): Promise<void> {
  const following = await followingOf(context, move);
  const { access, primary } = following.to;
  await access.mysql(
    primary,
    context.signal,
    async (session) => {
      await expectRenaming(session);
      const named = await renamable(session, reversed(toUse(move)));
      if (named.length === 0) return;
      await unfollow(context, following);
      await renameTables(session, named);
    },
    patient,
  );
}
