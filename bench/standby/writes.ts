import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ProcessInstallation } from '../../test/support/installation-process.ts';
import { leftProcesses } from '../../test/support/leftovers.ts';
import type { Pgbench } from '../../test/support/pgbench.ts';
import { meanwhile } from '../backup/meanwhile.ts';
import { usageOf } from '../idle/process-usage.ts';
import { connectTo, pgbenchAt } from '../support/application.ts';
import { lagBetween } from '../support/lag.ts';
import { percentile } from '../support/statistics.ts';
import type { Figures } from '../support/targets.ts';
import type { BenchPair } from './pair.ts';

const accounts = 50_000;

const transfer = String.raw`\set a random(1, ${String(accounts)})
\set b random(1, ${String(accounts)})
BEGIN;
UPDATE account_1 SET balance = balance - 1 WHERE id = :a;
UPDATE account_2 SET balance = balance + 1 WHERE id = :b;
COMMIT;
`;

/** pgbench's random schedule may fall a little short of its rate. */
const shareOfRate = 0.53;

/** The first pattern that matches the command of a process names its program. */
const programs = [
  ['manager', /manager-main/],
  ['agent', /agent-main/],
  ['metadata', /mysqld.*metadata/],
  ['shards', /mysqld/],
  ['compute node', /./],
] as const;

/** Of all processes of an installation, by program. */
async function cpuSecondsIn(directory: string): Promise<ReadonlyMap<string, number>> {
  const servers = (await leftProcesses({ id: directory, directory }, 0))
    .filter(({ command }) => command.includes(directory))
    .map(({ pid, startTime, command }) => ({ pid, startTime: Number(startTime), command }));
  const seconds = new Map<string, number>();
  for (const server of servers) {
    const [program = ''] = programs.find(([, pattern]) => pattern.test(server.command)) ?? [];
    seconds.set(program, (seconds.get(program) ?? 0) + (await usageOf(server, servers)).cpuSeconds);
  }
  return seconds;
}

/** Runs transfers, and prints what each program of the site has spent on one. */
async function profiled(
  { home }: ProcessInstallation,
  seconds: number,
  run: () => Promise<number>,
): Promise<number> {
  const before = await cpuSecondsIn(home.directory);
  const rate = await run();
  // The time of a session counts for its server when the session has ended.
  await sleep(200);
  const spent = [...(await cpuSecondsIn(home.directory))].map(
    ([program, total]) => [program, (total - (before.get(program) ?? 0)) / (rate * seconds)] as const,
  );
  const profile = spent.map(([program, each]) => `${program} ${(each * 1e6).toFixed(0)}`).toSorted();
  console.error(
    `${basename(home.directory)}, ${rate.toFixed(0)} transfers/s, µs for each: ${profile.join(', ')}`,
  );
  return rate;
}

/** Transfers between accounts on two shards of the primary. */
export class Transfers {
  readonly #pair: BenchPair;
  readonly #pgbench: Pgbench;
  readonly #words: readonly string[];

  private constructor(pair: BenchPair, pgbench: Pgbench, script: string) {
    this.#pair = pair;
    this.#pgbench = pgbench;
    this.#words = ['--client=8', '--max-tries=10', `--file=${script}`];
  }

  static async prepare(pair: BenchPair, directory: string): Promise<Transfers> {
    const url = await pair.urlOf('east');
    const session = await connectTo(url);
    const { shards } = await pair.sites.east.client.cluster('shop');
    for (const [index, { shard_id: shard }] of shards.entries()) {
      const table = `account_${String(index + 1)}`;
      await session.query(
        `CREATE TABLE ${table} (id int PRIMARY KEY, balance int) WITH (shard = ${String(shard)})`,
      );
      await session.query(
        `INSERT INTO ${table} SELECT id, 0 FROM generate_series(1, ${String(accounts)}) AS id`,
      );
    }
    for (const table of ['probe', 'visit']) await session.query(`CREATE TABLE ${table} (id int PRIMARY KEY)`);
    await session.end();
    const script = join(directory, 'transfer.sql');
    await writeFile(script, transfer);
    return new Transfers(pair, await pgbenchAt(url), script);
  }

  /** The highest rate. */
  unlimited(seconds: number): Promise<number> {
    return profiled(this.#pair.sites.east, seconds, () =>
      this.#pgbench.rate([...this.#words, `--time=${String(seconds)}`]),
    );
  }

  /** At half of this rate. */
  lag(highest: number, seconds: number): Promise<Figures> {
    return this.#pair.withSessions(async (east, west) => {
      // The standby may still be behind from earlier writes.
      await lagBetween(east, west);
      const lags: number[] = [];
      const limits = [`--rate=${String(highest * shareOfRate)}`, `--time=${String(seconds)}`];
      const followed = await profiled(this.#pair.sites.west, seconds, () =>
        meanwhile(
          () => this.#pgbench.rate([...this.#words, ...limits]),
          async () => {
            lags.push(await lagBetween(east, west));
            await sleep(50 + 100 * Math.random());
          },
        ),
      );
      return {
        'followed rate, transfers/s': followed,
        'followed rate ÷ highest rate': followed / highest,
        'lag, p50, ms': percentile(lags, 50),
        'lag, p95, ms': percentile(lags, 95),
      };
    });
  }
}
