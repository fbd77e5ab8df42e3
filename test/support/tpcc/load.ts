import type { Client } from 'pg';
import { districts, tpccIndexes, tpccTables, upTo, type TpccSize } from './schema.ts';

/** The first rows of TPC-C (clause 4.3.3). The server computes them from their keys, so all servers get the same. */

/** Each digit of a number below 1,000 stands for one of these in a last name (clause 4.3.2.3). */
export const syllables = 'BAR OUGHT ABLE PRI PRES ESE ANTI CALLY ATION EING'.split(' ');

/** Each district has customers with all of these. */
export const lastNamesOf = ({ customers }: TpccSize): number => Math.min(1000, customers);

/** Of each district. */
export const deliveredAtFirst = ({ customers }: TpccSize): number => Math.floor(0.7 * customers);

const loadedAt = "timestamp '2020-01-01'";

/** A number that looks random. Rows have a `seed`, and `salt` tells its numbers apart. */
const drawn = (salt: number, low: number, high: number): string =>
  `(${String(low)} + (hashint4(hashint4(seed) # ${String(salt)}) & 2147483647) % ${String(high - low + 1)})`;

/** Rows have 32 `letters`. */
const text = (salt: number, shortest: number, longest: number): string =>
  `substr(repeat(letters, ${String(2 + Math.ceil(longest / 32))}), ${String(1 + (salt % 32))}, ${drawn(salt, shortest, longest)})`;

const address = `${text(1, 10, 20)}, ${text(2, 10, 20)}, ${text(3, 10, 20)}, ${text(4, 2, 2)}, ${drawn(5, 1000, 9999)} || '11111'`;
const tax = `${drawn(6, 0, 2000)} / 10000.0`;
const brand = `CASE WHEN ${drawn(7, 1, 10)} = 1 THEN ${text(8, 18, 42)} || 'ORIGINAL' ELSE ${text(8, 26, 50)} END`;
const linesOfOrder = drawn(9, 5, 15);

/** Rows with the numbers `n` from 1 to `count`, for each district `d` from 1 to `groups`. */
const numbered = (warehouse: number, groups: number, count: number): string =>
  `(SELECT *, md5(seed::text) AS letters
      FROM (SELECT ${String(warehouse)} AS w, d, n, (${String(warehouse)} * 16 + d) * 131072 + n AS seed
              FROM generate_series(1, ${String(groups)}) d, generate_series(1, ${String(count)}) n ORDER BY d, n) keys
    OFFSET 0) numbered`;

function lastName(size: TpccSize): string {
  const number = `(CASE WHEN n <= 1000 THEN n - 1 ELSE (${drawn(10, 0, 255)} | ${drawn(11, 0, 999)}) + 157 END % ${String(lastNamesOf(size))})`;
  return [100, 10, 1]
    .map((unit) => `('{${syllables.join(',')}}'::text[])[1 + ${number} / ${String(unit)} % 10]`)
    .join(' || ');
}

function rowsOfWarehouse(warehouse: number, size: TpccSize): readonly string[] {
  const customers = String(size.customers);
  const each = numbered(warehouse, districts, size.customers);
  const isDelivered = `n <= ${String(deliveredAtFirst(size))}`;
  const infos = upTo(districts).map((district) => `substr(letters || letters, ${String(district)}, 24)`);
  return [
    `INSERT INTO warehouse SELECT w, ${text(0, 6, 10)}, ${address}, ${tax}, ${String(10 * districts)} * ${customers}
       FROM ${numbered(warehouse, 1, 1)}`,
    `INSERT INTO district SELECT d, w, ${text(0, 6, 10)}, ${address}, ${tax}, 10 * ${customers}, ${customers} + 1
       FROM ${numbered(warehouse, districts, 1)}`,
    `INSERT INTO customer SELECT n, d, w, ${text(0, 8, 16)}, 'OE', ${lastName(size)}, ${address},
         ${drawn(12, 10_000_000, 99_999_999)}::text || ${drawn(13, 10_000_000, 99_999_999)}, ${loadedAt},
         CASE WHEN ${drawn(14, 1, 10)} = 1 THEN 'BC' ELSE 'GC' END, 50000, ${drawn(15, 0, 5000)} / 10000.0,
         -10, 10, 1, 0, ${text(16, 300, 500)}
       FROM ${each}`,
    `INSERT INTO history SELECT n, d, w, d, w, ${loadedAt}, 10, ${text(0, 12, 24)} FROM ${each}`,
    // The factor is a prime, so each customer gets one order.
    `INSERT INTO orders SELECT n, d, w, 1 + (n * 7919 + d) % ${customers}, ${loadedAt},
         CASE WHEN ${isDelivered} THEN ${drawn(0, 1, 10)} END, ${linesOfOrder}, 1
       FROM ${each}`,
    `INSERT INTO new_order SELECT n, d, w FROM ${each} WHERE NOT ${isDelivered}`,
    `INSERT INTO order_line SELECT n, d, w, line, ${drawn(0, 1, size.items)}, w, CASE WHEN ${isDelivered} THEN ${loadedAt} END, 5,
         CASE WHEN ${isDelivered} THEN 0 ELSE ${drawn(1, 1, 999_999)} / 100.0 END, left(letters, 24)
       FROM (SELECT w, d, n, letters, line, hashint4(seed) # line AS seed
               FROM ${each}, generate_series(1, ${linesOfOrder}) line) lines`,
    `INSERT INTO stock SELECT n, w, ${drawn(0, 10, 100)}, ${infos.join(', ')}, 0, 0, 0, ${brand}
       FROM ${numbered(warehouse, 1, size.items)}`,
  ];
}

/** Fills and indexes the empty tables. The sessions share the warehouses. */
export async function loadTpcc(sessions: readonly [Client, ...Client[]], size: TpccSize): Promise<void> {
  const [first] = sessions;
  await first.query(
    `INSERT INTO item SELECT n, ${drawn(0, 1, 10_000)}, ${text(1, 14, 24)}, ${drawn(2, 100, 10_000)} / 100.0, ${brand}
       FROM ${numbered(0, 1, size.items)}`,
  );
  const waiting = upTo(size.warehouses).values();
  await Promise.all(
    sessions.map(async (session) => {
      for (const warehouse of waiting)
        for (const statement of rowsOfWarehouse(warehouse, size)) await session.query(statement);
    }),
  );
  for (const statement of tpccIndexes) await first.query(statement);
  for (const { name } of tpccTables) await first.query(`VACUUM ANALYZE ${name}`);
}
