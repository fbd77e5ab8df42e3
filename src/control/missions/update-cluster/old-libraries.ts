import { instanceId } from '../../../base/core/ids.ts';
import { colonAddress, type StorageNode } from '../../../base/core/model.ts';
import { runsReplacedBuild } from '../../../base/core/versions/replaced-build.ts';
import type { Step } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import type { Context } from '../clusters/orders.ts';
import { restartRetry } from '../nodes/instances.ts';
import type { InstancePlace } from '../nodes/removal.ts';
import { restartedNodeOf } from '../restarts/restart.ts';
import { restartDeadlineMs, restartStep } from '../restarts/steps.ts';
import type { StorageRestart } from './prepared.ts';
import { viewOf, type Surveyed, type SurveyedShard } from './survey.ts';

/** Servers that keep their version, and only restart because setup has installed newer libraries for it. */

export async function runsOldLibraries(context: Context, node: InstancePlace): Promise<boolean> {
  const { services, signal } = context;
  const { engines } = await services.agents.of(node).about({ signal });
  return runsReplacedBuild(await viewOf(context, node), engines);
}

/** The primary is the last one. Nodes of another version get the new libraries with their update. */
export function storageRestartsOf(
  { now }: SurveyedShard,
  nodes: readonly Surveyed<StorageNode>[],
  to: string,
): readonly StorageRestart[] {
  const isPrimary = ({ node }: Surveyed<StorageNode>): number => Number(node.id === now.primary.id);
  return nodes
    .filter(
      ({ node, version, hasOldLibraries }) =>
        node.shardId === now.shard.id && version === to && hasOldLibraries,
    )
    .toSorted((a, b) => isPrimary(a) - isPrimary(b))
    .map(({ node }) => ({ ...restartedNodeOf(node), shardId: now.shard.id }));
}

const titleOf = (server: InstancePlace): string => `restart ${colonAddress(server)} with the new libraries`;

/** A primary first hands over to a replica. */
export const storageRestartStep = (clusterId: number, node: StorageRestart): Step<Services> =>
  restartStep(
    { ...node, clusterId },
    {
      title: titleOf(node),
      run: { reason: 'libraries', isDone: async (context) => !(await runsOldLibraries(context, node)) },
    },
  );

export const proxyRestartStep = (proxy: InstancePlace): Step<Services> => ({
  kind: 'step',
  key: proxy.instanceId,
  title: titleOf(proxy),
  deadlineMs: restartDeadlineMs,
  retry: restartRetry,
  async run({ services, signal, jobId }) {
    const { database, proxies } = services.catalog;
    const recorded = await database.read((sql) => proxies.findByAddress(sql, proxy), signal);
    // It gets the new libraries when its user starts it.
    if (recorded?.status === 'manual_stop') return null;
    const key = `job${String(jobId)}-libraries`;
    await services.agents.of(proxy).restart(instanceId(proxy.instanceId), key, { signal });
    return null;
  },
});
