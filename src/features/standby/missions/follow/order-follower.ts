import Value from 'typebox/value';
import type { AgentClient } from '../../../../base/client/agent.ts';
import { FollowerFacts, type FollowerMessage } from '../../core/follow/protocol.ts';

/**
 * Gives orders to a follower. It keeps them through restarts of its agent.
 * @returns null if the operation does not run yet, or not any more
 * @throws KlusterError operation_not_found, agent_unreachable
 */
export async function orderFollower(
  { host, key }: { readonly host: Pick<AgentClient, 'tellOperation'>; readonly key: string },
  message: FollowerMessage,
  signal: AbortSignal,
): Promise<FollowerFacts | null> {
  const answer = await host.tellOperation(key, message, { signal });
  return answer === null ? null : Value.Parse(FollowerFacts, answer);
}
