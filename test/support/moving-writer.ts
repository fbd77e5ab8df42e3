import { errorText } from '../../src/base/core/errors/kluster-error.ts';
import type { SqlSession } from '../../src/base/engines/sql.ts';

/** Rows of the table `accounts`, numbered from 0. */
export const accounts = 40;
/** The balance of each account at first. */
export const money = 1000;

/** The tables that `writeMoving` uses, on two shards. */
export const writtenTables = (first: number, second: number): readonly string[] => [
  `CREATE TABLE accounts (id int PRIMARY KEY, balance bigint) WITH (shard = ${String(first)})`,
  `CREATE TABLE audit (id bigint PRIMARY KEY, note text) WITH (shard = ${String(first)})`,
  `CREATE TABLE elsewhere (id int PRIMARY KEY, balance bigint) WITH (shard = ${String(second)})`,
  `CREATE TABLE orders (id bigint PRIMARY KEY) WITH (shard = ${String(first)})`,
  'CREATE TABLE lines (id bigint PRIMARY KEY, "order" bigint REFERENCES orders ON DELETE CASCADE)',
  `INSERT INTO accounts SELECT i, ${String(money)} FROM generate_series(0, ${String(accounts - 1)}) i`,
  'INSERT INTO elsewhere SELECT i, 0 FROM generate_series(1, 4) i',
  "INSERT INTO audit SELECT -i, repeat('x', 100) FROM generate_series(1, 5000) i",
];

export interface Written {
  readonly acknowledged: number[];
  readonly failures: string[];
}

/** Writes rows, and moves money within the table and to a table on the other shard, in one session. */
export async function writeMoving(
  own: SqlSession,
  writer: number,
  going: { readonly on: boolean },
): Promise<Written> {
  const written: Written = { acknowledged: [], failures: [] };
  await own.query('PREPARE credit (int, int) AS UPDATE accounts SET balance = balance + $2 WHERE id = $1');
  for (let n = 0; going.on && written.failures.length < 5; n += 1) {
    const [from, to] = [(n * 7 + writer) % accounts, (n * 13 + 5) % accounts];
    try {
      const number = writer * 1_000_000 + n;
      await own.rows('INSERT INTO audit (id, note) VALUES ($1, $2)', [number, `n${String(n)}`]);
      written.acknowledged.push(number);
      await own.query(
        `BEGIN; INSERT INTO orders VALUES (${String(number)}); INSERT INTO lines VALUES (${String(number)}, ${String(number)}); COMMIT`,
      );
      // Deletes the line too.
      if (n % 2 === 1) await own.query(`DELETE FROM orders WHERE id = ${String(number)}`);
      await own.query(
        `BEGIN; EXECUTE credit (${String(Math.min(from, to))}, -1); EXECUTE credit (${String(Math.max(from, to))}, 1); COMMIT`,
      );
      if (n % 3 === 0)
        await own.query(
          `BEGIN; EXECUTE credit (${String(from)}, -1); UPDATE elsewhere SET balance = balance + 1 WHERE id = ${String(writer)}; COMMIT`,
        );
    } catch (error) {
      written.failures.push(errorText(error));
      await own.query('ROLLBACK');
    }
    // A short pause, because the machine is busy.
    await new Promise((resolve) => setTimeout(resolve, 40));
  }
  return written;
}
