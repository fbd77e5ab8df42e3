import type { SqlSession } from '../../src/base/engines/sql.ts';

/**
 * Content of a row of 1 KiB. Half of it compresses well, like normal texts and numbers.
 * @param seed an SQL expression; the same seed gives the same content
 */
const contentOf = (seed: string): string => {
  const parts = [1, 2, 3, 4].map((part) => `SHA2(CONCAT(${seed}, ' ', ${String(part)}), 512)`);
  return `CONCAT(${parts.join(', ')}, REPEAT('kluster ', 60))`;
};
const rowsPerMebibyte = 1000;
const rowsAtOnce = 20_000;

/** The table that is backed up. */
export class Rows {
  readonly #session: SqlSession;
  #count = 0;
  #changes = 0;

  constructor(session: SqlSession) {
    this.#session = session;
  }

  get count(): number {
    return this.#count;
  }

  async create(megabytes: number): Promise<void> {
    await this.#session.query('CREATE DATABASE bench');
    await this.#session.query('CREATE TABLE bench.numbers (n INT PRIMARY KEY)');
    await this.#session.query(`SET cte_max_recursion_depth = ${String(rowsAtOnce)}`);
    await this.#session.query(
      `INSERT INTO bench.numbers WITH RECURSIVE n (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM n WHERE n < ${String(rowsAtOnce)})
       SELECT n FROM n`,
    );
    await this.#session.query(
      'CREATE TABLE bench.item (id INT PRIMARY KEY, k INT NOT NULL, content VARCHAR(1000) NOT NULL, KEY (k))',
    );
    // Each server computes the rows. Sending and logging them takes twice as long.
    await this.#session.query("SET SESSION binlog_format = 'STATEMENT'");
    await this.add(megabytes * rowsPerMebibyte);
    await this.#session.query("SET SESSION binlog_format = 'ROW'");
  }

  async add(rows: number): Promise<void> {
    for (let left = rows; left > 0; left -= rowsAtOnce) {
      const added = Math.min(left, rowsAtOnce);
      const id = `n + ${String(this.#count)}`;
      await this.#session.query(
        `INSERT INTO bench.item SELECT ${id}, CRC32(${id}) >> 1, ${contentOf(id)} FROM bench.numbers WHERE n <= ${String(added)}`,
      );
      this.#count += added;
    }
  }

  /** Changes a hundredth of the rows, each time in another range, and adds the same number of rows. */
  async change(): Promise<void> {
    const changed = Math.ceil(this.#count / 100);
    this.#changes += 1;
    const from = Math.floor(this.#count / (1 + this.#changes));
    await this.#session.execute(
      `UPDATE bench.item SET content = ${contentOf('RAND()')} WHERE id > ? AND id <= ?`,
      [from, from + changed],
    );
    await this.add(changed);
  }
}
