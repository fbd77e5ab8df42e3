import { DatabaseError, type Client } from 'pg';
import { Inputs, type TransactionKind } from './inputs.ts';
import type { TpccSize } from './schema.ts';
import { delivery, newOrder, orderStatus, payment, stockLevel } from './transactions.ts';
import type { PlacedOrder, Query } from './transactions.ts';

/** How often another warehouse supplies a line of an order, and is the home of a customer who pays. */
export interface RemoteShares {
  readonly lines: number;
  readonly payments: number;
}

export interface Outcome {
  readonly kind: TransactionKind;
  /** Of a New-Order that came as far as its COMMIT. */
  readonly order: PlacedOrder | undefined;
  /** Without one, the transaction has ended as it should. */
  readonly error?: DatabaseError;
}

const specifiedShares: RemoteShares = { lines: 0.01, payments: 0.15 };

/** Runs the transactions of TPC-C in a session, with prepared statements and without pauses. */
export class Terminal {
  readonly #session: Client;
  readonly #inputs: Inputs;
  readonly #remote: RemoteShares;
  readonly #names = new Map<string, string>();

  /** @param number decides its warehouse and its inputs */
  constructor(session: Client, size: TpccSize, number: number, remote = specifiedShares) {
    this.#session = session;
    this.#inputs = new Inputs(size, number);
    this.#remote = remote;
  }

  /** Throws if the session is lost, or if the rows are not as they must be. */
  async next(): Promise<Outcome> {
    const kind = this.#inputs.kind();
    let order: PlacedOrder | undefined;
    try {
      await this.#session.query('BEGIN');
      if (kind === 'newOrder') order = await newOrder(this.#query, this.#inputs, this.#remote.lines);
      else if (kind === 'payment') await payment(this.#query, this.#inputs, this.#remote.payments);
      else await { orderStatus, delivery, stockLevel }[kind](this.#query, this.#inputs);
      await this.#session.query(kind === 'newOrder' && order === undefined ? 'ROLLBACK' : 'COMMIT');
      return { kind, order };
    } catch (error) {
      await this.#session.query('ROLLBACK');
      if (!(error instanceof DatabaseError)) throw error;
      return { kind, order, error };
    }
  }

  readonly #query: Query = async (text, ...values) => {
    const name = this.#names.get(text) ?? `s${String(this.#names.size)}`;
    this.#names.set(text, name);
    return (await this.#session.query<Record<string, unknown>>({ name, text, values: [...values] })).rows;
  };
}
