import { findPostgres } from '../../src/base/engines/installation/installation.ts';
import { createByHash, type Table } from './layout.ts';
import { shardCount } from './servers.ts';
import type { Schema, Subject } from './subject.ts';
import type { TpchFile } from './tpch-sources.ts';

const amount = 'numeric(15,2) NOT NULL';

/** Clause 1.4 of the specification of TPC-H. */
const tables: readonly Table[] = [
  {
    name: 'region',
    columns: 'r_regionkey int PRIMARY KEY, r_name char(25) NOT NULL, r_comment varchar(152)',
  },
  {
    name: 'nation',
    columns:
      'n_nationkey int PRIMARY KEY, n_name char(25) NOT NULL, n_regionkey int NOT NULL, n_comment varchar(152)',
  },
  {
    name: 'part',
    columns: `p_partkey int PRIMARY KEY, p_name varchar(55) NOT NULL, p_mfgr char(25) NOT NULL, p_brand char(10) NOT NULL,
      p_type varchar(25) NOT NULL, p_size int NOT NULL, p_container char(10) NOT NULL, p_retailprice ${amount},
      p_comment varchar(23) NOT NULL`,
  },
  {
    name: 'supplier',
    columns: `s_suppkey int PRIMARY KEY, s_name char(25) NOT NULL, s_address varchar(40) NOT NULL, s_nationkey int NOT NULL,
      s_phone char(15) NOT NULL, s_acctbal ${amount}, s_comment varchar(101) NOT NULL`,
  },
  {
    name: 'partsupp',
    columns: `ps_partkey int, ps_suppkey int, ps_availqty int NOT NULL, ps_supplycost ${amount},
      ps_comment varchar(199) NOT NULL, PRIMARY KEY (ps_partkey, ps_suppkey)`,
  },
  {
    name: 'customer',
    columns: `c_custkey int PRIMARY KEY, c_name varchar(25) NOT NULL, c_address varchar(40) NOT NULL, c_nationkey int NOT NULL,
      c_phone char(15) NOT NULL, c_acctbal ${amount}, c_mktsegment char(10) NOT NULL, c_comment varchar(117) NOT NULL`,
  },
  {
    name: 'orders',
    key: 'o_orderkey',
    columns: `o_orderkey bigint PRIMARY KEY, o_custkey int NOT NULL, o_orderstatus char(1) NOT NULL, o_totalprice ${amount},
      o_orderdate date NOT NULL, o_orderpriority char(15) NOT NULL, o_clerk char(15) NOT NULL, o_shippriority int NOT NULL,
      o_comment varchar(79) NOT NULL`,
  },
  {
    name: 'lineitem',
    key: 'l_orderkey',
    columns: `l_orderkey bigint, l_partkey int NOT NULL, l_suppkey int NOT NULL, l_linenumber int, l_quantity ${amount},
      l_extendedprice ${amount}, l_discount ${amount}, l_tax ${amount}, l_returnflag char(1) NOT NULL,
      l_linestatus char(1) NOT NULL, l_shipdate date NOT NULL, l_commitdate date NOT NULL, l_receiptdate date NOT NULL,
      l_shipinstruct char(25) NOT NULL, l_shipmode char(10) NOT NULL, l_comment varchar(44) NOT NULL,
      PRIMARY KEY (l_orderkey, l_linenumber)`,
  },
];

const indexes = ['lineitem (l_partkey, l_suppkey)', 'orders (o_custkey)', 'partsupp (ps_suppkey)'];
const loaders = 2;

/** @param directory has the files */
export async function loadTpch(
  subject: Subject,
  directory: string,
  files: readonly TpchFile[],
): Promise<Schema> {
  const schema = await subject.createSchema('tpch');
  const postgres = await findPostgres();
  const waiting = files.values();
  const load = async (): Promise<void> => {
    for (const { table, path } of waiting) {
      const copy = String.raw`\copy ${table} FROM '${path}' (FORMAT csv, HEADER)`;
      await schema.run(
        postgres.command('psql', ['--no-psqlrc', '--no-password', `--command=${copy}`]),
        directory,
      );
    }
  };
  await schema.withSession(async (session) => {
    for (const table of tables) await createByHash(subject, session, table, shardCount);
    await Promise.all(Array.from({ length: loaders }, load));
    for (const index of indexes) await session.query(`CREATE INDEX ON ${index}`);
    for (const { name } of tables) await session.query(`VACUUM ANALYZE ${name}`);
  });
  return schema;
}
