import { setTimeout as sleep } from 'node:timers/promises';
import { Client, DatabaseError, type ClientConfig } from 'pg';
import { expect } from 'vitest';
import { errorText } from '../../../src/base/core/errors/kluster-error.ts';
import { eventually } from '../catalog/catalog-probe.ts';
import { contentOf } from '../lifetime/content.ts';
import { attempt, isPassing, selectSerials, shown, type Outcome } from '../lifetime/twins.ts';

const patienceMs = 240_000;
const refused = '25006';
/** It changes no row, but it is a write. */
const emptyWrite = 'DELETE FROM ledger WHERE id < 0';

export interface Door {
  readonly side: 'source' | 'cluster';
  readonly address: ClientConfig;
}

/** Keeps a session with each server as long as it works, so that sessions live through the switches. */
class Sessions {
  readonly #open = new Map<Door, Client>();

  async through<T>(door: Door, use: (session: Client) => Promise<T>): Promise<T> {
    const session = this.#open.get(door) ?? (await this.#connect(door));
    try {
      return await use(session);
    } catch (error) {
      await session.query('ROLLBACK').catch(() => {
        this.#open.delete(door);
        return session.end();
      });
      throw error;
    }
  }

  async #connect(door: Door): Promise<Client> {
    const options = '-c timezone=UTC -c lc_monetary=C -c client_min_messages=error';
    const session = new Client({ ...door.address, options, query_timeout: patienceMs });
    session.on('error', () => undefined);
    await session.connect();
    this.#open.set(door, session);
    return session;
  }

  async close(): Promise<void> {
    await Promise.allSettled([...this.#open.values()].map((session) => session.end()));
  }
}

/**
 * An application that is not told where the writes are: it tries the source and all compute nodes until one accepts them. A plain
 * PostgreSQL gets each transaction once.
 */
export class Application {
  readonly plain: Client;
  /** The sides that have accepted writes, in the order of time and without repetitions. */
  readonly sides: Door['side'][] = [];
  readonly #doors: readonly Door[];
  readonly #writing = new Sessions();
  readonly #watching = new Sessions();
  #turn = 0;
  #transactions = 0;

  constructor(plain: Client, doors: readonly Door[]) {
    this.plain = plain;
    this.#doors = doors;
  }

  /** The source cannot refuse nextval() alone. */
  serials(table: string, count: number): Promise<readonly string[]> {
    return this.#anywhere(async (session) => {
      await session.query(`BEGIN; ${emptyWrite}`);
      const { rows } = await session.query<{ v: string }>(selectSerials, [table, count]);
      await session.query('COMMIT');
      return rows.map(({ v }) => v);
    });
  }

  /** @returns whether it was committed */
  async write(changes: readonly string[]): Promise<boolean> {
    this.#transactions += 1;
    const statements = [`INSERT INTO ledger VALUES (${String(this.#transactions)})`, ...changes];
    const expected = await attempt(this.plain, statements);
    const found = await this.#commit(statements, expected);
    const errors = [found, expected].filter((one) => one instanceof DatabaseError).map(errorText);
    expect(shown(found), [...changes.map((change) => change.slice(0, 1500)), ...errors].join('\n')).toBe(
      shown(expected),
    );
    const isCommitted = !(found instanceof DatabaseError);
    await this.plain.query(isCommitted ? 'COMMIT' : 'ROLLBACK');
    return isCommitted;
  }

  #commit(statements: readonly string[], expected: Outcome): Promise<Outcome> {
    let mayBeCommitted = false;
    return this.#anywhere(async (session, side) => {
      const found = await attempt(session, statements);
      if (!(found instanceof DatabaseError)) {
        mayBeCommitted = true;
        await session.query('COMMIT');
        return found;
      }
      await session.query('ROLLBACK');
      if (mayBeCommitted && found.constraint === 'ledger_pkey') {
        // Its parts on other shards may still be prepared.
        await this.expectEqual(side);
        return expected;
      }
      // Class 42: the cluster does not have the tables yet.
      if (isPassing(found) || found.code === refused || found.code?.startsWith('42') === true) throw found;
      return found;
    });
  }

  async #anywhere<T>(use: (session: Client, side: Door['side']) => Promise<T>): Promise<T> {
    const deadline = performance.now() + patienceMs;
    for (; ; await sleep(100)) {
      const door = this.#doors[this.#turn % this.#doors.length] ?? expect.fail('there is no server');
      // Compute nodes take turns.
      if (door.side === 'cluster') this.#turn += 1;
      try {
        return await this.#writing.through(door, (session) => use(session, door.side));
      } catch (error) {
        if (performance.now() > deadline || (error instanceof Error && error.name === 'AssertionError'))
          throw error;
        if (door.side === 'source') this.#turn += 1;
      }
    }
  }

  /** Tries a write on one server after the other, until the signal is aborted, and records the sides that accept it. */
  async watchSides(signal: AbortSignal): Promise<void> {
    for (; !signal.aborted; await sleep(100))
      for (const door of this.#doors) {
        const isAccepted = await this.#watching
          .through(door, (session) => session.query(emptyWrite))
          .then(
            () => true,
            () => false,
          );
        if (isAccepted && this.sides.at(-1) !== door.side) this.sides.push(door.side);
      }
  }

  /** Waits until the servers of a side have the definitions and rows of the plain PostgreSQL. Nobody may write meanwhile. */
  async expectEqual(side: Door['side'], withinMs = patienceMs): Promise<void> {
    const expected = await contentOf(this.plain);
    for (const door of this.#doors.filter((one) => one.side === side))
      await eventually(
        async () => expect(await this.#writing.through(door, contentOf), `the ${side}`).toEqual(expected),
        withinMs,
      );
  }

  async close(): Promise<void> {
    await Promise.all([this.#writing.close(), this.#watching.close()]);
  }
}
