import { Client } from 'pg';
import { onTestFinished } from 'vitest';
import { definitionLogTable } from '../../src/control/catalog/logs/cluster-logs.ts';
import { withMysql } from '../../src/base/engines/mysql/session/connection.ts';
import type { SqlAddress, SqlRow } from '../../src/base/engines/sql.ts';
import { computeNodeSettings, joinComputeNode } from './compute-engines.ts';
import type { ComputeNode } from './compute-node.ts';
import type { PostgresServer } from './postgres-process.ts';
import { startPostgresServer } from './postgres-server.ts';
import { afterFile } from './run/after-file.ts';

/** Another compute node with the same shards. */
export interface SecondComputeNode {
  readonly address: SqlAddress;
  readonly postgres: PostgresServer;
  /** A session that is closed after the test. Default: a superuser in database `postgres`. */
  session(settings?: { database?: string; user?: string; password?: string }): Promise<Client>;
}

/** For all tests of one file; `id` is its number in the cluster. It is stopped after the last test. */
export async function startSecondComputeNode(
  first: ComputeNode,
  id: number,
  port: number,
  parameters: readonly string[] = [],
) {
  const server = await startPostgresServer('127.0.0.1', port, await computeNodeSettings(parameters));
  afterFile(() => server.stop());
  const { hostaddr, password } = server.address;
  const open = async (database: string, user: string, secret: string): Promise<Client> => {
    const client = new Client({ host: hostaddr, port, user, password: secret, database });
    client.on('error', () => undefined);
    await client.connect();
    return client;
  };
  await joinComputeNode(first, server.address, id);
  const node: SecondComputeNode = {
    address: server.address,
    postgres: server,
    session: async (settings = {}) => {
      const client = await open(
        settings.database ?? 'postgres',
        settings.user ?? 'postgres',
        settings.password ?? password,
      );
      onTestFinished(() => client.end().catch(() => undefined));
      return client;
    },
  };
  return node;
}

/** The rows of a statement on a shard, or on the metadata server in its database. */
export async function rowsAt(
  node: ComputeNode,
  where: number | 'metadata',
  sql: string,
): Promise<readonly SqlRow[]> {
  const { metadata, account, shards } = node.topology;
  if (metadata === null) throw new Error('the compute node has no metadata server');
  const target = where === 'metadata' ? metadata : shards.find(({ id }) => id === where)?.nodes[0];
  if (target === undefined) throw new Error(`no shard ${String(where)}`);
  const address = { hostaddr: target.host, port: target.port, ...account };
  return withMysql(address, AbortSignal.timeout(30_000), async (session) => {
    if (where === 'metadata') await session.query(`USE \`${metadata.database}\``);
    return session.rows(sql, []);
  });
}

/** The MySQL tables of sharded tables as `shard:database.table`, sorted. */
export async function tablesAtShards(node: ComputeNode): Promise<string[]> {
  const lists = await Promise.all(
    node.topology.shards.map(async ({ id }) => {
      const rows = await rowsAt(
        node,
        id,
        "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) AS name FROM information_schema.TABLES WHERE LOCATE('_$$_', TABLE_SCHEMA) > 0",
      );
      return rows.map((row) => `${String(id)}:${String(row['name'])}`);
    }),
  );
  return lists.flat().sort();
}

const listOf = (rows: readonly SqlRow[]): string[] =>
  rows.map((row) => `${String(row['place'])} ${String(row['columns'])}`).sort();

/** The foreign keys in the catalog of a database and those on the shards, one line per column. */
async function foreignKeys(node: ComputeNode, session: Client): Promise<[SqlRow[], SqlRow[]]> {
  const { rows } = await session.query<SqlRow>(
    `SELECT s.id || ':' || d || n.nspname || '.' || c.relname || ' > ' || d || rn.nspname || '.' || r.relname AS place,
            a.attname || ' > ' || ra.attname || ' ' || confdeltype::text || confupdtype::text AS columns
       FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
       JOIN pg_class r ON r.oid = confrelid JOIN pg_namespace rn ON rn.oid = r.relnamespace
       JOIN pg_foreign_table f ON f.ftrelid = conrelid JOIN kluster.shards() s ON ftoptions && ARRAY['shard=' || s.id]
      CROSS JOIN LATERAL unnest(conkey, confkey) AS u(own, other) CROSS JOIN (SELECT current_database() || '_$$_') AS x(d)
       JOIN pg_attribute a ON (a.attrelid, a.attnum) = (conrelid, own) JOIN pg_attribute ra ON (ra.attrelid, ra.attnum) = (confrelid, other)
      WHERE contype = 'f'`,
  );
  const rule = (column: string): string =>
    `ELT(FIELD(${column}, 'NO ACTION', 'RESTRICT', 'CASCADE', 'SET NULL'), 'a', 'r', 'c', 'n')`;
  const actual = await Promise.all(
    node.topology.shards.map(({ id }) =>
      rowsAt(
        node,
        id,
        `SELECT CONCAT(${String(id)}, ':', k.TABLE_SCHEMA, '.', k.TABLE_NAME, ' > ', REFERENCED_TABLE_SCHEMA, '.', k.REFERENCED_TABLE_NAME) AS place,
                CONCAT(COLUMN_NAME, ' > ', REFERENCED_COLUMN_NAME, ' ', ${rule('DELETE_RULE')}, ${rule('UPDATE_RULE')}) AS columns
           FROM information_schema.KEY_COLUMN_USAGE k JOIN information_schema.REFERENTIAL_CONSTRAINTS r
                USING (CONSTRAINT_SCHEMA, CONSTRAINT_NAME) WHERE LOCATE('_$$_', k.TABLE_SCHEMA) > 0`,
      ),
    ),
  );
  return [rows, actual.flat()];
}

/**
 * The differences between the MySQL tables of a database and its catalog: tables, columns with their order,
 * stamps and foreign keys.
 */
export async function misplacedTables(node: ComputeNode, session: Client): Promise<string[]> {
  const [keys, keysFound] = await foreignKeys(node, session);
  const { rows: catalog } = await session.query<SqlRow>(
    `SELECT s.id || ':' || current_database() || '_$$_' || n.nspname || '.' || c.relname AS place,
            (SELECT coalesce(string_agg(attname, ',' ORDER BY attname), '') FROM pg_attribute
              WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)
            || ' ' || coalesce(substring(ftoptions::text, 'stamps=(.)'), '0') AS columns
       FROM pg_foreign_table f JOIN pg_class c ON c.oid = f.ftrelid JOIN pg_namespace n ON n.oid = c.relnamespace
       JOIN kluster.shards() s ON ftoptions && ARRAY['shard=' || s.id, 'shard=all']`,
  );
  const actual = await Promise.all(
    node.topology.shards.map(({ id }) =>
      rowsAt(
        node,
        id,
        `SELECT CONCAT(${String(id)}, ':', TABLE_SCHEMA, '.', TABLE_NAME) AS place,
                CONCAT(IFNULL(GROUP_CONCAT(IF(COLUMN_NAME IN ('kluster_row_id', 'kluster_no_column', 'kluster_birth', 'kluster_version') OR COLUMN_NAME LIKE 'kluster$%', NULL, COLUMN_NAME) ORDER BY BINARY COLUMN_NAME), ''),
                       ' ', SUM(IF(COLUMN_NAME = 'kluster_birth', 1 + (COLUMN_KEY <> ''), 0))) AS columns
           FROM information_schema.COLUMNS WHERE LOCATE('_$$_', TABLE_SCHEMA) > 0 GROUP BY TABLE_SCHEMA, TABLE_NAME`,
      ),
    ),
  );
  const [named, found] = [listOf([...catalog, ...keys]), listOf([...actual.flat(), ...keysFound])];
  return [
    ...named.filter((table) => !found.includes(table)).map((table) => `not on its shard: ${table}`),
    ...found.filter((table) => !named.includes(table)).map((table) => `nobody's: ${table}`),
  ];
}

/** Number of DDL operations that are running or were left incomplete. */
export async function openIntents(node: ComputeNode): Promise<number> {
  return (await rowsAt(node, 'metadata', 'SELECT id FROM kluster_all_ddl_intents')).length;
}

export async function loggedSources(node: ComputeNode): Promise<string[]> {
  const table = definitionLogTable(node.topology.cluster_name);
  const rows = await rowsAt(node, 'metadata', `SELECT sql_src FROM \`${table}\` ORDER BY id`);
  return rows.map((row) => String(row['sql_src']));
}
