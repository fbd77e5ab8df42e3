import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { readProcess } from '../backup/processes.ts';
import type { BenchCluster } from '../failover/bench-cluster.ts';
import { ComputeTarget } from '../failover/targets.ts';
import { Writer } from '../failover/writer.ts';
import type { BenchInstallation } from '../support/installation.ts';
import type { CgroupDriver } from '../../src/agent/cgroup/driver.ts';
import { detectCgroup } from '../../src/agent/cgroup/detect.ts';
import { whenNotBusy } from '../../src/agent/cgroup/files.ts';
import { sharedAbort } from '../../src/base/core/shared-abort.ts';

const recoveryDeadlineMs = 60_000;
const rowsOfRound = 100_000;
/** In ms; the load runs for this time before the fault. */
const warmMs = 5000;
const gatherMs = 100;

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
  /** The processes of their agents. */
  readonly agents: readonly number[];
  /** Each of their statements is two transactions on the metadata server. */
  readonly flooders: readonly Client[];
}

/** Does not wait for the last backups, so nothing can be measured afterwards. */
export async function inCrowd(
  { installation, clusters, agents, flooders }: Crowd,
  work: () => Promise<number>,
): Promise<{ readonly value: number; readonly floodPerSecond: number }> {
  const over = sharedAbort();
  const { signal } = over;
  const repeat = async (step: () => Promise<unknown>): Promise<number> => {
    let count = 0;
    try {
      for (await step(); !signal.aborted; await step()) count += 1;
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return count;
  };
  for (const session of flooders) {
    // The first lock needs a login, which would take the whole limit for a long time.
    const { rows } = await session.query<{ pid: number }>(
      'SELECT pg_backend_pid() AS pid, pg_advisory_xact_lock(0)',
    );
    gather(
      'flood',
      rows.map(({ pid }) => pid),
    );
  }
  const known = new Set(agents.flatMap(childrenOf));
  const gatherBackups = async (): Promise<void> => {
    for (const pid of agents.flatMap(childrenOf).filter((child) => !known.has(child))) {
      // An agent stands still until its child has become another program.
      if (!/image-process-main|mysqld/.test(await readProcess(pid, 'cmdline'))) continue;
      known.add(pid);
      gather('backups', [pid]);
    }
    await sleep(gatherMs);
  };
  const began = performance.now();
  let seconds = 0;
  const [value, counts] = await Promise.all([
    withLimits(work).finally(() => {
      seconds = (performance.now() - began) / 1000;
      over.abort();
    }),
    Promise.all(
      flooders.map((session, key) => repeat(() => session.query('SELECT pg_advisory_xact_lock($1)', [key]))),
    ),
    repeat(gatherBackups),
    ...clusters.map((id) =>
      repeat(() => installation.run('manual_backup_cluster', { cluster_id: id }, signal)),
    ),
  ]);
  return { value, floodPerSecond: (2 * counts.reduce((sum, count) => sum + count, 0)) / seconds };
}

/** One cgroup for each. In a single one the flood gets nearly nothing, and the servers miss their heartbeats. */
export const coresOf = { servers: 0.5, backups: 0.15, flood: 0.1 };

const childrenOf = (pid: number): readonly number[] =>
  (readFileSync(`/proc/${String(pid)}/task/${String(pid)}/children`, 'utf8').match(/\d+/g) ?? []).map(Number);

const groupOf = (name: string): string => `bench-${name}-${String(process.pid)}`;

function driver(): CgroupDriver {
  const cgroup = detectCgroup();
  if (cgroup === null) throw new Error('this benchmark needs a writable cpu controller of cgroups');
  return cgroup;
}

/** Puts processes into one cgroup, with those that they start afterwards. */
export function gather(name: keyof typeof coresOf, pids: readonly number[]): void {
  for (const pid of pids) {
    try {
      driver().join(groupOf(name), pid);
    } catch (error) {
      if (existsSync(`/proc/${String(pid)}`)) throw error;
    }
  }
}

/** The cgroups leave the other cores to the manager and the failover, as if they ran on other machines. */
async function withLimits<T>(work: () => Promise<T>): Promise<T> {
  for (const [name, cores] of Object.entries(coresOf))
    driver().setLimit(groupOf(name), { cores, mode: 'quota' });
  try {
    return await work();
  } finally {
    for (const name of Object.keys(coresOf)) driver().setLimit(groupOf(name), null);
  }
}

/** After the agents have ended. */
export async function removeGroups(): Promise<void> {
  for (const name of Object.keys(coresOf)) await whenNotBusy(() => detectCgroup()?.remove(groupOf(name)));
}
