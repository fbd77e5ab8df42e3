import { beforeAll, describe, expect, test } from 'vitest';
import { startComputeNode, type ComputeNode } from '../../support/compute-node.ts';
import { shardWork } from '../../support/shard-work.ts';

let node: ComputeNode;

beforeAll(async () => {
  node = await startComputeNode(25_871, ['autovacuum=off'], { hasLogs: true });
});

const merge = (table: string, source: string): string =>
  `MERGE INTO ${table} USING ${source} AS s (g) ON id = g WHEN MATCHED AND g % 3 = 0 THEN DELETE
     WHEN MATCHED THEN UPDATE SET n = n + 1 WHEN NOT MATCHED THEN INSERT VALUES (g, 0)`;

describe.each([
  ['ordinary', 'shard = 1'],
  ['distributed', 'distribute_by = id, partitions = 4'],
])('%s tables', { timeout: 300_000 }, (table, options) => {
  test('MERGE sends batches, and reads only the rows that its source needs', async () => {
    const session = await node.session();
    await session.query(`CREATE TABLE ${table} (id int PRIMARY KEY, n int) WITH (${options})`);
    await session.query(`INSERT INTO ${table} SELECT g, 0 FROM generate_series(2, 100000, 2) g`);
    await session.query(`ANALYZE ${table}`);
    const all = await shardWork(session, () => session.query(merge(table, 'generate_series(1, 100000)')));
    expect(all.statements).toBeLessThan(1500);
    const { rows } = await session.query(`SELECT count(*)::int, sum(n)::int FROM ${table}`);
    expect(rows).toEqual([{ count: 83_334, sum: 33_334 }]);
    const few = await shardWork(session, () => session.query(merge(table, 'generate_series(1, 50)')));
    expect(few.rowsRead).toBeLessThan(1000);
    expect(few.statements).toBeLessThan(60);
  });

  test('prepared MERGEs lose no update while definitions change', async () => {
    const name = `${table}_counter`;
    const owner = await node.session();
    await owner.query(`CREATE TABLE ${name} (id int PRIMARY KEY, n int) WITH (${options})`);
    await owner.query(`INSERT INTO ${name} VALUES (1, 0)`);
    const count = async (): Promise<void> => {
      const session = await node.session();
      for (let turn = 0; turn < 200; turn += 1)
        await session.query({
          name: turn % 2 === 0 ? name : '',
          text: merge(name, '(VALUES ($1::int))'),
          values: [1],
        });
    };
    const define = async (): Promise<void> => {
      for (let turn = 0; turn < 10; turn += 1)
        for (const sql of [
          `ALTER TABLE ${name} ADD c${String(turn)} int`,
          `ANALYZE ${name}`,
          `GRANT SELECT ON ${name} TO PUBLIC`,
        ])
          await owner.query(sql);
    };
    await Promise.all([count(), count(), count(), define()]);
    expect((await owner.query(`SELECT n FROM ${name}`)).rows).toEqual([{ n: 600 }]);
  });

  test('parameters of a range cannot name single rows of a table with a key', async () => {
    const session = await node.session();
    await session.query(`CREATE TABLE ${table}_single (id int PRIMARY KEY) WITH (${options})`);
    await session.query('SET plan_cache_mode = force_generic_plan');
    const sql = `SELECT id FROM ${table}_single WHERE ctid BETWEEN $1 AND $1`;
    await expect(session.query(sql, ['(0,2)'])).rejects.toMatchObject({ code: '0A000' });
  });

  test.each([
    ['keyed', 'PRIMARY KEY'],
    ['keyless', ''],
  ])('ranges of ctid share one scan: %s', async (suffix, key) => {
    const name = `${table}_${suffix}`;
    const total = 140_000;
    const [first, second] = [await node.session(), await node.session()];
    await first.query(`CREATE TABLE ${name} (id int ${key}) WITH (${options})`);
    await first.query(`INSERT INTO ${name} SELECT generate_series(1, $1::int)`, [total]);
    await first.query(`ANALYZE ${name}`);
    const pages = async (columns: string): Promise<number | undefined> => {
      const sql = `SELECT ${columns} FROM pg_class WHERE relname = $1`;
      return (await first.query<{ relpages: number }>(sql, [name])).rows[0]?.relpages;
    };
    expect(await pages('relpages')).toBeGreaterThan(1000);
    // The names by which DuckDB's query is known.
    expect(await pages('0 AS namespace_id, relpages, 0 AS type_modifier, 0 AS ndim')).toBe(1000);
    for (const session of [first, second])
      await session.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    const { rows } = await first.query<{ id: string }>('SELECT pg_export_snapshot() AS id');
    await second.query(`SET TRANSACTION SNAPSHOT '${rows[0]?.id ?? ''}'`);
    let ids: number[] = [];
    let read = 0;
    for (let page = 0; page < 1000; page += 100) {
      const session = page % 200 === 0 ? second : first;
      const range = `'(${String(page)},0)'::tid AND '(${String(page + 100)},0)'::tid`;
      const work = await shardWork(session, async () => {
        const found = await session.query<{ id: number }>(
          `SELECT id FROM ${name} WHERE ctid BETWEEN ${range}`,
        );
        ids = ids.concat(found.rows.map(({ id }) => id));
      });
      read += work.rowsRead;
    }
    for (const session of [first, second]) await session.query('COMMIT');
    expect([ids.length, new Set(ids).size]).toEqual([total, total]);
    expect(read).toBeLessThan(2 * total);
  });
});
