import { randomInt } from 'node:crypto';
import type { Client } from 'pg';
import type { BenchOptions } from './options.ts';
import { roundsOf, shown, type Result } from './page/result.ts';
import { connectTo } from './support/application.ts';
import { BenchInstallation } from './support/installation.ts';
import { medians } from './support/statistics.ts';
import { report, type Figures } from './support/targets.ts';
import { withWorkspace } from './support/workspace.ts';

/** What it costs readers and writers when a reader never sees half of a transaction over two shards. */
const network = '127.0.67';
const addresses = { manager: `${network}.1`, machines: [`${network}.11`] };
const defaultRounds = 3;
const accounts = 1000;
const writerCount = 4;

const sum = 'SELECT (SELECT sum(balance) FROM debit) + (SELECT sum(balance) FROM credit) AS total';
const readerSettings = {
  off: 'RESET ALL; SET kluster.consistent_reads = off',
  consistent_reads: 'RESET ALL',
  repeatable_read: "RESET ALL; SET default_transaction_isolation = 'repeatable read'",
  serializable: 'RESET ALL; SET default_transaction_isolation = serializable',
} as const;

export async function benchConsistentReads(options: BenchOptions): Promise<Result> {
  return withWorkspace(addresses.machines, async (directory) => {
    const installation = await BenchInstallation.start(directory, addresses);
    await installation.run('create_cluster', { ha_mode: 'no_rep', shards: '2', nodes: '1', comps: '1' });
    const shards = (await installation.client.clusters())[0]?.shards ?? [];
    const url = await installation.urlOf('--application');
    const reader = await connectTo(url);
    for (const [index, table] of ['debit', 'credit'].entries())
      await reader.query(`CREATE TABLE ${table} (id int PRIMARY KEY, balance bigint) WITH (shard = ${String(shards[index]?.shard_id)});
        INSERT INTO ${table} SELECT generate_series(1, ${String(accounts)}), 0`);
    const writers = await Promise.all(Array.from({ length: writerCount }, () => connectTo(url)));
    const seconds = options.quick ? 0.5 : 4;
    const seen: Figures[] = [];
    for (let round = 1; round <= (options.rounds ?? defaultRounds); round += 1) {
      const figures: Record<string, number> = {};
      for (const [name, setting] of Object.entries(readerSettings)) {
        await reader.query(setting);
        const alone = await measure(reader, [], seconds / 4);
        const busy = await measure(reader, writers, seconds);
        figures[`${name}: reads per second without writers`] = alone.reads;
        for (const [figure, value] of Object.entries(busy)) figures[`${name}: ${figure} per second`] = value;
      }
      seen.push(figures);
    }
    await Promise.all([reader, ...writers].map((session) => session.end()));
    report('consistent-reads', medians(seen), {});
    return { table: tableOf(medians(seen)), method: `${roundsOf(seen.length)}.` };
  });
}

function tableOf(figures: Figures): Result['table'] {
  const names = [
    'reads per second without writers',
    'reads per second',
    'wrong sums per second',
    'transfers per second',
  ];
  return [
    ['per second', 'sums without writers', 'sums', 'of these wrong', 'transfers'],
    ...Object.keys(readerSettings).map((reader) => [
      reader,
      ...names.map((name) => shown(figures[`${reader}: ${name}`])),
    ]),
  ];
}

/** Events per second. */
async function measure(reader: Client, writers: readonly Client[], seconds: number) {
  const counts = { reads: 0, 'wrong sums': 0, transfers: 0, deadlocks: 0 };
  const begun = performance.now();
  const repeat = async (session: Client, work: () => Promise<void>): Promise<void> => {
    while (performance.now() - begun < seconds * 1000) {
      try {
        await work();
      } catch (error) {
        if (Reflect.get(Object(error), 'code') !== '40P01') throw error;
        counts.deadlocks += 1;
        await session.query('ROLLBACK');
      }
    }
  };
  const read = async (): Promise<void> => {
    const { rows } = await reader.query<{ total: string }>(sum);
    counts.reads += 1;
    if (rows[0]?.total !== '0') counts['wrong sums'] += 1;
  };
  const transfer = (session: Client) => async (): Promise<void> => {
    await session.query('BEGIN');
    await session.query('UPDATE debit SET balance = balance - 1 WHERE id = $1', [randomInt(accounts) + 1]);
    await session.query('UPDATE credit SET balance = balance + 1 WHERE id = $1', [randomInt(accounts) + 1]);
    await session.query('COMMIT');
    counts.transfers += 1;
  };
  await Promise.all([repeat(reader, read), ...writers.map((session) => repeat(session, transfer(session)))]);
  const rate = (count: number): number => (1000 * count) / (performance.now() - begun);
  const { reads, transfers, deadlocks } = counts;
  return {
    reads: rate(reads),
    'wrong sums': rate(counts['wrong sums']),
    transfers: rate(transfers),
    deadlocks: rate(deadlocks),
  };
}
