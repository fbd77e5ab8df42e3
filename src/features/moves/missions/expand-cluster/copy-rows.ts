import { randomUUID } from 'node:crypto';
import Type from 'typebox';
import Value from 'typebox/value';
import { runOperation } from '../../../../base/client/agent-operation.ts';
import { underscoreAddress } from '../../../../base/core/model.ts';
import { beginCopy } from '../../engines/mysql/copy-token.ts';
import { executedGtids } from '../../../../base/engines/mysql/replication/gtid.ts';
import type { Context } from '../../../../control/missions/clusters/orders.ts';
import { chooseSource } from '../../../../control/missions/nodes/clone-source.ts';
import { requireGtids } from './define-copies.ts';
import { serverPair, unfollow, unfollowForRestart } from './follower.ts';
import { followingOf, type Move } from './move.ts';
import type { Copied } from './prepared.ts';
import { bytesOf, isSmall } from './way.ts';

const followSeconds = 60;
const maximumDelay = 60;
const Written = Type.Object({ gtids: Type.String(), bytes: Type.Integer(), rows: Type.Integer() });

const operationOf = ({ job }: Move): string => `copy-rows-${String(job)}`;

/**
 * An agent of the old shard copies the rows to the new primary. Replicas get them from their primary. A repeated copy only
 * compares the rows that are there already.
 */
export async function copyRows(context: Context, move: Move): Promise<Copied> {
  const { services, signal } = context;
  const { from: source, to: target, tables } = await followingOf(context, move);
  const written = await source.access.mysql(source.primary, signal, executedGtids);
  const from = await chooseSource(source, { except: [], allowPrimary: true, maximumDelay }, signal);
  await source.access.mysql(from, signal, (session) => requireGtids(session, from, written, followSeconds));
  // An earlier attempt may have used another node.
  await unfollowForRestart(context, { from: source, operation: operationOf(move) }, from);
  const { database, table } = move.forward.position;
  const own = { position: { database, table }, token: randomUUID() };
  // Ends copies of agents that do not answer now, but may continue later.
  await target.access.mysql(target.primary, signal, (session) => beginCopy(session, own));
  const total = bytesOf(move.tables);
  const copied = await runOperation(
    services.agents.of(from),
    {
      key: operationOf(move),
      kind: 'copy-table-rows',
      request: {
        ...serverPair(context, { from: { shard: source, node: from }, to: target.primary, tables }),
        ...own,
        size: isSmall(move.tables) ? 'small' : 'large',
        bytesPerSecond: move.prepared.bytesPerSecond,
      },
      onProgress: ({ doing, done }) => context.work({ doing, done, total }),
    },
    signal,
  );
  await endCopyOfRows(context, move);
  const { gtids, bytes } = Value.Parse(Written, copied);
  return { bytes, gtids, from: underscoreAddress(from) };
}

export async function endCopyOfRows(context: Context, move: Move): Promise<void> {
  const { from } = await followingOf(context, move);
  await unfollow(context, { from, operation: operationOf(move) });
}
