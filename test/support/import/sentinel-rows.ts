const ballast = Array.from({ length: 200 }, (_, number) => `c${String(number)} text`).join();
const columns = 'a numeric(5, 1), d date, t timestamp(0), r real, f float8, n int';

/** Rows that only NaN and the infinities identify: in a key, and in the packed columns of a table without one. */
export const sentinelTables = [
  `CREATE TABLE keyed (${columns}, PRIMARY KEY (a, d, t, r, f)); CREATE TABLE wide (${ballast}, ${columns})`,
  `INSERT INTO keyed SELECT 'NaN', 'infinity', '-infinity', 'NaN', f, 0 FROM unnest('{Infinity,-Infinity}'::float8[]) f`,
  "INSERT INTO wide (c199, a, d, t, r, f, n) SELECT 'text', * FROM keyed",
];

export const sentinelChanges = ['keyed', 'wide'].flatMap((table) => [
  `UPDATE ${table} SET n = 1 WHERE f > 0`,
  `DELETE FROM ${table} WHERE f < 0`,
]);
