import type { Client } from 'pg';
import { creationByWarehouse, upTo, type TpccTable } from '../../test/support/tpcc/schema.ts';
import type { Subject } from './subject.ts';

/** The same layouts of tables in Kluster and in Citus. Other servers get ordinary tables. */

/** Without a key it is mirrored. */
export type Table = TpccTable;

async function shardsOf(session: Client): Promise<readonly number[]> {
  const { rows } = await session.query<{ id: string }>('SELECT id FROM kluster.shards() ORDER BY id');
  return rows.map(({ id }) => Number(id));
}

/** Throws unless each shard of Kluster has a partition of the table. */
async function requireSpread(session: Client, table: string): Promise<void> {
  const { rows } = await session.query<{ name: string }>(
    `SELECT name FROM kluster.shards()
      WHERE id NOT IN (SELECT shard_id FROM kluster.partition_groups WHERE table_name = $1::regclass)`,
    [table],
  );
  if (rows.length > 0)
    throw new Error(`${table} has no partition on ${rows.map(({ name }) => name).join(', ')}`);
}

/** Creates a table whose rows are spread by the hash of its key. */
export async function createByHash(
  { kind }: Subject,
  session: Client,
  { name, columns, key }: Table,
  partitions: number,
): Promise<void> {
  const layout =
    key === undefined ? 'shard = all' : `distribute_by = ${key}, partitions = ${String(partitions)}`;
  await session.query(`CREATE TABLE ${name} (${columns})${kind === 'kluster' ? ` WITH (${layout})` : ''}`);
  if (kind === 'kluster' && key !== undefined) await requireSpread(session, name);
  if (kind !== 'citus') return;
  await session.query(`SET citus.shard_count = ${String(partitions)}`);
  await (key === undefined
    ? session.query('SELECT create_reference_table($1)', [name])
    : session.query('SELECT create_distributed_table($1, $2)', [name, key]));
}

/** Throws unless Citus has these rows on different workers. A table without a key needs no value. */
async function requireApart(
  session: Client,
  ...rows: readonly (readonly [table: string, key: number | null])[]
): Promise<void> {
  const workers = new Set<number>();
  for (const row of rows) {
    const { rows: places } = await session.query<{ groupid: number }>(
      'SELECT groupid FROM pg_dist_placement WHERE shardid = get_shard_id_for_distribution_column($1, $2::int)',
      [...row],
    );
    for (const { groupid } of places) workers.add(groupid);
  }
  if (workers.size !== rows.length)
    throw new Error(
      `Citus has not put each of ${JSON.stringify(rows)} on a worker of its own. It needs two workers`,
    );
}

/** Creates tables whose key is a warehouse. Kluster deals the warehouses to its shards; Citus must get one on each worker. */
export async function createByWarehouse(
  subject: Subject,
  session: Client,
  tables: readonly Table[],
  warehouses: number,
): Promise<void> {
  for (const table of tables) {
    if (subject.kind === 'kluster')
      for (const statement of creationByWarehouse(table, warehouses, await shardsOf(session)))
        await session.query(statement);
    else await createByHash(subject, session, table, warehouses);
    if (subject.kind === 'citus' && table.key !== undefined)
      await requireApart(session, ...upTo(warehouses).map((warehouse) => [table.name, warehouse] as const));
  }
}

/** Creates three tables without partitions: the first two on one shard, and the third on another. */
export async function createNearAndFar(
  { kind }: Subject,
  session: Client,
  [first, near, far]: readonly [string, string, string],
  columns: string,
): Promise<void> {
  const shards = kind === 'kluster' ? await shardsOf(session) : [];
  for (const name of [first, near, far]) {
    const shard = shards[name === far ? 1 : 0];
    await session.query(
      `CREATE TABLE ${name} (${columns})${shard === undefined ? '' : ` WITH (shard = ${String(shard)})`}`,
    );
    if (kind === 'citus')
      await session.query('SELECT create_distributed_table($1, NULL, colocate_with => $2)', [
        name,
        name === near ? first : 'none',
      ]);
  }
  if (kind === 'citus') await requireApart(session, [first, null], [far, null]);
}
