/** Reads a table again after a function has changed it, and needs an earlier change of its transaction. */
export const rereading = `INSERT INTO refused (n) VALUES (2);
    CREATE FUNCTION pg_temp.wipe() RETURNS int LANGUAGE sql AS 'UPDATE refused SET n = 0 RETURNING 1';
    SELECT pg_temp.wipe(), (SELECT sum(n) FROM refused WHERE id <= r.id) FROM refused r`;

/** Statements about the tables `refused` and `refused_parts`, each with a part of its error. */
export const refusals: readonly (readonly [string, string])[] = [
  ['SELECT * FROM refused_parts TABLESAMPLE SYSTEM (50)', 'TABLESAMPLE is not supported for sharded table'],
  [
    'MERGE INTO refused r USING refused_parts s ON r.id = s.id WHEN MATCHED THEN UPDATE SET n = length(r.ctid::text)',
    'system column "ctid"',
  ],
  ["DELETE FROM refused WHERE ctid < '(1,0)'", 'system column "ctid"'],
  ["SELECT * FROM refused WHERE ctid < '(0,5)'", 'system column "ctid"'],
  ["SELECT * FROM refused WHERE ctid > '(0,1)'", 'system column "ctid"'],
  ["SELECT * FROM refused WHERE ctid <= format('(0,%s)', 3)::tid", 'system column "ctid"'],
  ['SELECT * FROM refused ORDER BY ctid FOR UPDATE', 'system column "ctid"'],
  [`BEGIN; ${rereading}`, 'cannot read table "refused" again'],
  ['DELETE FROM refused WHERE ctid IN (SELECT ctid FROM refused LIMIT 1)', 'system column "ctid"'],
  ['UPDATE refused SET n = 3 RETURNING xmax = 0', 'system column "xmax"'],
  ['INSERT INTO refused_parts VALUES (2, 1) RETURNING ctid', 'system column "ctid"'],
  ['SELECT age(xmin) FROM refused_parts', 'system column "xmin"'],
  ["SELECT currtid2('refused', '(0,1)')", 'currtid2() is not supported'],
  ['CREATE PUBLICATION changes FOR TABLE refused', 'tables on shards cannot be published'],
  [
    `CREATE CONSTRAINT TRIGGER t AFTER INSERT ON refused_parts DEFERRABLE FOR EACH ROW
        EXECUTE FUNCTION suppress_redundant_updates_trigger()`,
    'partition',
  ],
  // PostgreSQL itself accepts the first since 17, and the second since 18.
  ['CREATE TABLE ex_parts (a int, EXCLUDE (a WITH =)) PARTITION BY LIST (a)', 'exclusion constraint'],
  [
    'ALTER TABLE refused_parts ADD FOREIGN KEY (id) REFERENCES refused NOT VALID',
    'cannot add NOT VALID foreign key',
  ],
];
