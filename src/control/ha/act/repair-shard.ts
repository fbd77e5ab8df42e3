import { colonAddress, isClosed, type StorageNode } from '../../../base/core/model.ts';
import { startChannel } from '../../../base/engines/mysql/replication/channel.ts';
import {
  bootstrapGroup,
  joinGroup,
  leaveGroup,
  ownGroupState,
} from '../../../base/engines/mysql/replication/group.ts';
import { closeAndDisconnect } from '../../../base/engines/mysql/replication/read-only.ts';
import { commitEmptyTransaction } from '../../../base/engines/mysql/replication/semi-sync.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { ShardAction } from '../diagnose/diagnosis.ts';
import { closeForClients } from './close-for-clients.ts';
import { FailOverLog } from './fail-over-log.ts';
import { failOver } from './fail-over.ts';
import { killServer } from './fence.ts';
import { follow } from './follow.ts';
import { makeRoomForWrites, toldIn } from './free-applier.ts';
import { openPrimary } from './open-primary.ts';
import { pushTopology } from './push-topology.ts';
import { requestRebuild } from './rebuild-request.ts';
import type { RepairContext } from './repair-context.ts';
import { changeAcknowledgements } from './set-acknowledgements.ts';

/** For actions without limits of their own. */
const usualLimits = { statementTimeoutMs: 60_000 };
const closeLimits = { statementTimeoutMs: 3000 };
const commitLimits = { statementTimeoutMs: 5000 };

/** Runs the action of a diagnosis. Each action can be repeated. */
export async function repairShard(
  context: RepairContext,
  action: ShardAction,
  signal: AbortSignal,
): Promise<void> {
  if (action.kind === 'reroute') return pushTopology(context.catalog, action.comp.id, signal);
  const { access } = context;
  switch (action.kind) {
    case 'close':
      return closeNode(context, action.node, signal);
    case 'close_for_clients':
      return closeUnlessOpened(context, action.node, signal);
    case 'kill':
      return killServer(context, action.node, signal);
    case 'open':
      await openPrimary(context, { node: action.node, promised: 0 }, signal);
      return;
    case 'commit_nothing':
      await context.ledger.requireLeadership(signal);
      return access.mysql(action.node, signal, commitEmptyTransaction, commitLimits);
    case 'start_replica':
      return access.mysql(action.node, signal, startChannel, usualLimits);
    case 'rebuild':
      return requestRebuild(context, action, signal);
    case 'follow':
      return follow(context, action, signal);
    case 'fail_over':
    case 'hand_over':
      return failOver(context, action, signal);
    case 'set_acknowledgements':
      return changeAcknowledgements(context, action, signal);
    case 'join_group':
      return access.mysql(action.node, signal, joinAgain, usualLimits);
    case 'leave_group':
      await context.ledger.requireLeadership(signal);
      return access.mysql(action.node, signal, leaveGroup, usualLimits);
    case 'bootstrap_group':
      await context.ledger.requireLeadership(signal);
      await access.mysql(action.node, signal, bootstrapAgain, usualLimits);
      // A group that was closed while it was down has opened its primary for everybody.
      return isClosed(context.cluster) ? closeUnlessOpened(context, action.node, signal) : undefined;
    case 'record_primary':
      await recordElected(context, action.node, signal);
      return access.mysql(
        action.node,
        signal,
        (session) => makeRoomForWrites(session, toldIn(context)),
        closeLimits,
      );
  }
}

/** A job may have opened the cluster since this check has read its record. */
async function closeUnlessOpened(
  context: RepairContext,
  node: StorageNode,
  signal: AbortSignal,
): Promise<void> {
  const record = await context.catalog.shardRecords.get(context.shard.id, signal);
  if (isClosed(record.cluster)) await closeForClients(record, node, signal);
}

/** A group elects its primary itself, so the history of this failover has one step. */
function recordElected(context: RepairContext, node: StorageNode, signal: AbortSignal): Promise<void> {
  const old = context.nodes.find(({ memberState }) => memberState === 'source');
  if (old === undefined) return context.ledger.setPrimary(node, {}, signal);
  const log = new FailOverLog(context, old, signal);
  log.chosen(node);
  const step = log.step('elect', `the group has elected ${colonAddress(node)}, which accepts writes`);
  return context.ledger.setPrimary(node, { step }, signal);
}

/**
 * Makes a node read-only. Commits that wait for missing acknowledgements also block super_read_only. In this
 * case the server is killed and restarted: it starts read-only, and its transactions are compared before it
 * may follow. RESTART and SHUTDOWN are not safe: a server that shuts down without enough replicas turns
 * semi-sync off ("SEMISYNC: Forced shutdown"). It then reports writes as committed that its successor does
 * not have.
 */
async function closeNode(context: RepairContext, node: StorageNode, signal: AbortSignal): Promise<void> {
  const close = (session: SqlSession): Promise<void> =>
    closeAndDisconnect(session, context.access.serviceUsers);
  try {
    await context.access.mysql(node, signal, close, closeLimits);
  } catch (error) {
    if (!(error instanceof EngineSqlError)) throw error;
    await killServer(context, node, signal);
  }
}

/**
 * In ms. Joining normally takes seconds, but a minute when the group loses its majority meanwhile; no check
 * of the group could run then. The server continues the statement without the client and refuses another one
 * until it has ended (seen with 9.7).
 */
const joinPatienceMs = 5000;

/** Brings a server back into its group after it was down or expelled. */
export async function joinAgain(session: SqlSession): Promise<void> {
  await leaveFormer(session);
  await joinGroup(session, joinPatienceMs);
}

/** Bootstraps the group again with this server, when no member runs; see `bootstrapGroup`. */
export async function bootstrapAgain(session: SqlSession): Promise<void> {
  await leaveFormer(session);
  await bootstrapGroup(session);
}

/**
 * Leaves the old group first. An expelled member, or one without a majority, refuses to start replication: it
 * has closed its client connections (group_replication_exit_state_action) or tries to rejoin for a quarter of
 * an hour (group_replication_autorejoin_tries). If all other members were killed, the shard would stay down.
 */
async function leaveFormer(session: SqlSession): Promise<void> {
  if ((await ownGroupState(session)) === 'ERROR') await leaveGroup(session);
  await session.execute('SET GLOBAL offline_mode = OFF');
}
