import { setTimeout as sleep } from 'node:timers/promises';
import { meanwhile } from '../backup/meanwhile.ts';
import { lagBetween } from '../support/lag.ts';
import { percentile } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';
import { withClient, type Sides } from './sides.ts';

const clients = '--client=8';
/** pgbench's random schedule may fall a little short of its rate. */
const shareOfRate = 0.53;

/** `lagMs` commits a row on the source, and waits until the cluster has it. */
function withProbe<T>(sides: Sides, work: (lagMs: () => Promise<number>) => Promise<T>): Promise<T> {
  return withClient(sides.onSource('shop'), (source) =>
    withClient(sides.onCluster('shop'), (cluster) => work(() => lagBetween(source, cluster))),
  );
}

/** pgbench writes to the source with half of the rate that it reaches on the cluster. */
export async function measureFollowing(sides: Sides, seconds: number): Promise<Figures> {
  const own = await sides
    .pgbench(sides.onCluster('dumped'))
    .steadyRate(Math.ceil(seconds / 2), [clients], {});
  const pgbench = sides.pgbench(sides.onSource('shop'));
  return withProbe(sides, async (lagMs) => {
    const lags: number[] = [];
    const limits = [`--rate=${String(own * shareOfRate)}`, `--time=${String(seconds)}`];
    const followed = await meanwhile(
      () => pgbench.rate([clients, ...limits]),
      async () => {
        lags.push(await lagMs());
        await sleep(50 + 100 * Math.random());
      },
    );
    const unlimited = await pgbench.rate([clients, `--time=${String(Math.ceil(seconds / 3))}`]);
    return {
      'rate of the cluster, transactions/s': own,
      'followed rate, transactions/s': followed,
      'followed rate ÷ rate of the cluster': followed / own,
      'lag, p50, ms': percentile(lags, 50),
      'lag, p95, ms': percentile(lags, 95),
      'rate without a limit, transactions/s': unlimited,
      'lag at its end, ms': await lagMs(),
    };
  });
}

export async function measureLargeTransaction(sides: Sides, megabytes: number): Promise<Figures> {
  await sides.source.query(
    `INSERT INTO bulk SELECT n, repeat(md5(n::text), 31) FROM generate_series(1, ${String(Math.round(megabytes * 1000))}) AS n`,
  );
  const [ms, peaks] = await sides.withPeaks(() => withProbe(sides, (lagMs) => lagMs()));
  return {
    'large transaction, s': ms / 1000,
    'agent with the large transaction, MiB': peaks.agent,
    'manager with the large transaction, MiB': peaks.manager,
  };
}
