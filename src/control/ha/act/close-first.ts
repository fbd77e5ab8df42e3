import { withDeadline } from '../../../base/core/abort.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { closeForWrites, closeAndDisconnect } from '../../../base/engines/mysql/replication/read-only.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { sessionOf } from './shard-context.ts';
import type { RepairContext } from './repair-context.ts';

/** Closing normally ends within two seconds. A server with a hung disk may not even accept a connection. */
const closeMs = 3000;
const limits = { connectTimeoutMs: 1000, statementTimeoutMs: 2500 };

/**
 * Closes a primary that still answers before another node replaces it, so that the replicas receive its last
 * commits. A failure does no harm, because the fence also keeps the old primary from committing.
 * @returns the outcome in words
 */
export async function closeFirst(
  context: RepairContext,
  node: StorageNode,
  signal: AbortSignal,
): Promise<string> {
  const close = async (opened: readonly PromiseSettledResult<SqlSession>[]): Promise<void> => {
    const [closing, control] = [sessionOf(opened[0]), sessionOf(opened[1])];
    await closeForWrites({ closing, control }, context.access.serviceUsers);
    await closeAndDisconnect(control, context.access.serviceUsers);
  };
  try {
    await withDeadline(closeMs, signal, (bounded) =>
      context.access.mysqlEach([node, node], bounded, close, limits),
    );
    return `${colonAddress(node)} accepts no more writes`;
  } catch (error) {
    signal.throwIfAborted();
    return `${colonAddress(node)} could not be made read-only; its replicas have stopped receiving from it: ${errorText(error)}`;
  }
}
