import type { InstanceView } from '../../base/core/agent-protocol.ts';
import type { KnownNodeJson } from '../../base/core/api/topology-json.ts';
import type { NodeStatus, StorageNode } from '../../base/core/model.ts';
import type { Services } from '../jobs/services.ts';

/** What is known about a server, beside its status in the catalog. */
interface Witnesses {
  /** Its agent's report; null: the agent does not know it. Undefined: the agent does not answer. */
  readonly instance: InstanceView | null | undefined;
  /** Whether it has answered the last check of the manager; null if there was none. */
  readonly answers: boolean | null;
}

/**
 * The status that people see. Where both the manager and the agent check a server, it counts as unresponsive only if
 * they agree: each alone misses an answer now and then on a busy machine.
 */
export function shownStatus(
  status: NodeStatus,
  { instance, answers }: Witnesses,
): Pick<KnownNodeJson, 'status' | 'answers'> {
  // Nobody misses a stopped server whose machine is down.
  if (status === 'manual_stop') return { status };
  if (instance === undefined) return { status: 'unreachable', ...(answers === true && { answers }) };
  if (status !== 'active') return { status };
  if (instance === null || instance.pid === null) return { status: 'inactive' };
  if (answers === false && instance.state === 'starting') return { status: 'starting' };
  return { status: answers !== true && instance.health?.answers === false ? 'unresponsive' : status };
}

/** Whether a storage node has answered the last check of its shard; null if it was not asked. */
export function answeredLast(
  { shards }: Pick<Services, 'shards'>,
  { id, shardId }: Pick<StorageNode, 'id' | 'shardId'>,
): boolean | null {
  return shards.lastDiagnosis(shardId)?.answers.get(id) ?? null;
}
