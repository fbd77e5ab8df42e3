/** The tables of TPC-C (clause 1.3 of its specification, revision 5.11), with the names that go-tpc expects. */

export interface TpccSize {
  readonly warehouses: number;
  readonly items: number;
  /** Of each district, which begins with as many orders. */
  readonly customers: number;
}

export interface TpccTable {
  readonly name: string;
  readonly columns: string;
  /** The column with the warehouse. `item` has none. */
  readonly key?: string;
}

export const districts = 10;
/** What clause 4.3 demands for each warehouse. */
export const fullSize = { items: 100_000, customers: 3000 } as const;

const address = (prefix: string): string =>
  `${prefix}_street_1 varchar(20), ${prefix}_street_2 varchar(20), ${prefix}_city varchar(20),
   ${prefix}_state char(2), ${prefix}_zip char(9)`;

/** The column of `stock` for a district. */
export const stockInfo = (district: number): string => `s_dist_${String(district).padStart(2, '0')}`;

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

export const tpccTables: readonly TpccTable[] = [
  {
    name: 'warehouse',
    key: 'w_id',
    columns: `w_id int PRIMARY KEY, w_name varchar(10), ${address('w')}, w_tax numeric(4,4), w_ytd numeric(12,2)`,
  },
  {
    name: 'district',
    key: 'd_w_id',
    columns: `d_id int, d_w_id int, d_name varchar(10), ${address('d')}, d_tax numeric(4,4), d_ytd numeric(12,2),
      d_next_o_id int, PRIMARY KEY (d_w_id, d_id)`,
  },
  {
    name: 'customer',
    key: 'c_w_id',
    columns: `c_id int, c_d_id int, c_w_id int, c_first varchar(16), c_middle char(2), c_last varchar(16), ${address('c')},
      c_phone char(16), c_since timestamp, c_credit char(2), c_credit_lim numeric(12,2), c_discount numeric(4,4),
      c_balance numeric(12,2), c_ytd_payment numeric(12,2), c_payment_cnt int, c_delivery_cnt int, c_data varchar(500),
      PRIMARY KEY (c_w_id, c_d_id, c_id)`,
  },
  {
    name: 'history',
    key: 'h_w_id',
    columns: `h_c_id int NOT NULL, h_c_d_id int NOT NULL, h_c_w_id int NOT NULL, h_d_id int NOT NULL, h_w_id int NOT NULL,
      h_date timestamp, h_amount numeric(6,2), h_data varchar(24)`,
  },
  {
    name: 'new_order',
    key: 'no_w_id',
    columns: 'no_o_id int, no_d_id int, no_w_id int, PRIMARY KEY (no_w_id, no_d_id, no_o_id)',
  },
  {
    name: 'orders',
    key: 'o_w_id',
    columns: `o_id int, o_d_id int, o_w_id int, o_c_id int, o_entry_d timestamp, o_carrier_id int, o_ol_cnt int,
      o_all_local int, PRIMARY KEY (o_w_id, o_d_id, o_id)`,
  },
  {
    name: 'order_line',
    key: 'ol_w_id',
    columns: `ol_o_id int, ol_d_id int, ol_w_id int, ol_number int, ol_i_id int NOT NULL, ol_supply_w_id int,
      ol_delivery_d timestamp, ol_quantity int, ol_amount numeric(6,2), ol_dist_info char(24),
      PRIMARY KEY (ol_w_id, ol_d_id, ol_o_id, ol_number)`,
  },
  {
    name: 'stock',
    key: 's_w_id',
    columns: `s_i_id int, s_w_id int, s_quantity int,
      ${upTo(districts)
        .map((district) => `${stockInfo(district)} char(24)`)
        .join(', ')},
      s_ytd int, s_order_cnt int, s_remote_cnt int, s_data varchar(50), PRIMARY KEY (s_w_id, s_i_id)`,
  },
  {
    name: 'item',
    columns:
      'i_id int PRIMARY KEY, i_im_id int, i_name varchar(24), i_price numeric(5,2), i_data varchar(50)',
  },
];

/** The same as go-tpc creates. */
export const tpccIndexes: readonly string[] = [
  'CREATE INDEX ON customer (c_w_id, c_d_id, c_last, c_first)',
  'CREATE INDEX ON history (h_w_id)',
  'CREATE INDEX ON history (h_c_w_id)',
  'CREATE INDEX ON orders (o_w_id, o_d_id, o_c_id, o_id)',
];

/** Creates the table in a cluster. The warehouses are dealt to these shards, and `item` is mirrored. */
export function creationByWarehouse(
  { name, columns, key }: TpccTable,
  warehouses: number,
  shards: readonly number[],
): readonly string[] {
  if (key === undefined) return [`CREATE TABLE ${name} (${columns}) WITH (shard = all)`];
  const partitions = shards.map((shard, index) => {
    const own = upTo(warehouses).filter((warehouse) => (warehouse - 1) % shards.length === index);
    return `CREATE TABLE ${name}_${String(shard)} PARTITION OF ${name} FOR VALUES IN (${own.join(', ')})
      WITH (shard = ${String(shard)})`;
  });
  return [`CREATE TABLE ${name} (${columns}) PARTITION BY LIST (${key})`, ...partitions];
}
