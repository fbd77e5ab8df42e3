import { setTimeout as sleep } from 'node:timers/promises';
import { DatabaseError } from 'pg';
import { TwoSites } from '../test/support/sites/two-sites.ts';
import type { BenchOptions } from './options.ts';
import { figureTable, roundsOf, shown, type Result } from './page/result.ts';
import { withSpareCores } from './standby/cores.ts';
import { BenchPair } from './standby/pair.ts';
import { Transfers } from './standby/writes.ts';
import { connectTo } from './support/application.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures, type Targets } from './support/targets.ts';
import { TwoSidedWriter } from './support/two-sided-writer.ts';
import { withWorkspace } from './support/workspace.ts';

/** A standby cluster at a second site: its lag, its cost for the primary, a switch, and a promotion. */
const roundTripMs = 30;
/** The time of pgbench includes the logins, which can take a second on busy cores. */
const warmUpSeconds = 5;
const sizes = {
  full: { rounds: 3, seconds: 15, shape: { ha_mode: 'no_rep', nodes: '1' } },
  quick: { rounds: 1, seconds: 5, shape: { ha_mode: 'no_rep', nodes: '1', dbcfg: '1' } },
} as const;

const targets: Targets = {
  'followed rate ÷ highest rate': { atLeast: 0.5 },
  'lag, p95, ms': { atMost: 1000 },
  'highest rate ÷ without a standby': { atLeast: 0.95 },
  'longest pause of a switch, ms': { atMost: 2000 },
  'from the promotion to the first write, ms': { atMost: 10_000 },
  'lost or repeated writes': { atMost: 0 },
};

/** The last standby stays. */
async function measureCost(pair: BenchPair, transfers: Transfers, size: { rounds: number; seconds: number }) {
  const rounds: Figures[] = [];
  await transfers.unlimited(warmUpSeconds);
  for (let round = 0; round < size.rounds; round += 1) {
    if (round > 0) await pair.removeStandby();
    const without = await transfers.unlimited(size.seconds);
    const createMs = await pair.addStandby();
    const paired = await transfers.unlimited(size.seconds);
    rounds.push({
      'create_rcr, s': createMs / 1000,
      'highest rate without a standby, transfers/s': without,
      'highest rate ÷ without a standby': paired / without,
    });
  }
  return medians(rounds);
}

function measureSwitches(pair: BenchPair, rounds: number): Promise<Figures> {
  return pair.withSessions(async (east, west) => {
    const writer = new TwoSidedWriter([east, west]);
    const pauses: number[] = [];
    for (let round = 0; round < rounds; round += 1) {
      for (const site of ['east', 'west'] as const)
        pauses.push(await writer.pauseOf(() => pair.run(site, 'manualsw_rcr')));
    }
    const { rows } = await east.query<{ count: string }>('SELECT count(*) FROM visit');
    return {
      'longest pause of a switch, ms': Math.max(...pauses),
      'lost or repeated writes': Math.abs(writer.acknowledged - Number(rows[0]?.count)),
    };
  });
}

async function measurePromotion(pair: BenchPair): Promise<Figures> {
  const west = await connectTo(await pair.urlOf('west'));
  await pair.sites.lose('east');
  const start = performance.now();
  const firstWrite = async (): Promise<number> => {
    while (performance.now() - start < 300_000) {
      try {
        await west.query('INSERT INTO visit VALUES (-1)');
        return performance.now() - start;
      } catch (error) {
        if (!(error instanceof DatabaseError)) throw error;
        await sleep(20);
      }
    }
    throw new Error('the promoted cluster accepts no write');
  };
  const [ms] = await Promise.all([firstWrite(), pair.run('west', 'promote_rcr', { confirm: 'shop' })]);
  await west.end();
  return { 'from the promotion to the first write, ms': ms };
}

export async function benchStandby(options: BenchOptions): Promise<Result> {
  const { seconds, shape, ...size } = sizes[options.quick ? 'quick' : 'full'];
  const rounds = options.rounds ?? size.rounds;
  let sites: TwoSites | undefined;
  const work = async (directory: string, east: string): Promise<Figures> => {
    sites = await TwoSites.start(directory, {
      network: '10.79',
      machines: Number(shape.nodes),
      roundTripMs,
      cores: { east },
    });
    const pair = new BenchPair(sites, shape);
    await pair.createCluster('east');
    const transfers = await Transfers.prepare(pair, directory);
    const figures: Record<string, number> = {};
    for (const measure of [
      () => measureCost(pair, transfers, { rounds, seconds }),
      () => transfers.lag(figures['highest rate without a standby, transfers/s'] ?? 0, seconds * 2),
      () => measureSwitches(pair, rounds),
      () => measurePromotion(pair),
    ]) {
      const measured = await measure();
      console.error(measured);
      Object.assign(figures, measured);
    }
    return figures;
  };
  const figures = await withSpareCores((spare) =>
    withWorkspace(
      [],
      (directory) => work(directory, spare),
      async () => sites?.link.close(),
    ),
  );
  report('standby', figures, targets);
  return {
    table: figureTable(figures, Object.fromEntries(Object.keys(figures).map((name) => [name, name]))),
    method: `${roundsOf(rounds)} of ${shown(seconds)} s; ${shown(rounds * 2)} switches, one promotion.`,
    faults: figures['lost or repeated writes'] === 0 ? [] : ['writes were lost or repeated'],
  };
}
