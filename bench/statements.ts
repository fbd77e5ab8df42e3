import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { pgbenchAt } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What the statistics of statements cost. */
const network = '127.0.93';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 9;
const clients = 4;

const withoutPostgres = '-c pg_stat_statements.track=none -c compute_query_id=off';
const modes = Object.entries({
  off: `-c kluster.track_statements=off ${withoutPostgres}`,
  Kluster: withoutPostgres,
  both: '',
});
const loads = Object.entries({
  '-S': ['-S'],
  '-S -M prepared': ['-S', '-M', 'prepared'],
  'TPC-B-like': [],
});
const targets = Object.fromEntries(loads.map(([load]) => [`${load}, both: ÷ off`, { atLeast: 0.97 }]));

type Rate = (args: readonly string[], settings: string) => Promise<number>;

export async function benchStatements(options: BenchOptions): Promise<Result> {
  const seconds = options.quick ? 1 : 2;
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '1', nodes: '1', comps: '1' });
    // Only a superuser can turn the statistics off.
    const pgbench = await pgbenchAt(await installation.urlOf());
    const rate: Rate = (args, settings) =>
      pgbench.steadyRate(seconds, [...args, '-c', String(clients)], { PGOPTIONS: settings });
    await pgbench.initialise();
    await rate(['-S'], '');
    const seen: Figures[] = [];
    for (let round = 0; round < (options.rounds ?? (options.quick ? 1 : defaultRounds)); round += 1)
      seen.push(await measure(rate, round));
    const figures = medians(seen);
    report('statements', figures, targets);
    const rows = loads.map(([load]) => [
      load.startsWith('-') ? `\`${load}\`` : load,
      ...['off: 1/s', 'Kluster: ÷ off', 'both: ÷ off'].map((name) => shown(figures[`${load}, ${name}`])),
    ]);
    return {
      table: [['pgbench', 'off, transactions/s', 'Kluster ÷ off', 'both ÷ off'], ...rows],
      method: `${roundsOf(seen.length)} of ${String(seconds)} s; ${String(clients)} clients.`,
    };
  });
}

/** Each round begins with another mode, because the tables of TPC-B get slower while it runs. */
async function measure(rate: Rate, round: number): Promise<Figures> {
  const first = round % modes.length;
  const figures: Record<string, number> = {};
  for (const [load, args] of loads) {
    const rates = new Map<string, number>();
    for (const [mode, settings] of [...modes.slice(first), ...modes.slice(0, first)])
      rates.set(mode, await rate(args, settings));
    const off = rates.get('off') ?? Number.NaN;
    figures[`${load}, off: 1/s`] = off;
    for (const [mode, measured] of rates)
      if (mode !== 'off') figures[`${load}, ${mode}: ÷ off`] = measured / off;
  }
  return figures;
}
