import type { ClusterJson } from '../../../base/core/api/rest-types.ts';
import { KlusterError } from '../../../base/core/errors/kluster-error.ts';
import { sleep } from '../../../base/core/timing.ts';
import { duringElection } from '../during-election.ts';
import type { ManagerApi } from '../manager-api.ts';
import { remark } from '../terminal.ts';
import type { Installation } from './quickstart.ts';

const servingDeadlineMs = 90_000;
const pollMs = 200;

/** Other machines that are offline. Nothing on this machine brings their servers back, so nobody waits for them. */
type Lost = readonly string[];

/** The parts of a cluster that do not work yet, for a message. */
function notServing(cluster: ClusterJson, lost: Lost): readonly string[] {
  const nodes = [...cluster.shards.flatMap((shard) => shard.nodes), ...cluster.comps];
  const down = nodes
    // An operator has stopped it; it is not started.
    .filter((node) => node.status !== 'manual_stop' && !lost.includes(node.hostaddr))
    .filter((node) => node.pid === null || node.status !== 'active')
    .map((node) => `${node.hostaddr}:${String(node.port)} is ${node.pid === null ? 'down' : node.status}`);
  const headless = cluster.shards
    .filter((shard) => !shard.nodes.some((node) => node.role === 'source'))
    .map((shard) => `${shard.shard_name} has no primary`);
  return [...down, ...headless];
}

/**
 * The primaries that refuse writes. After a restart, the manager first verifies which node may be the
 * primary. One on a lost machine is asked too, because a failover may be under way.
 */
async function notWritable(api: ManagerApi, cluster: ClusterJson, lost: Lost): Promise<readonly string[]> {
  const primaries = cluster.shards
    .filter(({ nodes }) =>
      nodes.some(({ hostaddr, status }) => status === 'active' && !lost.includes(hostaddr)),
    )
    .flatMap(({ nodes }) => nodes.filter((node) => node.role === 'source' && node.status === 'active'));
  const answers = await Promise.all(
    primaries.map(async ({ hostaddr, port }) => {
      const reply = await api.submit({
        job_type: 'get_variable',
        paras: { hostaddr, port, variable: 'super_read_only' },
      });
      const value = 'job_id' in reply ? undefined : reply.attachment?.['value'];
      return value === 'OFF' ? [] : [`${hostaddr}:${String(port)} is read-only`];
    }),
  );
  return answers.flat();
}

async function notServingNow(
  api: ManagerApi,
  clusters: readonly ClusterJson[],
  lost: Lost,
): Promise<readonly string[]> {
  const missing = clusters.flatMap((cluster) => notServing(cluster, lost));
  if (missing.length > 0) return missing;
  try {
    return (await Promise.all(clusters.map((cluster) => notWritable(api, cluster, lost)))).flat();
  } catch (error) {
    // The first connection to a newly started node may fail.
    if (error instanceof KlusterError && error.kind !== 'manager_unreachable') return [error.message];
    throw error;
  }
}

async function look(api: ManagerApi, own: string): Promise<{ lost: Lost; missing: readonly string[] }> {
  const { machines, clusters } = await api.status();
  const lost = machines.flatMap(({ hostaddr, status }) =>
    status === 'offline' && hostaddr !== own ? hostaddr : [],
  );
  return { lost, missing: await notServingNow(api, clusters, lost) };
}

/** Waits until all nodes of the clusters work, because this takes a moment after a restart of the machine. */
export async function waitUntilServing({ api, context, config }: Installation): Promise<void> {
  const deadline = performance.now() + servingDeadlineMs;
  for (;;) {
    const { lost, missing } = await duringElection(context.interrupted, () => look(api, config.hostaddr));
    if (missing.length === 0) {
      if (lost.length > 0)
        remark(
          context.terminal,
          `not waiting for ${lost.join(', ')}: no agent answers there. \`kluster status\` shows what is missing`,
        );
      return;
    }
    if (performance.now() > deadline) {
      const reasons = [...missing, ...lost.map((hostaddr) => `no agent answers on ${hostaddr}`)];
      throw new KlusterError(
        'server_start_failed',
        `some servers do not work after ${String(servingDeadlineMs / 1000)} s: ${reasons.join('; ')}`,
      );
    }
    await sleep(pollMs, context.interrupted);
  }
}
