import type { LogServer } from '../../../base/changes/log-stream.ts';
import { withDeadline } from '../../../base/core/abort.ts';
import type { MachineRoom } from '../../../base/core/agent-protocol.ts';
import { KlusterError, errorText } from '../../../base/core/errors/kluster-error.ts';
import { type ClusterId, type ShardId, metadataClusterId, metadataShardId } from '../../../base/core/ids.ts';
import { type HostPort, type NodeStatus } from '../../../base/core/model.ts';
import { withMysql } from '../../../base/engines/mysql/session/connection.ts';
import type { Services } from '../../jobs/services.ts';

export type ServerSource = Pick<Services, 'catalog' | 'agents' | 'metadata' | 'logger'>;

/** A storage node or a metadata server, also the only one, which has neither a record nor an agent. */
export interface MysqlServer extends HostPort {
  readonly clusterId: ClusterId;
  readonly shardId: ShardId;
  readonly agentPort: number | null;
  readonly status?: NodeStatus;
}

const limits = { connectTimeoutMs: 5000, statementTimeoutMs: 5000 };

export async function metadataServers(
  { catalog }: ServerSource,
  signal: AbortSignal,
): Promise<readonly MysqlServer[]> {
  const record = await catalog.shardRecords.find(metadataShardId, signal);
  return (
    record?.nodes ?? [
      { ...catalog.database.server, clusterId: metadataClusterId, shardId: metadataShardId, agentPort: null },
    ]
  );
}

/** Opens a session as the manager. */
export async function onServer<T>(
  { catalog }: ServerSource,
  { hostaddr, port, shardId, agentPort }: MysqlServer,
  signal: AbortSignal,
  work: (server: LogServer) => Promise<T>,
): Promise<T> {
  const account =
    agentPort === null
      ? catalog.database.address
      : (await catalog.rememberedShards.get(shardId, signal))?.access.account('management');
  if (account === undefined)
    throw new KlusterError('shard_not_found', `there is no shard ${String(shardId)}`);
  const address = { ...account, hostaddr, port, ...limits };
  return withMysql(address, signal, (session) => work({ address, session, signal }));
}

/** Undefined if the machine does not answer. */
export async function machineRoomOf(
  { agents, metadata, logger }: ServerSource,
  { hostaddr, agentPort }: MysqlServer,
  signal: AbortSignal,
): Promise<MachineRoom | undefined> {
  try {
    return await withDeadline(limits.statementTimeoutMs, signal, async (bounded) =>
      agentPort === null
        ? (await metadata.server()).machine
        : agents.of({ hostaddr, agentPort }).stats({ signal: bounded }),
    );
  } catch (error) {
    signal.throwIfAborted();
    logger.debug({ machine: hostaddr, reason: errorText(error) }, 'the free space of a machine is unknown');
    return undefined;
  }
}
