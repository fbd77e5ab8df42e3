import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { BenchOptions } from '../options.ts';
import { roundsOf, shown } from '../page/result.ts';
import { createNearAndFar } from './layout.ts';
import { figureOf, type Part } from './part.ts';
import { alternate, type Runs } from './rounds.ts';
import type { Servers } from './servers.ts';
import type { Schema, Subject } from './subject.ts';

/** A transfer between two tables, which are on one shard or on two. */
const clients = 16;
const accounts = '10000';
const tables = ['payer', 'near', 'far'] as const;
const [onOne, onTwo, ratio] = [
  'transfers per second, one shard',
  'transfers per second, two shards',
  'two shards ÷ one',
];
const atLeast = 0.6;

const script = (payee: string): string => `\\set from random(1, ${accounts})
\\set to random(1, ${accounts})
BEGIN;
UPDATE payer SET balance = balance - 1 WHERE id = :from;
UPDATE ${payee} SET balance = balance + 1 WHERE id = :to;
COMMIT;
`;

async function prepare(subject: Subject): Promise<Schema> {
  const schema = await subject.createSchema('transfers');
  await schema.withSession(async (session) => {
    await createNearAndFar(subject, session, tables, 'id int PRIMARY KEY, balance bigint NOT NULL');
    for (const table of tables) {
      await session.query(`INSERT INTO ${table} SELECT id, 0 FROM generate_series(1, ${accounts}) id`);
      await session.query(`VACUUM ANALYZE ${table}`);
    }
  });
  return schema;
}

const faultsOf = (schema: Schema): Promise<readonly string[]> =>
  schema.withSession(async (session) => {
    let money = 0;
    for (const table of tables)
      money += Number(
        (await session.query<{ sum: string }>(`SELECT sum(balance) FROM ${table}`)).rows[0]?.sum,
      );
    return money === 0
      ? []
      : [`${schema.subject.name}: the balances add up to ${String(money)} after the transfers`];
  });

export async function measureTransfers(servers: Servers, { rounds = 3, quick }: BenchOptions): Promise<Part> {
  const seconds = quick ? 1 : 3;
  const subjects = servers.all.filter(({ kind }) => kind !== 'plain');
  const schemas: Schema[] = [];
  const runs: Runs = new Map();
  for (const subject of subjects) {
    const schema = await prepare(subject);
    schemas.push(schema);
    for (const [what, payee] of [
      [onOne, 'near'],
      [onTwo, 'far'],
    ] as const) {
      const file = join(servers.directory, `${payee}.sql`);
      await writeFile(file, script(payee));
      runs.set(figureOf(what, subject.name), (time) => schema.rate(clients, time, `--file=${file}`));
    }
  }
  const ratios = subjects.map(
    ({ name }) => [figureOf(ratio, name), [figureOf(onTwo, name), figureOf(onOne, name)]] as const,
  );
  const figures = await alternate(runs, { rounds, seconds }, Object.fromEntries(ratios));
  const rates = subjects.map(({ name, title }) => `${title} makes ${shown(figures[figureOf(onOne, name)])}`);
  return {
    work: 'transfers on two shards ÷ on one',
    cell: (subject) => (subjects.includes(subject) ? shown(figures[figureOf(ratio, subject.name)]) : ''),
    target: `≥ ${String(atLeast)}`,
    method: `Transfers: ${roundsOf(rounds)} of ${String(seconds)} s. On one shard, ${rates.join(' and ')} per second.`,
    figures,
    targets: { [figureOf(ratio, servers.kluster.name)]: { atLeast } },
    faults: (await Promise.all(schemas.map(faultsOf))).flat(),
  };
}
