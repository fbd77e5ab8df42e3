import { measureCopies } from './import/copies.ts';
import { measureFollowing, measureLargeTransaction } from './import/following.ts';
import { measurePauses } from './import/pauses.ts';
import { Sides } from './import/sides.ts';
import type { BenchOptions } from './options.ts';
import { figureTable, shown, type Result } from './page/result.ts';
import { BenchInstallation } from './support/installation.ts';
import { report, type Targets } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** A running PostgreSQL database comes into a cluster: the copy, the lag, the pauses of both switches, and memory. */
const network = '127.0.148';
const addresses = {
  manager: `${network}.1`,
  machines: [11, 12, 13].map((host) => `${network}.${String(host)}`),
};
/** `scale` is that of pgbench; a first import has a tenth of it. */
const sizes = {
  full: { scale: 10, seconds: 15, megabytes: 256 },
  quick: { scale: 1, seconds: 2, megabytes: 16 },
} as const;

const targets: Targets = {
  'speed of the copy ÷ pg_dump | psql': { atLeast: 1 },
  'followed rate ÷ rate of the cluster': { atLeast: 0.5 },
  'lag, p95, ms': { atMost: 1000 },
  'pause of the cut-over, ms': { atMost: 1000 },
  'pause of the return, ms': { atMost: 1000 },
  'lost or repeated writes': { atMost: 0 },
  'agent: memory ÷ with a tenth of the rows': { atMost: 1.25 },
  'manager: memory ÷ with a tenth of the rows': { atMost: 1.25 },
  'agent with the large transaction, MiB': { atMost: 400 },
};

const published = [
  'copy, s',
  'pg_dump | psql, s',
  'whole import with check and comparison, s',
  'rate of the cluster, transactions/s',
  'followed rate, transactions/s',
  'lag, p50, ms',
  'lag, p95, ms',
  'pause of the cut-over, ms',
  'pause of the return, ms',
  'lost or repeated writes',
  'agent with a tenth of the rows, MiB',
  'agent, MiB',
  'agent with the large transaction, MiB',
  'manager with a tenth of the rows, MiB',
  'manager, MiB',
];

export async function benchImport(options: BenchOptions): Promise<Result> {
  const size = sizes[options.quick ? 'quick' : 'full'];
  const { scale, seconds } = size;
  const megabytes = options.megabytes ?? size.megabytes;
  return withWorkspace(addresses.machines, async (directory) => {
    const sides = await Sides.start(await BenchInstallation.start(directory, addresses), directory);
    const figures: Record<string, number> = {};
    for (const measure of [
      () => measureCopies(sides, scale),
      () => measureFollowing(sides, seconds),
      () => measureLargeTransaction(sides, megabytes),
      () => measurePauses(sides),
    ]) {
      const measured = await measure();
      console.error(measured);
      Object.assign(figures, measured);
    }
    await sides.source.stop();
    report('import', figures, targets);
    return {
      table: figureTable(figures, Object.fromEntries(published.map((name) => [name, name]))),
      method: `${shown(scale * 100_000)} accounts; ${String(seconds)} s of writes; a transaction of ${shown(megabytes)} MB.`,
      faults: figures['lost or repeated writes'] === 0 ? [] : ['writes were lost or repeated'],
    };
  });
}
