import type { Connection, RowDataPacket } from 'mysql2/promise';
import { slowApplyMs } from '../../../core/agent-protocol.ts';
import { colonAddress } from '../../../core/model.ts';
import type { StandingSample } from '../../engine.ts';
import type { SqlSession } from '../../sql.ts';
import type { MysqlInstanceSpec } from '../spec.ts';
import { groupApplyingMs, readGroup } from './group.ts';
import { readNodeState } from './node-state.ts';
import { preparedBranches } from './xa.ts';

/** Reads the replication state of a storage node over a session of its agent. */
export async function readStanding(
  connection: Connection,
  { groupName, labels }: Pick<MysqlInstanceSpec, 'groupName' | 'labels'>,
): Promise<StandingSample> {
  const session: Pick<SqlSession, 'query'> = {
    query: async (text) => (await connection.query<RowDataPacket[]>(text))[0],
  };
  const state = await readNodeState(session);
  const { own, members } =
    groupName === undefined ? { own: 'OFFLINE', members: [] } : await readGroup(session);
  const group = members.map(
    (member) => `${colonAddress(member)} ${member.state}${member.primary ? ' PRIMARY' : ''}`,
  );
  const { channel, superReadOnly, acknowledgements, acknowledgers, acknowledges } = state;
  const applyingMs =
    own === 'ONLINE' && superReadOnly ? await groupApplyingMs(session) : (channel?.applyingMs ?? 0);
  return {
    role: {
      superReadOnly,
      source: channel === null ? null : colonAddress(channel.source),
      receives: channel?.receiverRunning ?? false,
      applies: channel?.applierRunning ?? false,
      appliesSlowly: applyingMs >= slowApplyMs,
      acknowledges,
      acknowledgements,
      acknowledgers,
      group: group.toSorted(),
    },
    commitsWaiting: state.commitsWaiting,
    executed: state.executed,
    prepared: labels['role'] === 'metadata' ? [] : await preparedBranches(session),
  };
}
