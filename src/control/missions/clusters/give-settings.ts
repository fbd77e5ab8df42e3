import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { colonAddress, type ComputeNode } from '../../../base/core/model.ts';
import {
  alteredSettings,
  alterSystem,
  settingNeedsRestart,
} from '../../../base/engines/postgres/settings.ts';
import { EngineSqlError } from '../../../base/engines/sql-error.ts';
import type { SqlSession } from '../../../base/engines/sql.ts';
import type { Context } from './orders.ts';

// A compute node that no application uses yet gets its settings twice. Definitions can depend on a setting, and a setting can
// name a defined object, or belong to a library that another setting loads.

type Node = Pick<ComputeNode, 'clusterId' | 'instanceId' | 'hostaddr' | 'port' | 'agentPort'>;

/** The classes for a wrong value, an unknown schema, and an unknown object. */
const refusals = /^(?:22|3F|42)/u;

async function accepts(session: SqlSession, name: string, value: string): Promise<boolean> {
  try {
    await alterSystem(session, name, value);
    return true;
  } catch (error) {
    if (error instanceof EngineSqlError && refusals.test(error.sqlState ?? '')) return false;
    if (error instanceof KlusterError && error.kind === 'variable_write') return false;
    throw error;
  }
}

async function restart({ services, signal }: Context, node: Node): Promise<void> {
  const agent = services.agents.of(node);
  await agent.stop(node.instanceId, 'fast', { signal });
  await agent.start(node.instanceId, { signal });
}

/** Before the definitions: sets those that the node accepts, and restarts it. Can be repeated. */
export async function giveSettings(
  context: Context,
  node: Node,
  settings: ReadonlyMap<string, string>,
): Promise<void> {
  const { services, signal } = context;
  if (settings.size === 0) return;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  await access.postgres(node, signal, async (session) => {
    for (const [name, value] of settings) await accepts(session, name, value);
  });
  await restart(context, node);
}

/**
 * After the definitions: sets the others, and notes those that the node still refuses. Can be repeated.
 * @returns whether the node was restarted
 */
export async function completeSettings(
  context: Context,
  node: Node,
  settings: ReadonlyMap<string, string>,
): Promise<boolean> {
  const { services, signal } = context;
  if (settings.size === 0) return false;
  const access = await services.catalog.nodeAccess(node.clusterId, signal);
  const needsRestart = await access.postgres(node, signal, async (session) => {
    const present = await alteredSettings(session);
    let isNeeded = false;
    for (const [name, value] of settings) {
      if (present.has(name)) continue;
      if (await accepts(session, name, value)) isNeeded ||= await settingNeedsRestart(session, name);
      else
        await context.note(
          `the setting ${name} is dropped: the new compute node ${colonAddress(node)} does not have it, or refuses its value`,
        );
    }
    return isNeeded;
  });
  if (needsRestart) await restart(context, node);
  return needsRestart;
}
