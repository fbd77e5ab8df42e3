import { loadavg } from 'node:os';
import { cpuSeconds, untilApplied } from './oltp/replicas.ts';
import { startServers, type Servers } from './oltp/servers.ts';
import { workloads, type Workload } from './oltp/sysbench.ts';
import { oltpTargets } from './oltp/targets.ts';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * Runs sysbench through a compute node, directly on the shard with its MySQL driver, and on three servers without Kluster.
 * The subjects alternate, so that other load on the machine affects all equally. No connection of a client is encrypted.
 */
const network = '127.0.26';
const hostaddr = `${network}.11`;
const addresses = { manager: `${network}.1`, machines: [hostaddr] };
const defaultRounds = 3;
const sizes = {
  full: { tables: 2, rows: 100_000, seconds: 2, threads: [1, 8, 32] },
  quick: { tables: 1, rows: 1000, seconds: 1, threads: [2] },
} as const;

interface Run {
  readonly workload: Workload;
  readonly threads: number;
  readonly seconds: number;
}

export async function benchOltp(options: BenchOptions): Promise<Result> {
  const rounds = options.rounds ?? defaultRounds;
  const size = options.quick ? sizes.quick : sizes.full;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    const servers = await startServers(installation, { directory, hostaddr }, size);
    const seen: Figures[] = [];
    // Not counted: fills caches.
    await measure(servers, { workload: 'oltp_write_only', threads: 8, seconds: 1 });
    for (let round = 1; round <= rounds; round += 1) {
      seen.push(await measureAll(servers, size));
      console.error(`round ${String(round)} of ${String(rounds)}, load ${(loadavg()[0] ?? 0).toFixed(1)}`);
    }
    report('oltp', medians(seen), oltpTargets);
    return resultOf(medians(seen), size.threads, `${roundsOf(rounds)} of ${String(size.seconds)} s.`);
  });
}

function resultOf(figures: Figures, counts: readonly number[], method: string): Result {
  const figure = (workload: Workload, threads: number, name: string): number =>
    figures[`${workload}, ${String(threads)} threads: ${name}`] ?? Number.NaN;
  const ratio = (workload: Workload, threads: number): number => figure(workload, threads, 'compute ÷ shard');
  const ratios = workloads.flatMap((workload) => counts.map((threads) => ratio(workload, threads)));
  return {
    table: [
      ['threads', ...counts.map(String)],
      ...workloads.map((workload) => [
        workload,
        ...counts.map(
          (threads) => `${shown(figure(workload, threads, 'compute'))} (${shown(ratio(workload, threads))})`,
        ),
      ]),
    ],
    method,
    headline: `${shown(Math.min(...ratios))} to ${shown(Math.max(...ratios))} of the speed of the shard itself`,
  };
}

async function measureAll(
  servers: Servers,
  { threads: counts, seconds }: { readonly threads: readonly number[]; readonly seconds: number },
): Promise<Figures> {
  const figures: Record<string, number> = {};
  for (const workload of workloads)
    for (const threads of counts)
      for (const [name, value] of Object.entries(await measure(servers, { workload, threads, seconds })))
        figures[`${workload}, ${String(threads)} threads: ${name}`] = value;
  for (const subject of ['shard', 'compute']) {
    const [one, many] = [1, 32].map(
      (threads) => figures[`oltp_write_only, ${String(threads)} threads: ${subject}`],
    );
    if (one !== undefined && many !== undefined)
      figures[`oltp_write_only, ${subject}: 32 threads ÷ 1`] = many / one;
  }
  return figures;
}

/** Rates are transactions per second. */
async function measure(servers: Servers, { workload, threads, seconds }: Run): Promise<Figures> {
  const { sysbench, primary, replicas, handMade } = servers;
  const behind = { compute: 0, shard: 0, byHand: 0, local: 0 };
  const rate = async (subject: keyof typeof sysbench): Promise<number> => {
    const found = await sysbench[subject].rate(workload, threads, seconds);
    if (workload !== 'oltp_point_select')
      behind[subject] = await untilApplied(subject === 'byHand' ? handMade : replicas);
    return found;
  };
  const compute = await rate('compute');
  const [primaryBefore, replicasBefore] = [await cpuSeconds([primary]), await cpuSeconds(replicas)];
  const shard = await rate('shard');
  const ofPrimary = (await cpuSeconds([primary])) - primaryBefore;
  const ofReplica = ((await cpuSeconds(replicas)) - replicasBefore) / replicas.length;
  const common = { compute, shard, 'compute ÷ shard': compute / shard };
  switch (workload) {
    case 'oltp_point_select': {
      const local = await rate('local');
      // A read through PostgreSQL to MySQL needs about the time of one read in each.
      return { ...common, local, 'both engines in a row ÷ shard': local / (local + shard) };
    }
    case 'oltp_read_write':
      return common;
    case 'oltp_write_only': {
      const byHand = await rate('byHand');
      // Replicas that fall behind leave the cores to their primary, but only for a while.
      const lasting = (found: number, late: number): number => (found * seconds) / (seconds + late);
      return {
        ...common,
        'processor time of a replica ÷ primary': ofReplica / ofPrimary,
        'busy cores, three servers': (ofPrimary + ofReplica * replicas.length) / (seconds + behind.shard),
        'shard ÷ by hand': shard / byHand,
        'shard ÷ by hand, until applied': lasting(shard, behind.shard) / lasting(byHand, behind.byHand),
      };
    }
  }
}
