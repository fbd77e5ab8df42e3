import { loadavg } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ManagerClient } from '../src/base/client/manager.ts';
import { sendSignal } from '../src/base/system/process-identity.ts';
import { etcdOf } from '../src/control/leadership/etcd-member.ts';
import { ManagerOfSeveral, runJob } from '../test/support/managers/several-managers.ts';
import { summary } from './failover/figures.ts';
import { Writer, type WriteTarget } from './failover/writer.ts';
import type { BenchOptions } from './options.ts';
import { medianAndHighest, roundsOf, type Result } from './page/result.ts';
import { rounded } from './support/statistics.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * How long the API of three managers is unavailable when the leader is lost, hangs, or hands over. The client
 * knows all three managers. The metadata server continues; the benchmark `metadata` measures its loss.
 */
const network = '127.0.75';
const hosts = [1, 2, 3].map((host) => `${network}.${String(host)}`);
const defaultRounds = 3;
const settleMs = 500;
const recoveryMs = 60_000;
const deadlineMs = 30_000;

interface Struck {
  readonly leader: ManagerOfSeveral;
  readonly other: ManagerOfSeveral;
  readonly client: ManagerClient;
}

type Repair = () => Promise<void>;

const scenarios: Readonly<Record<string, (struck: Struck) => Promise<Repair>>> = {
  'kill -9 of the manager': async ({ leader }) => {
    await leader.process.kill();
    return () => leader.start();
  },
  'kill -9 of the manager and its etcd': async ({ leader }) => {
    const etcd = etcdOf(leader.home.etcdDirectory);
    if (etcd !== undefined) sendSignal(etcd, 'SIGKILL');
    await leader.process.kill();
    return () => leader.start();
  },
  'SIGSTOP of the manager': async ({ leader }) => {
    leader.process.signal('SIGSTOP');
    return () => Promise.resolve(leader.process.signal('SIGCONT'));
  },
  transfer_leader: async ({ other, client }) => {
    await runJob(client, 'raft_mission', { task_type: 'transfer_leader', target_leader: other.address });
    return () => Promise.resolve();
  },
};

/** A request that only the leader can answer. */
function reading(url: string): WriteTarget {
  const client = new ManagerClient({ url, deadlineMs });
  return {
    write: async () => {
      await client.clusters();
    },
    close: () => Promise.resolve(),
  };
}

export async function benchControl({ rounds = defaultRounds, quick }: BenchOptions): Promise<Result> {
  const gaps = new Map<string, number[]>();
  await withWorkspace(hosts, async (directory) => {
    const managers = hosts.map((host, index) => new ManagerOfSeveral(join(directory, String(index)), host));
    const [first, ...others] = managers;
    if (first === undefined) return;
    try {
      await first.found();
      for (const other of others) await other.join(first);
      for (let round = 1; round <= (quick ? 1 : rounds); round += 1) {
        for (const scenario of Object.keys(scenarios)) {
          const gapMs = await strikeOnce(managers, scenario);
          gaps.set(scenario, [...(gaps.get(scenario) ?? []), gapMs]);
          const load = rounded(loadavg()[0] ?? 0, 1);
          console.log(JSON.stringify({ bench: 'control', scenario, round, gapMs, load }));
        }
      }
    } finally {
      // Their arguments do not name the workspace, and their pipes would keep this process alive.
      for (const manager of managers) await manager.end();
    }
  });
  const figures = Object.fromEntries([...gaps].map(([scenario, all]) => [scenario, summary(all)]));
  console.log('milliseconds without an answer of the API');
  console.table(figures);
  console.log(JSON.stringify({ bench: 'control', figures }));
  return {
    table: [
      ['fault', 'outage of the API, ms: median (highest)'],
      ...[...gaps].map(([scenario, all]) => [scenario, medianAndHighest(all)]),
    ],
    method: `${roundsOf(quick ? 1 : rounds)}.`,
  };
}

async function strikeOnce(managers: readonly ManagerOfSeveral[], name: string): Promise<number> {
  const scenario = scenarios[name];
  if (scenario === undefined) throw new Error(`there is no scenario ${name}`);
  const url = managers.map((manager) => manager.url).join(',');
  const client = new ManagerClient({ url, deadlineMs });
  const roles = await Promise.all(managers.map((manager) => manager.role()));
  const leader = managers[roles.indexOf('leader')];
  const other = managers[roles.indexOf('follower')];
  if (leader === undefined || other === undefined) throw new Error(`the managers are ${roles.join(', ')}`);
  const reader = new Writer(reading(url), 1);
  let repair: Repair = () => Promise.resolve();
  let struckAt = 0;
  try {
    await reader.untilWritten(recoveryMs);
    await sleep(settleMs);
    struckAt = performance.now();
    repair = await scenario({ leader, other, client });
    await sleep(settleMs);
    await reader.untilWritten(recoveryMs);
  } finally {
    await reader.stop();
    await repair();
  }
  await untilWhole(managers);
  return rounded(reader.longestGapMs(struckAt), 0);
}

/** Waits until each manager could become the leader. */
async function untilWhole(managers: readonly ManagerOfSeveral[]): Promise<void> {
  const client = new ManagerClient({ url: managers.map(({ url }) => url).join(','), deadlineMs });
  const deadline = performance.now() + recoveryMs;
  while ((await client.status()).managers.some(({ status }) => status === 'offline')) {
    if (performance.now() > deadline) throw new Error('a manager did not come back');
    await sleep(settleMs);
  }
  await sleep(settleMs);
}
