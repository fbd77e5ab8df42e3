import type { BenchOptions } from '../options.ts';
import { roundsOf, shown } from '../page/result.ts';
import { createByHash } from './layout.ts';
import { besideCitus, figureOf, toPeer, type Part } from './part.ts';
import { alternate, announced, type Runs } from './rounds.ts';
import { shardCount, type Servers } from './servers.ts';
import type { Subject } from './subject.ts';

/** `pgbench -S`: one row by its primary key. */
export const lookupRate = 'lookups per second';
const clients = 16;
const accounts = {
  name: 'pgbench_accounts',
  key: 'aid',
  columns: 'aid int PRIMARY KEY, bid int, abalance int, filler char(84)',
};

/**
 * Makes the tables that `pgbench -S` reads, at scale 1.
 * @param partitions 0: an ordinary table
 * @returns what measures them
 */
export async function prepareLookups(
  subject: Subject,
  partitions: number,
): Promise<(seconds: number) => Promise<number>> {
  const schema = await subject.createSchema(`lookups_${String(partitions)}`);
  await announced(`${subject.name}: accounts in ${String(partitions)} partitions loaded`, () =>
    schema.withSession(async (session) => {
      // pgbench counts its rows to learn the scale.
      await session.query('CREATE TABLE pgbench_branches (bid int PRIMARY KEY)');
      await session.query('INSERT INTO pgbench_branches VALUES (1)');
      await (partitions === 0
        ? session.query(`CREATE TABLE ${accounts.name} (${accounts.columns})`)
        : createByHash(subject, session, accounts, partitions));
      await session.query(
        `INSERT INTO ${accounts.name} SELECT aid, 1, 0, '' FROM generate_series(1, 100000) aid`,
      );
      await session.query(`VACUUM ANALYZE ${accounts.name}`);
    }),
  );
  return (seconds) => schema.rate(clients, seconds, '--select-only');
}

export async function measureLookups(servers: Servers, { rounds = 3, quick }: BenchOptions): Promise<Part> {
  const [seconds, many] = quick ? [1, 8] : [3, 256];
  const runs: Runs = new Map();
  for (const subject of servers.all)
    runs.set(figureOf(lookupRate, subject.name), await prepareLookups(subject, shardCount));
  const [whole, split] = [figureOf(lookupRate, 'no partitions'), figureOf(lookupRate, 'many partitions')];
  runs.set(whole, await prepareLookups(servers.kluster, 0));
  runs.set(split, await prepareLookups(servers.kluster, many));
  const figures = await alternate(runs, { rounds, seconds }, toPeer(lookupRate));
  return {
    work: '`pgbench -S`, per second',
    ...besideCitus(servers, lookupRate, figures, 1.3),
    method:
      `pgbench: ${roundsOf(rounds)} of ${String(seconds)} s. ` +
      `Kluster makes ${shown(figures[whole])} lookups per second without partitions, and ${shown(figures[split])} with ${String(many)}.`,
    faults: [],
  };
}
