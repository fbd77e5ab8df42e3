import {
  bootstrapGroup,
  joinGroup,
  leaveGroup,
  ownGroupState,
} from '../../engines/mysql/replication/group.ts';
import type { SqlSession } from '../../engines/sql.ts';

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
