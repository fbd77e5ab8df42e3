import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import type { BenchCluster } from '../failover/bench-cluster.ts';
import { ComputeTarget } from '../failover/targets.ts';
import { Writer } from '../failover/writer.ts';
import type { BenchInstallation } from '../support/installation.ts';
import { detectCgroup } from '../../src/agent/cgroup/detect.ts';
import { whenNotBusy } from '../../src/agent/cgroup/files.ts';

const recoveryDeadlineMs = 60_000;
const rowsOfRound = 100_000;
/** In ms; the load runs for this time before the fault. */
const warmMs = 5000;

/** In ms; how long a client of the compute node cannot write after `kill -9` of the primary. */
export async function outage(cluster: BenchCluster, round: number): Promise<number> {
  const writer = new Writer(new ComputeTarget(await cluster.computeLogin()), round * rowsOfRound);
  try {
    await writer.untilWritten(recoveryDeadlineMs);
    await sleep(warmMs);
    const primary = await cluster.primary();
    if (primary.pid === null) throw new Error('the process of the primary is not known');
    const struckAt = performance.now();
    process.kill(primary.pid, 'SIGKILL');
    // A write that began before the kill may still succeed.
    await writer.untilWritten(recoveryDeadlineMs);
    await writer.untilWritten(recoveryDeadlineMs);
    return writer.longestGapMs(struckAt);
  } finally {
    await writer.stop();
    await cluster.lost('audit', writer.acknowledged);
  }
}

export interface Crowd {
  readonly installation: BenchInstallation;
  /** They make one backup after the other. */
  readonly clusters: readonly string[];
  /** Each of their statements is two transactions on the metadata server. */
  readonly flooders: readonly Client[];
}

export async function inCrowd(
  { installation, clusters, flooders }: Crowd,
  work: () => Promise<number>,
): Promise<{ readonly value: number; readonly floodPerSecond: number }> {
  const over = new AbortController();
  const repeat = async (step: () => Promise<unknown>): Promise<number> => {
    let count = 0;
    for (; !over.signal.aborted; count += 1) await step();
    return count;
  };
  const began = performance.now();
  let seconds = 0;
  const [value, counts] = await Promise.all([
    work().finally(() => {
      seconds = (performance.now() - began) / 1000;
      over.abort();
    }),
    Promise.all(
      flooders.map((session, key) => repeat(() => session.query('SELECT pg_advisory_xact_lock($1)', [key]))),
    ),
    ...clusters.map((id) => repeat(() => installation.run('manual_backup_cluster', { cluster_id: id }))),
  ]);
  return { value, floodPerSecond: (2 * counts.reduce((sum, count) => sum + count, 0)) / seconds };
}

/** Gives each server of these clusters a limit, as if they ran on other machines. */
export async function limitServers(
  installation: BenchInstallation,
  clusters: readonly string[],
  cores: number,
): Promise<void> {
  for (const id of clusters) {
    const { shards, comps } = await installation.client.cluster(id);
    const servers = { mysql: shards.flatMap(({ nodes }) => nodes), pg: comps };
    for (const [type, nodes] of Object.entries(servers))
      for (const { hostaddr: ip, port } of nodes)
        await installation.run('update_instance_cgroup', {
          ip,
          port: String(port),
          type,
          cpu_cores: String(cores),
        });
  }
}

const agentGroup = `bench-agents-${String(process.pid)}`;

/** One limit for these agents together, and for the programs that they start for backups. */
export async function withLimitedAgents<T>(
  agents: readonly number[],
  cores: number,
  work: () => Promise<T>,
): Promise<T> {
  const cgroup = detectCgroup();
  if (cgroup === null) throw new Error('this benchmark needs a writable cpu controller of cgroups');
  for (const pid of agents) cgroup.join(agentGroup, pid);
  cgroup.setLimit(agentGroup, { cores, mode: 'quota' });
  try {
    return await work();
  } finally {
    cgroup.setLimit(agentGroup, null);
  }
}

/** After the agents have ended. */
export const removeAgentLimit = (): Promise<void> => whenNotBusy(() => detectCgroup()?.remove(agentGroup));
