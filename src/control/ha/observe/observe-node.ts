import type { NodeAccess } from '../../catalog/node-access.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import { GtidSet } from '../../../base/core/gtid-set.ts';
import type { HaMode, StorageNode } from '../../../base/core/model.ts';
import { groupApplyingMs, readGroup } from '../../../base/engines/mysql/replication/group.ts';
import { readNodeState } from '../../../base/engines/mysql/replication/node-state.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import { errorText } from '../../../base/core/errors/kluster-error.ts';
import type { NodeAnswer, NodeObservation } from './shard-observation.ts';

/** In ms; short, because a failover starts only after the check of the silent primary has ended. */
const connectTimeoutMs = 700;
const statementTimeoutMs = 1000;
/** In ms, for all statements together. */
const checkTimeoutMs = 1500;
/** Planned work waits so many times as long: nothing waits for it, and it would fail on a node that is only busy. */
const plannedFactor = 4;
/** ER_CON_COUNT_ERROR. ER_USER_LIMIT_REACHED cannot happen, because the account has no limit. */
const tooManyConnections = 1040;

/** The result of one check of a node. The other members of its observation come from earlier checks. */
export type NodeCheck = Pick<NodeObservation, 'node' | 'answer' | 'failure' | 'busy'>;

interface Asking {
  readonly haMode: HaMode;
  /** In ms; time for its machine to accept the connection. */
  readonly reachTimeoutMs?: number | undefined;
  readonly isPlanned?: boolean;
}

/** Reads the state of one node. A node that does not answer in time is a result, not an error. */
export async function observeNode(
  access: NodeAccess,
  node: StorageNode,
  { haMode, reachTimeoutMs, isPlanned = false }: Asking,
  signal: AbortSignal,
): Promise<NodeCheck> {
  const factor = isPlanned ? plannedFactor : 1;
  const limits = {
    connectTimeoutMs: factor * connectTimeoutMs,
    reachTimeoutMs,
    statementTimeoutMs: factor * statementTimeoutMs,
  };
  try {
    const answer = await withDeadline(factor * checkTimeoutMs, signal, (bounded) =>
      access.mysql(node, bounded, (session) => ask(session, haMode), limits),
    );
    return { node, answer, failure: null, busy: false };
  } catch (error) {
    signal.throwIfAborted();
    const busy = error instanceof EngineSqlError && error.errno === tooManyConnections;
    return { node, answer: null, failure: errorText(error), busy };
  }
}

async function ask(session: SqlSession, haMode: HaMode): Promise<NodeAnswer> {
  const { executed, received, ...state } = await readNodeState(session);
  const { own, members } =
    haMode === 'mgr' ? await readGroup(session) : { own: 'OFFLINE' as const, members: [] };
  return {
    ...state,
    gtids: GtidSet.parse(executed).union(GtidSet.parse(received)).toString(),
    groupState: own,
    group: members,
    ...(own === 'ONLINE' && state.superReadOnly && { groupApplyingMs: await groupApplyingMs(session) }),
  };
}
