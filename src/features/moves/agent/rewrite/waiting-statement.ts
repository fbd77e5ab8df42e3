import { textArray } from '../../../../base/engines/postgres/text-array.ts';
import { textOf, type SqlSession } from '../../../../base/engines/sql.ts';

/** It has succeeded, failed or was cancelled. Its client knows which. */
export class StatementEnded extends Error {}

export interface Answer {
  /** `ok`, or what `compute/src/definitions/rewrite/` names for the order. */
  readonly state: string;
  readonly words: readonly string[];
}

/** An ALTER TABLE that waits for orders, which `compute/src/definitions/rewrite/rewrite_orders.h` lists. */
export class WaitingStatement {
  readonly #session: SqlSession;
  readonly #address: readonly [number, string];

  /** @param session with the compute node of the statement */
  constructor(session: SqlSession, { mailbox, token }: { readonly mailbox: number; readonly token: string }) {
    this.#session = session;
    this.#address = [mailbox, token];
  }

  /** @throws StatementEnded */
  async order(words: readonly (string | number)[]): Promise<Answer> {
    const rows = await this.#session.rows('SELECT word FROM kluster.order_rewrite($1, $2, $3) AS word', [
      ...this.#address,
      textArray(words.map(String)),
    ]);
    const [state, ...rest] = rows.map((row) => textOf(row, 'word'));
    if (state === undefined) throw new StatementEnded('the statement has ended');
    return { state, words: rest };
  }
}
