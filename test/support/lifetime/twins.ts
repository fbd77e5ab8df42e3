import { setTimeout as sleep } from 'node:timers/promises';
import { Client, DatabaseError, type ClientConfig } from 'pg';
import { expect } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { eventually } from '../catalog/catalog-probe.ts';
import { contentOf, type Content } from './content.ts';

/** In ms; a shard gets a primary within this time, also on a busy machine. */
const patienceMs = 180_000;

export async function connect(config: ClientConfig): Promise<Client> {
  return eventually(async () => {
    const options = '-c timezone=UTC -c lc_monetary=C';
    const client = new Client({ ...config, options, query_timeout: patienceMs });
    // The next statement fails too.
    client.on('error', () => undefined);
    await client.connect();
    return client;
  }, patienceMs);
}

/** The numbers of changed rows, or the error. */
export type Outcome = readonly number[] | DatabaseError;

/** Leaves the transaction open, with all constraints checked. */
export async function attempt(session: Client, statements: readonly string[]): Promise<Outcome> {
  const counts: number[] = [];
  try {
    await session.query('BEGIN');
    for (const statement of statements) counts.push((await session.query(statement)).rowCount ?? 0);
    await session.query('SET CONSTRAINTS ALL IMMEDIATE');
    return counts;
  } catch (error) {
    if (error instanceof DatabaseError) return error;
    throw error;
  }
}

/** Only the class of an error counts, because a row can violate several constraints. */
export const shown = (outcome: Outcome): string =>
  outcome instanceof DatabaseError ? `error ${(outcome.code ?? '').slice(0, 2)}` : outcome.join();

/** Errors after which an application repeats its transaction. */
export const isPassing = ({ code = '' }: DatabaseError): boolean => /^(08|40|57P)/.test(code);

export const withoutShard = (statement: string): string =>
  statement
    .replace(/ WITH \((shard|distribute_by) = [\w, =]+\)$/, '')
    .replace(/ SET \(distribute_by = [\w, =]+\)$/, ' RESET (distribute_by)');

export const selectSerials =
  "SELECT nextval(pg_get_serial_sequence($1, 'serial')) AS v FROM generate_series(1, $2)";

/** A cluster, and a plain PostgreSQL that gets the same statements. Its methods must not run at the same time. */
export class Twins {
  readonly plain: Client;
  readonly #addresses: readonly ClientConfig[];
  #nodes: readonly Client[] = [];
  #turn = 0;
  #transactions = 0;

  /** Call `reconnect` before anything else. */
  constructor(plain: Client, addresses: readonly ClientConfig[]) {
    this.plain = plain;
    this.#addresses = addresses;
  }

  /** A further session on a compute node, which the caller closes. */
  connect(node: number): Promise<Client> {
    return connect(this.#addresses[node] ?? expect.fail('there is no such compute node'));
  }

  async reconnect(): Promise<void> {
    await Promise.allSettled(this.#nodes.map((session) => session.end()));
    this.#nodes = await Promise.all(this.#addresses.map((address) => connect(address)));
  }

  /** Runs statements in the database `postgres`, on the compute nodes in turn, without the usual sessions. */
  async fromOutside(statements: readonly string[]): Promise<void> {
    await Promise.all(this.#nodes.map((session) => session.end()));
    for (const [at, statement] of statements.entries()) {
      const session = await connect({
        ...this.#addresses[at % this.#addresses.length],
        database: 'postgres',
      });
      try {
        await session.query(statement);
      } finally {
        await session.end();
      }
    }
    await this.reconnect();
  }

  /** The compute nodes take turns. */
  node(): Client {
    this.#turn += 1;
    return this.#nodes[this.#turn % this.#nodes.length] ?? expect.fail('there is no compute node');
  }

  /** Values of the column `serial` of a table, from the cluster. */
  async serials(table: string, count: number): Promise<readonly string[]> {
    const { rows } = await eventually(
      () => this.node().query<{ v: string }>(selectSerials, [table, count]),
      patienceMs,
    );
    return rows.map(({ v }) => v);
  }

  /** Runs DDL that both must accept. */
  async define(statements: readonly string[]): Promise<void> {
    for (const statement of statements) expect(await this.tryToDefine(statement), statement).toBeNull();
  }

  /**
   * Runs DDL on both, or on none.
   * @returns why PostgreSQL refuses it, or why compute nodes do not support it; null if it is done
   */
  async tryToDefine(statement: string): Promise<string | null> {
    const expected = await attempt(this.plain, [withoutShard(statement)]);
    let refusal = expected instanceof DatabaseError ? expected.message : null;
    try {
      if (refusal === null) await this.node().query(statement);
    } catch (error) {
      refusal = errorText(error);
      if (!(error instanceof DatabaseError) || error.code !== '0A000')
        throw new Error(`${statement}: ${refusal}`, { cause: error });
    } finally {
      await this.plain.query(refusal === null ? 'COMMIT' : 'ROLLBACK');
    }
    return refusal;
  }

  /**
   * Runs a transaction exactly once on both. Both must change the same numbers of rows, or refuse it.
   * @param isExcused whether only the cluster may refuse it with this error
   * @returns whether it was committed
   */
  async write(changes: readonly string[], isExcused: (error: DatabaseError) => boolean): Promise<boolean> {
    this.#transactions += 1;
    const statements = [`INSERT INTO ledger VALUES (${String(this.#transactions)})`, ...changes];
    const expected = await attempt(this.plain, statements);
    let isCommitted = false;
    try {
      const found = await this.#commit(statements, expected);
      if (found instanceof DatabaseError && isExcused(found)) return false;
      const errors = [found, expected].filter((one) => one instanceof DatabaseError).map(errorText);
      const context = [...changes.map((change) => change.slice(0, 1500)), ...errors].join('\n');
      expect(shown(found), context).toBe(shown(expected));
      isCommitted = !(found instanceof DatabaseError);
      return isCommitted;
    } finally {
      await this.plain.query(isCommitted ? 'COMMIT' : 'ROLLBACK');
    }
  }

  async #commit(statements: readonly string[], expected: Outcome): Promise<Outcome> {
    const session = this.node();
    const deadline = performance.now() + patienceMs;
    for (let isUnknown = false; ; await sleep(200)) {
      let found = await attempt(session, statements);
      try {
        await session.query(found instanceof DatabaseError ? 'ROLLBACK' : 'COMMIT');
      } catch (error) {
        if (!(error instanceof DatabaseError)) throw error;
        [found, isUnknown] = [error, true];
      }
      if (!(found instanceof DatabaseError)) return found;
      if (isUnknown && found.constraint === 'ledger_pkey') {
        // An earlier attempt was committed. Its parts on other shards may still be prepared.
        await this.expectEqual(patienceMs);
        return expected;
      }
      if (!isPassing(found) || performance.now() > deadline) return found;
    }
  }

  /** Compares each compute node with PostgreSQL, and returns the content. */
  async expectEqual(withinMs = 0): Promise<Content> {
    const expected = await contentOf(this.plain);
    for (const node of this.#nodes)
      await eventually(async () => expect(await contentOf(node)).toEqual(expected), withinMs);
    return expected;
  }

  async close(): Promise<void> {
    await Promise.all([this.plain, ...this.#nodes].map((session) => session.end()));
  }
}
