import { MoveCluster } from './move/cluster.ts';
import { measureCopies } from './move/copies.ts';
import { measureFollowing } from './move/following.ts';
import { measurePauses } from './move/pauses.ts';
import { moveTargets } from './move/targets.ts';
import type { BenchOptions } from './options.ts';
import { figureTable, shown, type Result } from './page/result.ts';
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
  full: { doublings: 10, rounds: 20, lastMs: Infinity },
  quick: { doublings: 8, rounds: 20, lastMs: 200_000 },
} as const;

const published = {
  'pause of writes, median, ms': 'pause, p50, ms',
  'pause of writes, p95, ms': 'pause, p95, ms',
  'failed or lost writes': 'failed or lost writes',
  'writes during the copy ÷ before': 'writes during the copy ÷ before',
  'the copy, s per GiB': 'copy of files, s per GiB',
  'cp with sync, s per GiB': 'cp, s per GiB',
  'mydumper and myloader, s per GiB': 'mydumper and myloader, s per GiB',
  'INSERT … SELECT, s per GiB': 'INSERT … SELECT, s per GiB',
};

/** With a table of another size, no new switch begins after eight minutes. */
const sizeOf = ({ megabytes, quick }: BenchOptions) =>
  megabytes === undefined
    ? sizes[quick ? 'quick' : 'full']
    : { doublings: Math.round(Math.log2(megabytes / firstMebibytes)), rounds: 20, lastMs: 480_000 };

export async function benchMove(options: BenchOptions): Promise<Result> {
  const { doublings, rounds, lastMs } = sizeOf(options);
  return withWorkspace(addresses.machines, async (directory) => {
    const cluster = await MoveCluster.create(await BenchInstallation.start(directory, addresses));
    const copies = await measureCopies(cluster, { doublings, directory });
    console.table(copies);
    const pauses = await measurePauses(cluster, { rounds: options.rounds ?? rounds, lastMs });
    const following = await measureFollowing(cluster, { directory, seconds: options.quick ? 2 : 10 });
    const figures = { ...copies, ...pauses, ...following };
    report('move', figures, moveTargets);
    const figure = (name: string): string => shown(figures[name]);
    return {
      table: figureTable(figures, published),
      method: `A table of ${figure('size, GiB')} GiB; ${figure('switches')} switches.`,
      headline: `writes pause for ${figure('pause, p50, ms')} ms; the copy takes ${figure('copy of files, s per GiB')} s per GiB`,
    };
  });
}
