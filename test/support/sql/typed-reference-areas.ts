/** A foreign key from a column of type `own`. `equal` is the referenced value `one` in other words. */
function referenceTo(
  type: string,
  own: string,
  [one, equal, other]: readonly [string, string, string],
): string[] {
  return [
    `CREATE TABLE r (k ${type} PRIMARY KEY); CREATE TABLE c (id int PRIMARY KEY, k ${own})`,
    `INSERT INTO r VALUES (${one}); INSERT INTO c VALUES (1, ${equal}), (2, ${other})`,
    `ALTER TABLE c ADD FOREIGN KEY (k) REFERENCES r`,
    `UPDATE c SET k = NULL WHERE id = 2`,
    `ALTER TABLE c ADD FOREIGN KEY (k) REFERENCES r`,
    `INSERT INTO c VALUES (3, ${equal})`,
    `INSERT INTO c VALUES (4, ${other})`,
    `DELETE FROM r`,
    `ALTER TABLE c DROP CONSTRAINT c_k_fkey, ADD FOREIGN KEY (k) REFERENCES r ON UPDATE CASCADE ON DELETE CASCADE`,
    `UPDATE r SET k = ${other}`,
    `SELECT * FROM c`,
    `DELETE FROM r`,
    `SELECT * FROM c`,
    `DROP TABLE c, r`,
  ];
}

/** Foreign keys whose columns a shard cannot compare or index, in the format of sql-areas.ts. */
export const typedReferenceAreas: Readonly<Record<string, readonly string[]>> = {
  'foreign keys of all types': [
    ...referenceTo('numeric', 'numeric', ['1.0', '1.00', '2']),
    ...referenceTo('numeric(6,2)', 'int', ['1', '1', '2']),
    ...referenceTo('float8', 'float4', ['0', `'-0'`, '0.5']),
    ...referenceTo('citext', 'citext', [`'Ab'`, `'aB'`, `'b'`]),
    ...referenceTo('inet', 'cidr', [`'10.0.0.1'`, `'10.0.0.1/32'`, `'10.0.0.2'`]),
    ...referenceTo('int[]', 'int[]', [`'{1,2}'`, `'{1,2}'`, `'{2}'`]),
    ...referenceTo('text COLLATE blind', 'text COLLATE blind', [`'Ab'`, `'aB'`, `'b'`]),
    `CREATE TABLE r (k text COLLATE blind PRIMARY KEY); CREATE TABLE c (k text REFERENCES r)`,
    `INSERT INTO r VALUES ('Ab'); INSERT INTO c VALUES ('aB')`,
    `DELETE FROM r`,
    `DROP TABLE c, r`,
    ...referenceTo('timestamp', 'date', [`'2020-01-01'`, `'2020-01-01'`, `'2020-01-02'`]),
    ...referenceTo('text', 'char(3)', [`'a'`, `'a '`, `'b'`]),
  ],
  'foreign keys that do not fit into an index of MySQL': [
    `CREATE TABLE r (a varchar(500), b varchar(500), c text, d text, n int, PRIMARY KEY (a, b), UNIQUE (c, d), UNIQUE NULLS NOT DISTINCT (n))`,
    `CREATE TABLE c (a text, b text, c text UNIQUE, d text, n int REFERENCES r (n), FOREIGN KEY (a, b) REFERENCES r ON DELETE SET NULL,
       FOREIGN KEY (c, d) REFERENCES r (c, d) ON UPDATE CASCADE)`,
    `INSERT INTO r VALUES ('a', repeat('b', 500), 'c', 'd', 1)`,
    `INSERT INTO c VALUES ('a', repeat('b', 500), 'c', 'd', 1)`,
    `INSERT INTO c (a, b) VALUES ('a', repeat('b', 499))`,
    `INSERT INTO c (c, d) VALUES ('x', 'd')`,
    `INSERT INTO c (n) VALUES (2)`,
    `UPDATE r SET d = 'e'`,
    `SELECT * FROM c`,
    `UPDATE c SET c = NULL, n = NULL; DELETE FROM r`,
    `SELECT * FROM c`,
    `DROP TABLE c, r`,
    `CREATE TABLE r (k varchar(20) PRIMARY KEY); CREATE TABLE c (k varchar(900) REFERENCES r)`,
    `INSERT INTO r VALUES ('a'); INSERT INTO c VALUES ('a')`,
    `ALTER TABLE r ALTER k TYPE varchar(1000)`,
    `INSERT INTO c VALUES ('b')`,
    `DELETE FROM r`,
    `DROP TABLE c, r`,
  ],
};
