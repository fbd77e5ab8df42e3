import type { AgentDescription, InstanceView } from '../../../base/core/agent-protocol.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { instanceId, type ShardId } from '../../../base/core/ids.ts';
import type { AgentPlace, StorageNode } from '../../../base/core/model.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import type { Context } from '../clusters/orders.ts';
import type { InstancePlace } from '../nodes/removal.ts';
import { readShard, type ShardNow } from '../nodes/shard-now.ts';
import type { VersionedServer } from './choose-versions.ts';

export interface Surveyed<Node> extends VersionedServer {
  readonly node: Node;
  readonly view: InstanceView;
  readonly hasOldLibraries: boolean;
}

export const viewOf = ({ services, signal }: Context, node: InstancePlace): Promise<InstanceView> =>
  services.agents.of(node).instance(instanceId(node.instanceId), { signal });

/**
 * The versions with which an agent can start this instance.
 * @throws KlusterError update_refused for an agent that cannot change versions
 */
export function versionsFor(view: InstanceView, engines: AgentDescription['engines']): readonly string[] {
  const engine = engines[view.engine];
  if (engine === undefined) return [];
  if (engine.installed === undefined) {
    throw new KlusterError(
      'update_refused',
      `the agent of ${view.hostaddr} is of an earlier version of Kluster: update it first`,
    );
  }
  const usable = engine.installed.filter(
    ({ extension }) => view.engine !== 'postgres' || extension !== undefined,
  );
  return usable.map(({ version }) => version);
}

/** Asks the agents what these nodes run, and what they could run. */
export function survey<Node extends InstancePlace>(
  context: Context,
  nodes: readonly Node[],
): Promise<readonly Surveyed<Node>[]> {
  const { services, signal } = context;
  const descriptions = new Map<string, Promise<AgentDescription>>();
  const about = (machine: AgentPlace): Promise<AgentDescription> => {
    const asked = descriptions.get(machine.hostaddr) ?? services.agents.of(machine).about({ signal });
    descriptions.set(machine.hostaddr, asked);
    return asked;
  };
  return Promise.all(
    nodes.map(async (node) => {
      const [view, { engines }] = await Promise.all([viewOf(context, node), about(node)]);
      const { hostaddr, port } = node;
      return {
        node,
        view,
        hostaddr,
        port,
        version: view.engineVersion,
        installed: versionsFor(view, engines),
        hasOldLibraries: runsReplacedBuild(view, engines),
      };
    }),
  );
}

export interface SurveyedShard {
  readonly now: ShardNow;
  readonly nodes: readonly Pick<Surveyed<StorageNode>, 'node' | 'view' | 'version'>[];
}

/** The present roles and versions. Cheaper than `survey`, for which agents search their machines. */
export async function surveyShard(context: Context, id: ShardId): Promise<SurveyedShard> {
  const now = await readShard(context.services, id, context.signal);
  const nodes = now.nodes.map(async (node) => {
    const view = await viewOf(context, node);
    return { node, view, version: view.engineVersion };
  });
  return { now, nodes: await Promise.all(nodes) };
}
