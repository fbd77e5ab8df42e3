import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ComputeNode } from '../../../base/core/model.ts';
import { alterSystem } from '../../../base/engines/postgres/settings.ts';
import type { Context } from './orders.ts';

/**
 * Gives a compute node that no application uses yet the variables of another one, and restarts it. Can be repeated.
 * @param dropped the note about a variable that the node refuses
 */
export async function giveSettings(
  context: Context,
  node: Pick<ComputeNode, 'clusterId' | 'instanceId' | 'hostaddr' | 'port' | 'agentPort'>,
  settings: ReadonlyMap<string, string>,
  dropped: (name: string) => string,
): Promise<void> {
  const { services, signal } = context;
  if (settings.size === 0) return;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  await access.postgres(node, signal, async (session) => {
    for (const [name, value] of settings) {
      await alterSystem(session, name, value).catch((error: unknown) => {
        if (!(error instanceof KlusterError && error.kind === 'variable_write')) throw error;
        return context.note(dropped(name));
      });
    }
  });
  const agent = services.agents.of(node);
  await agent.stop(node.instanceId, 'fast', { signal });
  await agent.start(node.instanceId, { signal });
}
