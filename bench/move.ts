import { MoveCluster } from './move/cluster.ts';
import { measureCopies } from './move/copies.ts';
import { measureFollowing } from './move/following.ts';
import { measurePauses } from './move/pauses.ts';
import { moveTargets } from './move/targets.ts';
import type { BenchOptions } from './options.ts';
import { BenchInstallation } from './support/installation.ts';
import { report } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/**
 * Tables that move to another shard: how long applications wait, how much slower they are meanwhile, and how fast a
 * table is copied, compared with other programs.
 */
const network = '127.0.27';
const addresses = {
  manager: `${network}.1`,
  machines: [11, 12, 13].map((host) => `${network}.${String(host)}`),
};
/** The table `big` without any doubling. */
const firstMebibytes = 0.27;
const sizes = {
  full: { doublings: 12, rounds: 20, lastMs: Infinity },
  quick: { doublings: 8, rounds: 20, lastMs: 200_000 },
} as const;

/** With a table of another size, no new switch begins after eight minutes. */
const sizeOf = ({ megabytes, quick }: BenchOptions) =>
  megabytes === undefined
    ? sizes[quick ? 'quick' : 'full']
    : { doublings: Math.round(Math.log2(megabytes / firstMebibytes)), rounds: 20, lastMs: 480_000 };

export async function benchMove(options: BenchOptions): Promise<void> {
  const { doublings, rounds, lastMs } = sizeOf(options);
  await withWorkspace(addresses.machines, async (directory) => {
    const cluster = await MoveCluster.create(await BenchInstallation.start(directory, addresses));
    const copies = await measureCopies(cluster, { doublings, directory });
    console.table(copies);
    const pauses = await measurePauses(cluster, { rounds: options.rounds ?? rounds, lastMs });
    const following = await measureFollowing(cluster, { directory, seconds: options.quick ? 2 : 10 });
    report('move', { ...copies, ...pauses, ...following }, moveTargets);
  });
}
