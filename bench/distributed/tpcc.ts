import { setTimeout as sleep } from 'node:timers/promises';
import { consistencyConditions, stockCondition, violations } from '../../test/support/tpcc/conditions.ts';
import { loadTpcc } from '../../test/support/tpcc/load.ts';
import { fullSize, tpccTables, type TpccSize } from '../../test/support/tpcc/schema.ts';
import type { BenchOptions } from '../options.ts';
import { roundsOf, shown } from '../page/result.ts';
import { createByWarehouse } from './layout.ts';
import { besideCitus, figureOf, toPeer, type Part } from './part.ts';
import { alternate, announced, type Runs } from './rounds.ts';
import { shardCount, type Servers } from './servers.ts';
import type { Schema, Subject } from './subject.ts';
import { runGoTpc, runOwnDriver, type Tally } from './tpcc-drivers.ts';

/** TPC-C with one warehouse on each shard. */
export const orderRate = 'tpmC';
const statementsOfTransaction = 'statements on the shards for each transaction';
const clients = 4;
const quickSize = { items: 1000, customers: 30 };
/** A few deadlocks are normal. */
const mostFailures = 0.01;

/** The tables of TPC-C on a server, and what the clients have done with them. */
export class OrderSystem {
  readonly schema: Schema;
  readonly size: TpccSize;
  readonly #tallies: Tally[] = [];

  private constructor(schema: Schema, size: TpccSize) {
    this.schema = schema;
    this.size = size;
  }

  static async load(subject: Subject, size: TpccSize): Promise<OrderSystem> {
    const schema = await subject.createSchema('tpcc');
    await announced(`${subject.name}: TPC-C loaded`, () =>
      schema.withSessions(2, async (sessions) => {
        await createByWarehouse(subject, sessions[0], tpccTables, size.warehouses);
        await loadTpcc(sessions, size);
      }),
    );
    return new OrderSystem(schema, size);
  }

  /** @returns its tpmC */
  count(tally: Tally): number {
    this.#tallies.push(tally);
    return tally.tpmC;
  }

  get transactions(): number {
    return this.#tallies.reduce((sum, { transactions }) => sum + transactions, 0);
  }

  async faults(driver: 'own' | 'go-tpc'): Promise<readonly string[]> {
    const { name } = this.schema.subject;
    const conditions = {
      ...consistencyConditions(this.size),
      ...(driver === 'own' && stockCondition(this.size)),
    };
    const violated = await announced(`${name}: TPC-C checked`, () =>
      this.schema.withSession((session) => violations(session, conditions)),
    );
    const errors = this.#tallies.flatMap((tally) => tally.errors);
    const failed = `${String(errors.length)} of ${String(this.transactions)} transactions failed, such as: ${errors[0] ?? ''}`;
    if (errors.length > 0) console.error(`${name}: ${failed}`);
    const tooMany = errors.length > mostFailures * this.transactions ? [failed] : [];
    return [...violated, ...tooMany].map((fault) => `${name}, TPC-C: ${fault}`);
  }
}

/** Of all sessions, since the start of the shards. */
const statementsOnShards = (schema: Schema): Promise<number> =>
  schema.withSession(async (session) => {
    const { rows } = await session.query<{ sum: string }>(
      'SELECT sum(fields[2]::bigint) FROM kluster.shards(), kluster.query_on_shard(id, $1) AS fields',
      ["SHOW GLOBAL STATUS LIKE 'Questions'"],
    );
    return Number(rows[0]?.sum);
  });

/** The statistics of changed tables are renewed when the changes have stopped, which would slow the next server. */
const samplesEnd = (schema: Schema): Promise<void> =>
  schema.withSessions(schema.ports.length, async (sessions) => {
    const working = "SELECT FROM pg_stat_activity WHERE backend_type = 'kluster statistics worker'";
    for (let [seconds, idle] = [0, 0]; seconds < 20 && idle < 3; seconds += 1) {
      await sleep(1000);
      const workers = await Promise.all(sessions.map((session) => session.query(working)));
      idle = workers.every(({ rowCount }) => rowCount === 0) ? idle + 1 : 0;
    }
  });

export async function measureTpcc(
  servers: Servers,
  { rounds = 3, quick, goTpc }: BenchOptions,
): Promise<Part> {
  const size = { warehouses: shardCount, ...(quick && goTpc === undefined ? quickSize : fullSize) };
  const timing = { rounds, seconds: quick ? 2 : 12 };
  const systems: OrderSystem[] = [];
  const runs: Runs = new Map();
  let [statements, transactions] = [0, 0];
  for (const subject of servers.all) {
    const system = await OrderSystem.load(subject, size);
    const { schema } = system;
    systems.push(system);
    const drive = (seconds: number): Promise<Tally> =>
      goTpc === undefined
        ? runOwnDriver(schema, { size, clients, seconds })
        : runGoTpc({ file: goTpc, directory: servers.directory }, schema, { size, clients, seconds });
    runs.set(figureOf(orderRate, subject.name), async (seconds) => {
      if (subject !== servers.kluster) return system.count(await drive(seconds));
      const before = await statementsOnShards(schema);
      const tally = await drive(seconds);
      statements += (await statementsOnShards(schema)) - before;
      transactions += tally.transactions;
      await samplesEnd(schema);
      return system.count(tally);
    });
  }
  const rates = await alternate(runs, timing, toPeer(orderRate));
  const faults = await Promise.all(
    systems.map((system) => system.faults(goTpc === undefined ? 'own' : 'go-tpc')),
  );
  const figures = { ...rates, [statementsOfTransaction]: statements / transactions };
  return {
    work: 'TPC-C, tpmC',
    ...besideCitus(servers, orderRate, figures, 1.1),
    method:
      `TPC-C: ${roundsOf(rounds)} of ${String(timing.seconds)} s with ${goTpc === undefined ? "the project's driver" : 'go-tpc'}. ` +
      `Kluster sends ${shown(figures[statementsOfTransaction])} statements to its shards for each transaction.`,
    faults: faults.flat(),
  };
}
