/** Tables that are made from others, and their indexes, in the format of sql-areas.ts. */
export const derivedTableAreas: Readonly<Record<string, readonly string[]>> = {
  'new tables get collations and the comments of indexes': [
    `CREATE TABLE model (id int PRIMARY KEY, a text COLLATE "POSIX", b text COLLATE "C"); COMMENT ON INDEX model_pkey IS 'key'`,
    `CREATE TABLE alike (LIKE model INCLUDING ALL); SELECT obj_description('alike_pkey'::regclass)`,
    `CREATE TABLE made AS SELECT a || b FROM model`,
    `CLUSTER model USING model_pkey`,
    `CLUSTER model`,
    `CLUSTER`,
    `ALTER TABLE model ALTER id TYPE bigint; SELECT indisclustered FROM pg_index WHERE indrelid = 'model'::regclass`,
    `DROP TABLE model, alike`,
  ],
  'CREATE TABLE AS EXECUTE': [
    `PREPARE numbers (int, text) AS SELECT n, (SELECT $2 || n) AS t FROM generate_series(1, $1) n`,
    `CREATE TABLE executed AS EXECUTE numbers (1.6 + 1, 'x')`,
    `SELECT * FROM executed`,
    `CREATE TABLE other AS EXECUTE numbers (1)`,
    `CREATE TABLE other AS EXECUTE numbers (now(), '')`,
    `PREPARE empties AS DELETE FROM executed RETURNING *; CREATE TABLE other AS EXECUTE empties`,
    `DROP TABLE executed; DEALLOCATE ALL`,
  ],
  'an index ON ONLY is valid when all partitions have one': [
    `CREATE TABLE whole (k int) PARTITION BY LIST (k); CREATE TABLE piece PARTITION OF whole DEFAULT`,
    `CREATE UNIQUE INDEX whole_k ON ONLY whole (k); SELECT indisvalid FROM pg_index WHERE indrelid = 'whole'::regclass`,
    `CREATE TABLE relies (k int REFERENCES whole (k))`,
    `CREATE UNIQUE INDEX piece_k ON piece (k); ALTER INDEX whole_k ATTACH PARTITION piece_k`,
    `CREATE TABLE relies (k int REFERENCES whole (k))`,
    `DROP TABLE relies, whole`,
  ],
  'functions in an index run as the owner of the table': [
    `CREATE ROLE index_owner; CREATE TABLE indexed (a int); ALTER TABLE indexed OWNER TO index_owner`,
    `CREATE FUNCTION as_owner(int) RETURNS int IMMUTABLE LANGUAGE plpgsql
      AS $$ BEGIN ASSERT current_user = 'index_owner'; RETURN $1; END $$`,
    `CREATE INDEX ON indexed ((a + as_owner(0))) WHERE a > as_owner(1)`,
    `DROP TABLE indexed; DROP FUNCTION as_owner; DROP ROLE index_owner`,
  ],
};
