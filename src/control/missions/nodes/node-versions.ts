import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import type { ShardId } from '../../../base/core/ids.ts';
import type { HostPort } from '../../../base/core/model.ts';
import { installedVersions } from '../../../base/core/versions/installed-versions.ts';
import { installCommand, nearestVersion } from '../../../base/core/versions/mysql-versions.ts';
import { compareVersions, newestOf } from '../../../base/core/versions/version-order.ts';
import { serverVersion } from '../../../base/engines/mysql/server-version.ts';
import type { StepContext } from '../../jobs/plan.ts';
import type { Services } from '../../jobs/services.ts';
import { readShard, type NodePlace, type ShardNow } from './shard-now.ts';

/** The version of a shard is that of its primary. A node that gets the data of the shard needs its series. */

type Context = Pick<StepContext<Services>, 'services' | 'signal'>;

/** The version that runs on a node of the shard; default: on the primary. */
export const runningVersion = (
  now: ShardNow,
  signal: AbortSignal,
  node: HostPort = now.primary,
): Promise<string> => now.access.mysql(node, signal, serverVersion);

/**
 * The agents are asked, and the replicas if the machine of the primary is silent, so that a job can begin during a failover.
 * @throws KlusterError agent_unreachable when no node tells
 */
export async function shardVersion({ services, signal }: Context, id: ShardId): Promise<string> {
  const { primary, nodes } = await readShard(services, id, signal);
  const ask = async (node: NodePlace): Promise<string> =>
    (await services.agents.of(node).instance(node.instanceId, { signal })).engineVersion;
  try {
    return await ask(primary);
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof KlusterError)) throw error;
    const answers = await Promise.allSettled(nodes.filter((node) => node.id !== primary.id).map(ask));
    // Replicas are updated first, and a failover prefers the oldest version.
    const [oldest] = answers
      .flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))
      .toSorted(compareVersions);
    if (oldest === undefined) throw error;
    return oldest;
  }
}

/**
 * The version for a new shard beside these. They differ only after an update that has stopped halfway, and then the newer
 * one is the goal. Silent shards do not count, unless all are silent.
 */
export async function versionOfShards(
  context: Context,
  shards: readonly ShardId[],
): Promise<string | undefined> {
  const asked = shards.map((id) => shardVersion(context, id));
  const answers = await Promise.allSettled(asked);
  return newestOf(answers.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []))) ?? asked[0];
}

/**
 * The version on the machine of a node with which it can get a copy of a server that runs `donor`.
 * @throws KlusterError version_mismatch
 */
export async function versionForCopy(
  { services, signal }: Context,
  node: Omit<NodePlace, 'port' | 'instanceId'>,
  donor: string,
): Promise<string> {
  const { engines } = await services.agents.of(node).about({ signal });
  const installed = installedVersions(engines, 'mysql');
  const version = nearestVersion(donor, installed);
  if (version !== undefined) return version;
  const has = installed.length === 0 ? 'no MySQL' : `only MySQL ${installed.join(' and ')}`;
  throw new KlusterError(
    'version_mismatch',
    `${node.hostaddr} has ${has}, which cannot get a copy of a server with ${donor}: run \`${installCommand(donor)}\` there`,
  );
}

/** The processor of a shard, as agents have last reported it: that of the primary, or else of a replica. */
export async function shardArchitecture(
  { services, signal }: Context,
  id: ShardId,
): Promise<string | undefined> {
  const { primary, nodes } = await readShard(services, id, signal);
  return [primary, ...nodes].flatMap((node) => services.liveness.instance(node)?.architecture ?? [])[0];
}
