import type { Client } from 'pg';
import { expect, test } from 'vitest';
import type { ComputeNode } from '../compute-node.ts';
import { rowsAt } from '../second-compute-node.ts';
import { shardWork } from '../shard-work.ts';

interface Servers {
  readonly node: ComputeNode;
  readonly sharded: Client;
  readonly plain: Client;
}

interface Steps {
  readonly rowsOf: (session: Client, text: string) => Promise<unknown[][]>;
  /** Runs a statement now, and another one at the end of the test. */
  readonly begin: (statement: string, end: string) => Promise<void>;
}

/** Rows, columns and locks that statements do without, on the tables of index-scans.ts. */
export function testSparedWork(servers: () => Servers, { rowsOf, begin }: Steps): void {
  test('regular expressions with alternatives miss no row', async () => {
    const { sharded, plain } = servers();
    const parts = ['a1', '[0-3]', '4?', '(ab|ba|0)', '(c4c|d.)'];
    const patterns = parts.flatMap((one) =>
      parts.flatMap((two) => [`c${one}${two}e`, `^${one}${two}|c81${two}`]),
    );
    for (const pattern of patterns) {
      const query = `SELECT count(*), sum(id) FROM item WHERE name ~ '${pattern}'`;
      expect(await rowsOf(sharded, query), pattern).toEqual(await rowsOf(plain, query));
    }
  });

  test('a count through an index column fetches only the rows that are not computed', async () => {
    const { node, sharded } = servers();
    const count = "SELECT count(*)::int FROM item WHERE attrs->>'sku' >= 'S2' AND attrs->>'sku' < 'S3'";
    const sent = async (): Promise<number> => {
      const status = "SELECT (kluster.query_on_shard(1, 'SHOW SESSION STATUS LIKE ''Bytes_sent'''))[2]";
      return Number((await rowsOf(sharded, status))[0]?.[0]);
    };
    await begin('SELECT', 'DELETE FROM item WHERE id < 0');
    await rowsAt(
      node,
      1,
      `INSERT INTO \`postgres_$$_public\`.item (id, grp, email, created, attrs)
      VALUES (-1, 0, '', NOW(), '{"sku": "S2"}'), (-2, 0, '', NOW(), '{"sku": "S3"}'), (-3, 0, '', NOW(), NULL)`,
    );
    const before = await sent();
    expect(await rowsOf(sharded, count)).toEqual([[1112]]);
    expect((await sent()) - before).toBeLessThan(1112 * 15);
    const work = await shardWork(sharded, () => sharded.query(count), [1]);
    expect(work.statements).toBe(1);
    expect(work.rowsRead).toBeLessThan(1150);
  });

  test.for(['item', 'parted.item'])(
    'a change reads only the columns that it needs of the joined %s',
    async (table) => {
      const { sharded } = servers();
      const change = `EXPLAIN DELETE FROM item i USING ${table} j WHERE j.id = i.grp AND j.flag`;
      expect((await rowsOf(sharded, change)).join()).not.toContain('`essay`');
      expect((await rowsOf(sharded, `${change} RETURNING j`)).join()).toContain('`essay`');
    },
  );

  test('a change by key makes no attempt at a lock that its transaction has', async () => {
    const { sharded } = servers();
    const work = (statements: string) =>
      shardWork(
        sharded,
        () => sharded.query(`BEGIN; UPDATE item SET flag = true WHERE id = 1; ${statements}; ROLLBACK`),
        [1],
      );
    const added = async (first: string, change: string): Promise<number> =>
      (await work(`${first}; ${change}`)).rowsRead - (await work(first)).rowsRead;
    const lock = 'SELECT FROM item WHERE id IN (5, 6) FOR';
    const [update, remove] = ['UPDATE item SET flag = true WHERE id = 5', 'DELETE FROM item WHERE id = 5'];
    expect(await added(`${lock} NO KEY UPDATE`, update)).toBe(1);
    expect(await added(`${lock} UPDATE`, remove)).toBe(1);
    expect(await added(`${lock} NO KEY UPDATE`, remove)).toBeGreaterThan(1);
    expect(await added(`SAVEPOINT s; ${lock} UPDATE; ROLLBACK TO s`, update)).toBeGreaterThan(1);
    expect(await added(`ROLLBACK; BEGIN; ${lock} UPDATE; COMMIT; BEGIN`, update)).toBeGreaterThan(1);
  });
}
