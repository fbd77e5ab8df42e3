/**
 * Tables with the same columns in many layouts. Those with the same letter have the same kind of partitions; `k` is the key, which can
 * be NULL. Some partitions stay empty.
 */

/** Bounds, and the shard or the partitions below. */
type Partition = readonly [bounds: string, place: string | Layout];

interface Layout {
  readonly by: string;
  readonly partitions: readonly Partition[];
}

const alternating = (position: number): string => String(1 + (position % 2));

const hash = (modulus: number, place: (remainder: number) => string | Layout = alternating): Layout => ({
  by: 'HASH (k)',
  partitions: Array.from({ length: modulus }, (_, remainder) => [
    `FOR VALUES WITH (MODULUS ${String(modulus)}, REMAINDER ${String(remainder)})`,
    place(remainder),
  ]),
});

const range = (from: string, to: string): string => `FOR VALUES FROM (${from}) TO (${to})`;

const lists: Layout = {
  by: 'LIST (k)',
  partitions: [
    ['FOR VALUES IN (1, 2, 3, NULL)', '1'],
    ['FOR VALUES IN (4, 5, 6, 7)', '2'],
    ['FOR VALUES IN (99)', '2'],
    ['DEFAULT', '1'],
  ],
};

const ranges: Layout = {
  by: 'RANGE (k)',
  partitions: [
    [range('MINVALUE', '4'), '1'],
    [range('4', '12'), '2'],
    [range('12', '20'), '1'],
    ['DEFAULT', '2'],
  ],
};

const rangesOfHashes: Layout = {
  by: 'RANGE (n)',
  partitions: [
    [range('0', '3'), hash(2)],
    ['DEFAULT', hash(2)],
  ],
};

interface Table {
  readonly name: string;
  /** A layout, or the shard of a table without partitions. */
  readonly place: string | Layout;
  readonly keyType?: string;
  readonly primaryKey?: string;
  /** Of the rows that it has. */
  readonly condition?: string;
  /** Its partitions have their columns in another order. */
  readonly isAttached?: boolean;
}

const tables: readonly Table[] = [
  { name: 'h1', place: hash(4) },
  { name: 'h2', place: hash(4), keyType: 'bigint', isAttached: true },
  { name: 'h_coarse', place: hash(2) },
  { name: 'h_apart', place: hash(2, (remainder) => alternating(remainder + 1)) },
  { name: 'h_first', place: hash(3, () => '1') },
  { name: 'h_everywhere', place: hash(2, () => 'all'), primaryKey: 'k, id', condition: 'k IS NOT NULL' },
  { name: 'l1', place: lists },
  { name: 'l2', place: lists },
  {
    name: 'l_other',
    place: {
      by: 'LIST (k)',
      partitions: [
        ['FOR VALUES IN (1, 2)', '1'],
        ['FOR VALUES IN (5, 6, NULL)', '2'],
        ['FOR VALUES IN (20, 21)', '1'],
      ],
    },
    condition: 'k IN (1, 2, 5, 6, 20, 21) OR k IS NULL',
  },
  { name: 'r1', place: ranges },
  { name: 'r2', place: ranges, isAttached: true },
  {
    name: 'r_other',
    place: {
      by: 'RANGE (k)',
      partitions: [
        [range('4', '8'), '2'],
        [range('13', '20'), '1'],
        [range('20', '23'), '2'],
      ],
    },
    condition: 'k >= 4 AND k < 8 OR k >= 13 AND k < 23',
  },
  { name: 'h_levels1', place: rangesOfHashes },
  { name: 'h_levels2', place: rangesOfHashes, isAttached: true },
  { name: 'mirrored', place: 'all', primaryKey: 'id' },
  { name: 'plain', place: '1' },
];

export const tableNames: readonly string[] = tables.map(({ name }) => name);

const columnsOf = ({ keyType = 'int' }: Table): readonly string[] => [
  'id int NOT NULL',
  `k ${keyType}`,
  'n int',
  't varchar(10)',
  'd numeric(8,2)',
];

const storage = (place: string | Layout): string =>
  typeof place === 'string' ? `WITH (shard = ${place})` : `PARTITION BY ${place.by}`;

function partitionsOf(table: Table, parent: string, layout: string | Layout): readonly string[] {
  if (typeof layout === 'string') return [];
  return layout.partitions.flatMap(([bounds, place], position) => {
    const name = `${parent}_${String(position)}`;
    const creation =
      table.isAttached === true && position % 2 === 0
        ? `CREATE TABLE ${name} (${columnsOf(table).toReversed().join(', ')}) ${storage(place)};
           ALTER TABLE ${parent} ATTACH PARTITION ${name} ${bounds}`
        : `CREATE TABLE ${name} PARTITION OF ${parent} ${bounds} ${storage(place)}`;
    return [creation, ...partitionsOf(table, name, place)];
  });
}

const rowsOf = ({ name, condition = 'true' }: Table, number: number): string =>
  `INSERT INTO ${name} SELECT * FROM (
     SELECT id, CASE WHEN x % 11 > 0 THEN x % 26 END AS k, nullif(x % 7, 6), nullif('t' || x % 5, 't4'), nullif(x % 13, 0) / 4.0
       FROM generate_series(1, 60) id, LATERAL (SELECT abs(hashint4(id * 100 + ${String(number)}) % 100000) AS x) drawn
   ) drawn WHERE ${condition}`;

/** `isSharded`: otherwise they are temporary tables without partitions. */
export const layoutStatements = (isSharded: boolean): readonly string[] =>
  tables.flatMap((table, number) => [
    `CREATE ${isSharded ? '' : 'TEMPORARY'} TABLE ${table.name}
       (${columnsOf(table).join(', ')} ${table.primaryKey === undefined ? '' : `, PRIMARY KEY (${table.primaryKey})`})
       ${isSharded ? storage(table.place) : ''};
     CREATE INDEX ON ${table.name} (k)`,
    ...partitionsOf(table, table.name, isSharded ? table.place : ''),
    `${rowsOf(table, number)}; ANALYZE ${table.name}`,
  ]);
