/** The tables for generated queries. `WITH (shard = n)` is removed for plain PostgreSQL. */
export const generatedTables = [
  `CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy')`,
  `CREATE TABLE one (id int PRIMARY KEY, i2 smallint, i4 int, i8 bigint, n numeric(10,2), f double precision, b boolean,
     t text, v varchar(12), c char(4), d date, ts timestamp, tz timestamptz, u uuid, y bytea, e mood, jb jsonb, a int[])
     WITH (shard = 1)`,
  `CREATE TABLE two (k text, s int, i4 int NOT NULL, i8 bigint, n numeric(10,2), t text, d date, b boolean,
     PRIMARY KEY (k, s)) WITH (shard = 1)`,
  `CREATE TABLE three (i4 int, i8 bigint, t text, n numeric(10,2), d date) WITH (shard = 2)`,
  `CREATE TABLE link (a int, b int, i4 int, t text, PRIMARY KEY (a, b)) WITH (shard = 1)`,
  `CREATE TABLE far (a int, b int, i4 int, t text, PRIMARY KEY (b, a)) WITH (shard = 2)`,
] as const;

export const tableNames = ['one', 'two', 'three', 'link', 'far'] as const;

export type TableName = (typeof tableNames)[number];

export type Kind =
  | 'int'
  | 'big'
  | 'num'
  | 'float'
  | 'bool'
  | 'text'
  | 'char'
  | 'date'
  | 'ts'
  | 'tz'
  | 'uuid'
  | 'bytes'
  | 'enum';

export interface Column {
  readonly name: string;
  readonly kind: Kind;
}

const linkColumns: readonly Column[] = [
  { name: 'a', kind: 'int' },
  { name: 'b', kind: 'int' },
  { name: 'i4', kind: 'int' },
  { name: 't', kind: 'text' },
];

const columns: Readonly<Record<TableName, readonly Column[]>> = {
  one: [
    { name: 'id', kind: 'int' },
    { name: 'i2', kind: 'int' },
    { name: 'i4', kind: 'int' },
    { name: 'i8', kind: 'big' },
    { name: 'n', kind: 'num' },
    { name: 'f', kind: 'float' },
    { name: 'b', kind: 'bool' },
    { name: 't', kind: 'text' },
    { name: 'v', kind: 'text' },
    { name: 'c', kind: 'char' },
    { name: 'd', kind: 'date' },
    { name: 'ts', kind: 'ts' },
    { name: 'tz', kind: 'tz' },
    { name: 'u', kind: 'uuid' },
    { name: 'y', kind: 'bytes' },
    { name: 'e', kind: 'enum' },
  ],
  two: [
    { name: 'k', kind: 'text' },
    { name: 's', kind: 'int' },
    { name: 'i4', kind: 'int' },
    { name: 'i8', kind: 'big' },
    { name: 'n', kind: 'num' },
    { name: 't', kind: 'text' },
    { name: 'd', kind: 'date' },
    { name: 'b', kind: 'bool' },
  ],
  three: [
    { name: 'i4', kind: 'int' },
    { name: 'i8', kind: 'big' },
    { name: 't', kind: 'text' },
    { name: 'n', kind: 'num' },
    { name: 'd', kind: 'date' },
  ],
  link: linkColumns,
  far: linkColumns,
};

export const columnsOf = (table: TableName): readonly Column[] => columns[table];
