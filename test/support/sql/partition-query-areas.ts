const tables = [
  `CREATE TABLE pq (k int, g smallint, i int, b bigint, n numeric(20,6), t text, f boolean, d date) PARTITION BY RANGE (k)`,
  `CREATE TABLE pq_1 PARTITION OF pq FOR VALUES FROM (0) TO (1000) WITH (shard = 1)`,
  // Another order of the columns than in the other partitions.
  `CREATE TABLE pq_2 (d date, f boolean, t text, n numeric(20,6), b bigint, i int, g smallint, k int) WITH (shard = 2)`,
  `ALTER TABLE pq ATTACH PARTITION pq_2 FOR VALUES FROM (1000) TO (2000)`,
  `CREATE TABLE pq_3 PARTITION OF pq FOR VALUES FROM (2000) TO (9000) WITH (shard = 1)`,
  `CREATE TABLE pq_empty PARTITION OF pq DEFAULT WITH (shard = 2)`,
  `INSERT INTO pq SELECT k, NULLIF(k % 7, 6), CASE WHEN k % 7 <> 3 THEN 2147483647 - k END,
     CASE WHEN k % 7 <> 3 THEN (9223372036854775807 - k) * CASE WHEN k % 7 = 1 THEN -1 ELSE 1 END END,
     CASE k % 7 WHEN 3 THEN NULL WHEN 2 THEN -0.000001 WHEN 4 THEN 0 ELSE k * 12345.678901 END,
     't' || k % 11, k % 5 > 0, date '2020-01-01' + k
     FROM generate_series(0, 5999) k`,
  `ANALYZE pq`,
];

const all = `count(*), count(i), sum(g), sum(i), sum(b), sum(n), avg(g), avg(i), avg(b), avg(n), min(t), max(d), min(n),
  bool_and(f), bool_or(f)`;

/** Queries of which each partition's shard computes a part. The results must be the same as in PostgreSQL. */
export const partitionQueryAreas: Readonly<Record<string, readonly string[]>> = {
  'groups and limits over partitions': [
    ...tables,
    `SELECT ${all} FROM pq`,
    `SELECT ${all} FROM pq WHERE i < 0`,
    `SELECT ${all} FROM pq WHERE g = 3`,
    `SELECT g, ${all} FROM pq GROUP BY g`,
    `SELECT k, sum(b), avg(n) FROM pq WHERE k % 500 = 0 GROUP BY k HAVING sum(i) > 0`,
    `SELECT t, g, sum(b) + count(*) FROM pq GROUP BY g, t HAVING avg(n) > 0 AND count(*) > 70`,
    `SELECT sum(n) FROM pq GROUP BY t HAVING t <> 't3' AND max(i) > 0`,
    `SELECT g, count(DISTINCT t), stddev(i), sum(i) FILTER (WHERE f) FROM pq GROUP BY g`,
    `SELECT g, t, sum(n) FROM pq GROUP BY ROLLUP (g, t)`,
    `SELECT g, sum(n) FROM pq WHERE g = 1 AND t ~ '1' GROUP BY g`,
    `SELECT g, sum(sum(n)) OVER (ORDER BY g) FROM pq GROUP BY g`,
    `SELECT x, (SELECT sum(b) FROM pq WHERE k < x), (SELECT avg(n) FROM pq WHERE g = x) FROM (VALUES (1), (1500)) v (x)`,
    `SELECT t FROM pq GROUP BY t`,
    `SELECT DISTINCT g, f FROM pq`,
    `SELECT DISTINCT g, t FROM pq_3`,
    `SELECT DISTINCT a.g FROM pq_3 a JOIN pq_1 b USING (t) WHERE b.k < 20`,
    `SELECT DISTINCT count(*) FROM pq_3 GROUP BY t`,
    `SELECT g + 1 FROM pq_3 GROUP BY g HAVING g > 2`,
    `--sorted SELECT DISTINCT t FROM pq_3 ORDER BY t DESC LIMIT 3 OFFSET 1`,
    `--sorted SELECT DISTINCT ON (g) g, k FROM pq_3 ORDER BY g, k DESC`,
    `--sorted SELECT g, sum(i) FROM pq GROUP BY g ORDER BY 2 NULLS LAST, 1 LIMIT 3`,
    `--sorted SELECT k, i FROM pq ORDER BY i, k LIMIT 4`,
    `--sorted SELECT k FROM pq ORDER BY i DESC, k LIMIT 3 OFFSET 900`,
    `--sorted SELECT k FROM pq ORDER BY k DESC LIMIT 3`,
    `--sorted SELECT k FROM pq WHERE t ~ '10' ORDER BY d LIMIT 3 OFFSET 100`,
    `--sorted SELECT k FROM pq ORDER BY md5(t), k LIMIT 3`,
    `--sorted SELECT k, count(*) OVER () FROM pq ORDER BY k LIMIT 2`,
    `--sorted SELECT k FROM pq ORDER BY k DESC LIMIT 9223372036854775807 OFFSET 5998`,
    `--sorted SELECT k FROM pq ORDER BY k DESC LIMIT ALL OFFSET 5998`,
    `--sorted SELECT k FROM pq JOIN (VALUES (4), (5)) v (g) USING (g) ORDER BY k LIMIT 3`,
    `SELECT k FROM pq ORDER BY g FETCH FIRST 2 ROWS WITH TIES`,
    `SELECT count(*) FROM (SELECT * FROM pq LIMIT 1500 OFFSET 10) s`,
    `--sorted SELECT k FROM (SELECT k FROM pq_1 UNION ALL SELECT -k FROM pq_2) u ORDER BY k LIMIT 2 OFFSET 999`,
    `DROP TABLE pq`,
  ],
};
